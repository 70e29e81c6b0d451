# The tools: one file each, or a folder where one grew too long; what they share is in common/.
# They see the installed headers of the library, and its folders text, os, async, bulk and recipes.
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CLI11 REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(EVENT REQUIRED IMPORTED_TARGET libevent_core)
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.1-c++)
find_library(HTTP_PARSER http_parser REQUIRED)

# A new tool is one name here and in main.cc, dyn-NAME.cc and man/dyn-NAME.1.
set(bulk_tools dyn-get dyn-put dyn-incr dyn-del dyn-copy dyn-keys dyn-dump dyn-load)
set(other_tools dyn-merge dyn-update dyn-lock dyn-watch dyn-ring dyn-top dyn-stats dyn-cluster dyn-keygen
                dyn-merkle-diff dyn-repair)
set(DYNAMO_TOOLS ${bulk_tools} ${other_tools} dyn-bench dyn-http dyn-redis)
list(TRANSFORM bulk_tools APPEND .cc OUTPUT_VARIABLE bulk_sources)
list(TRANSFORM other_tools APPEND .cc OUTPUT_VARIABLE other_sources)

dynamo_layer(cli_io FOLDERS common/io common/lists LINKS dynamo_recipes fmt::fmt nlohmann_json::nlohmann_json)
dynamo_layer(cli_tool FOLDERS common/args common/tool LINKS cli_io dynamo_release COLD)
target_link_libraries(cli_tool PRIVATE CLI11::CLI11)
dynamo_layer(cli_bulk FOLDERS common/kv common/bulk common/dumps LINKS cli_tool ZLIB::ZLIB)
dynamo_layer(cli_common FOLDERS common/cluster common/report LINKS cli_bulk dynamo_operations COLD)
dynamo_layer(cli_bulk_tools ${bulk_sources} FOLDERS dump get keys put load LINKS cli_common)
dynamo_layer(cli_other_tools ${other_sources} FOLDERS cluster diff repair ring ring/view stats top watch
             LINKS cli_common dynamo_salvage COLD)
dynamo_layer(cli_bench FOLDERS bench LINKS cli_common)

# One program has all tools, so that their code is linked and installed once. Of an inline function
# the linker keeps the first copy, so cold code comes last.
add_executable(dyn main.cc)
target_link_libraries(dyn PRIVATE cli_bulk_tools cli_bulk cli_io dynamo_client dynamo_wire cli_other_tools)
foreach(tool ${bulk_tools} ${other_tools})
    add_custom_command(TARGET dyn POST_BUILD
                       COMMAND ${CMAKE_COMMAND} -E create_symlink dyn $<TARGET_FILE_DIR:dyn>/${tool})
    install(PROGRAMS $<TARGET_FILE_DIR:dyn>/${tool} DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)
endforeach()
# It shares the machine with the daemons that it measures, so it is made as light as they are. The
# other tools start faster without jemalloc.
add_executable(dyn-bench dyn-bench.cc)
target_link_libraries(dyn-bench PRIVATE cli_bench dynamo_client dynamo_wire)
# The other tools start faster without libevent, too.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS http/openapi.json)
file(READ http/openapi.json openapi)
file(CONFIGURE OUTPUT openapi.cc CONTENT [[
namespace dynamo::cli::http { const char* openapi_text() { return R"json(@openapi@)json"; } }
]] @ONLY)
dynamo_layer(cli_serve FOLDERS common/serve LINKS cli_tool PkgConfig::EVENT)
dynamo_layer(cli_http ${CMAKE_CURRENT_BINARY_DIR}/openapi.cc FOLDERS http
             LINKS cli_common cli_serve ${HTTP_PARSER})
add_executable(dyn-http dyn-http.cc)
target_link_libraries(dyn-http PRIVATE dynamo_client dynamo_wire cli_http)
dynamo_layer(cli_redis FOLDERS redis redis/commands redis/lua LINKS cli_serve PkgConfig::LUA md)
add_executable(dyn-redis dyn-redis.cc)
target_link_libraries(dyn-redis PRIVATE dynamo_client dynamo_wire cli_redis)
if(NOT DYNAMO_SANITIZE)
    target_link_libraries(dyn-redis PRIVATE PkgConfig::JEMALLOC)
    target_link_libraries(dyn-bench PRIVATE PkgConfig::JEMALLOC)
    target_link_libraries(dyn-http PRIVATE PkgConfig::JEMALLOC)
endif()
dynamo_link_runtime(dyn dyn-bench dyn-http dyn-redis)
install(FILES http/openapi.json DESTINATION ${CMAKE_INSTALL_DATADIR}/dynamo COMPONENT tools)
install(TARGETS dyn dyn-bench dyn-http dyn-redis RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)

# What nearly every file of the tools reads, and reads for longer than it is compiled.
# Cold layers have their own copy: g++ takes none from another level of optimisation.
foreach(target cli_io cli_tool)
    target_precompile_headers(${target} PRIVATE <fmt/format.h> <nlohmann/json.hpp>
                              <cli/common/io/output.h> <dynamo/admin.h> <dynamo/client.h>)
endforeach()
foreach(target cli_bulk cli_bulk_tools cli_bench dyn-bench cli_serve cli_http dyn-http cli_redis dyn-redis)
    dynamo_reuse_headers(${target} cli_io)
endforeach()
foreach(target cli_common cli_other_tools)
    dynamo_reuse_headers(${target} cli_tool)
endforeach()

# The manual pages and the completions repeat what the tools say of themselves: `docs` writes it
# there, the test cli_docs fails when it was forgotten.
add_executable(dyn-docgen docgen.cc)
target_link_libraries(dyn-docgen PRIVATE dynamo_flags fmt::fmt)
set_target_properties(dyn-docgen PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
set(docgen_places ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_CURRENT_SOURCE_DIR}/../man
                  ${CMAKE_CURRENT_SOURCE_DIR}/../completions ${DYNAMO_TOOLS})
set(DYNAMO_DOCGEN_PLACES ${docgen_places} PARENT_SCOPE)
add_custom_target(docs COMMAND dyn-docgen ${docgen_places} DEPENDS dyn dyn-bench dyn-http dyn-redis dynamod
                  VERBATIM)

install(DIRECTORY ${PROJECT_SOURCE_DIR}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man7 COMPONENT tools
        FILES_MATCHING PATTERN "*.7" PATTERN markdown EXCLUDE PATTERN render EXCLUDE)
# Each shell looks a completion up by the name of the command.
foreach(tool dyn ${DYNAMO_TOOLS})
    install(FILES ${PROJECT_SOURCE_DIR}/man/${tool}.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1
            COMPONENT tools)
    install(FILES ${CMAKE_CURRENT_SOURCE_DIR}/../completions/dyn.bash RENAME ${tool}
            DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions COMPONENT completions)
    install(FILES ${CMAKE_CURRENT_SOURCE_DIR}/../completions/dyn.fish RENAME ${tool}.fish
            DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d COMPONENT completions)
endforeach()
# Debian's zsh looks in vendor-completions under /usr, and in site-functions under /usr/local, as zsh
# does elsewhere. Only the installation knows its prefix.
install(CODE "
    set(place site-functions)
    if(CMAKE_INSTALL_PREFIX STREQUAL \"/usr\")
        set(place vendor-completions)
    endif()
    file(INSTALL \"${PROJECT_SOURCE_DIR}/completions/_dyn\"
         DESTINATION \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_DATADIR}/zsh/\${place}\")"
        COMPONENT completions)
