# Writes the version script of libdynamo.so, and sets `exports` to its path. The library exports what
# the installed headers declare: their functions, and the methods of their classes. Nested types, whose
# names begin with a capital, stay inside unless they are listed here.
file(GLOB headers CONFIGURE_DEPENDS include/dynamo/*.h)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${headers})
set(patterns "dynamo::Scan::Iterator::*" "dynamo::PlanEstimate::Node::[!A-Z]*"
             "dynamo::ClusterHealth::Progress::[!A-Z]*")
foreach(header ${headers})
    file(READ ${header} text)
    string(REGEX REPLACE "//[^\n]*|\\[\\[nodiscard\\]\\]" "" text "${text}")
    string(REGEX MATCHALL "\n(class|struct) [A-Za-z]+ " types "${text}")
    foreach(type ${types})
        string(REGEX REPLACE "\n[a-z]+ | " "" type "${type}")
        list(APPEND patterns "dynamo::${type}::[!A-Z]*" "dynamo::${type}::${type}*"
                             "typeinfo*for?dynamo::${type}" "vtable?for?dynamo::${type}")
    endforeach()
    # Declarations outside of classes are not indented, except for the place of [[nodiscard]].
    string(REGEX MATCHALL "\n ?[A-Za-z][^\n(;]* [a-z_]+\\(" functions "${text}")
    foreach(function ${functions})
        string(REGEX REPLACE ".* ([a-z_]+)\\($" "\\1" function "${function}")
        list(APPEND patterns "dynamo::${function}[!a-z_]*")
    endforeach()
endforeach()
list(REMOVE_DUPLICATES patterns)
list(JOIN patterns ";\n" patterns)
set(exports ${CMAKE_CURRENT_BINARY_DIR}/exports.map)
# Functions that a later release adds to dynamo.h get the next version, by their names.
file(CONFIGURE OUTPUT ${exports} CONTENT [[
DYNAMO_1 { global: dynamo_*; local: *; };
DYNAMO_2 { global:
    dynamo_require; dynamo_touch; dynamo_get_many; dynamo_put_many; dynamo_del_many;
    dynamo_update_begin; dynamo_wants_value; dynamo_update_with; dynamo_abandon;
    dynamo_timestamp_ms; dynamo_ttl_ms; dynamo_is_retryable; dynamo_version;
} DYNAMO_1;
DYNAMO_CXX_3 { global: extern "C++" {
@patterns@;
}; };
]] @ONLY)
