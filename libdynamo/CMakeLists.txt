pkg_check_modules(MD REQUIRED IMPORTED_TARGET libmd)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(nlohmann_json REQUIRED)
# The daemon links it too; a project around this one may have a target of that name.
if(PROJECT_IS_TOP_LEVEL)
    set(scope GLOBAL)
endif()
pkg_check_modules(ZMQ REQUIRED IMPORTED_TARGET ${scope} libzmq)
# Its own header alone: those of what it is made of come in another order the second time that cmake
# runs, and all that speaks ZeroMQ would be compiled anew.
if(PROJECT_IS_TOP_LEVEL)
    set_target_properties(PkgConfig::ZMQ PROPERTIES INTERFACE_INCLUDE_DIRECTORIES "${ZMQ_INCLUDEDIR}"
                                                    INTERFACE_COMPILE_OPTIONS "")
endif()

# A plain path: find_package(msgpack) finds the C package as readily as the C++ one.
find_path(MSGPACK_INCLUDE_DIR msgpack.hpp REQUIRED)

dynamo_layer(dynamo_base FOLDERS base text LINKS PkgConfig::MD PkgConfig::XXHASH)
include(CheckLibraryExists)
check_library_exists(xxhash XXH3_64bits_withSeed_dispatch "${XXHASH_LIBDIR}" XXHASH_HAS_DISPATCH)
if(XXHASH_HAS_DISPATCH AND EXISTS ${XXHASH_INCLUDEDIR}/xxh_x86dispatch.h)
    target_compile_definitions(dynamo_base PRIVATE DYNAMO_XXH_DISPATCH)
endif()
dynamo_layer(dynamo_os FOLDERS os)
dynamo_layer(dynamo_keys FOLDERS keys LINKS dynamo_base PkgConfig::ZMQ)
dynamo_layer(dynamo_version FOLDERS version LINKS dynamo_base)
dynamo_layer(dynamo_ring FOLDERS ring LINKS dynamo_base)
dynamo_layer(dynamo_wire FOLDERS wire LINKS dynamo_ring dynamo_version)
target_include_directories(dynamo_wire SYSTEM PRIVATE ${MSGPACK_INCLUDE_DIR})
dynamo_layer(dynamo_loss FOLDERS loss LINKS dynamo_wire)
dynamo_layer(dynamo_watch FOLDERS watch LINKS dynamo_wire)
dynamo_layer(dynamo_client FOLDERS client client/session client/channel archive admin
             LINKS dynamo_watch dynamo_keys dynamo_os PkgConfig::ZMQ)
dynamo_layer(dynamo_recipes FOLDERS recipes health LINKS dynamo_client COLD)
target_link_libraries(dynamo_recipes PRIVATE nlohmann_json::nlohmann_json)
dynamo_layer(dynamo_operations FOLDERS plan transfers stop LINKS dynamo_recipes dynamo_loss COLD)
dynamo_layer(dynamo_c FOLDERS c LINKS dynamo_recipes)
target_compile_definitions(dynamo_c PRIVATE DYNAMO_VERSION="${PROJECT_VERSION}")

# What programs link: all layers as one archive, or as one shared library. The daemon and the tools are
# made of the same objects. They stay linked with the layers, so that their packages work beside any
# version of this library.
add_library(dynamo STATIC)
add_library(dynamo::dynamo ALIAS dynamo)
add_library(dynamo_shared SHARED EXCLUDE_FROM_ALL)
foreach(layer base os keys version ring wire loss watch client recipes operations c)
    set_target_properties(dynamo_${layer} PROPERTIES POSITION_INDEPENDENT_CODE ON)
    # By default g++ inlines no function that another library could replace.
    target_compile_options(dynamo_${layer} PRIVATE -fno-semantic-interposition)
    target_sources(dynamo PRIVATE $<TARGET_OBJECTS:dynamo_${layer}>)
    target_sources(dynamo_shared PRIVATE $<TARGET_OBJECTS:dynamo_${layer}>)
endforeach()
include(exports.cmake)
# A release that programs have to be compiled again for gets the next SOVERSION, and the package
# libdynamo3 that number in its name. The name of the file begins with it too, so that an installation
# never replaces the file that the link of another SOVERSION leads to.
set(soversion 3)
set_target_properties(dynamo_shared PROPERTIES
                      OUTPUT_NAME dynamo EXPORT_NAME dynamo VERSION ${soversion}.${PROJECT_VERSION}
                      SOVERSION ${soversion} LINK_DEPENDS ${exports})
target_link_options(dynamo_shared PRIVATE -Wl,--version-script=${exports})
dynamo_link_runtime(dynamo_shared)
if(NOT DYNAMO_SANITIZE)
    target_link_options(dynamo_shared PRIVATE -Wl,--no-undefined)
endif()
target_link_libraries(dynamo_shared PRIVATE PkgConfig::ZMQ PkgConfig::MD PkgConfig::XXHASH)
target_link_libraries(dynamo INTERFACE PkgConfig::ZMQ PkgConfig::MD PkgConfig::XXHASH
                                       Threads::Threads)
set(chosen dynamo)
if(DYNAMO_SHARED)
    set(chosen dynamo_shared)
endif()

# dynamo::c is the same library without the demand for C++23.
add_library(dynamo_for_c INTERFACE)
add_library(dynamo::c ALIAS dynamo_for_c)
set_target_properties(dynamo_for_c PROPERTIES EXPORT_NAME c)
target_link_libraries(dynamo_for_c INTERFACE $<LINK_ONLY:${chosen}> stdc++ m)
foreach(library dynamo dynamo_shared)
    set_target_properties(${library} PROPERTIES LINKER_LANGUAGE CXX)
    target_compile_features(${library} INTERFACE cxx_std_23)
endforeach()
foreach(library dynamo dynamo_shared dynamo_for_c)
    target_include_directories(${library} INTERFACE
                               $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>
                               $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>)
endforeach()
if(DYNAMO_LIBRARY_ONLY)
    return()
endif()

# What is installed: the libraries, the headers of include/, and what finds them.
include(CMakePackageConfigHelpers)
set(DYNAMO_CMAKE_DIR ${CMAKE_INSTALL_LIBDIR}/cmake/dynamo)
configure_package_config_file(dynamoConfig.cmake.in dynamoConfig.cmake
                              INSTALL_DESTINATION ${DYNAMO_CMAKE_DIR})
write_basic_package_version_file(dynamoConfigVersion.cmake COMPATIBILITY SameMajorVersion)

# The prefix is where dynamo.pc lies, wherever it was installed to or moved since. Directories that
# were configured as whole paths stay what they are.
cmake_path(ABSOLUTE_PATH CMAKE_INSTALL_LIBDIR BASE_DIRECTORY /prefix OUTPUT_VARIABLE libdir)
set(DYNAMO_PC_PREFIX ${CMAKE_INSTALL_PREFIX})
if(NOT IS_ABSOLUTE ${CMAKE_INSTALL_LIBDIR})
    file(RELATIVE_PATH DYNAMO_PC_PREFIX ${libdir}/pkgconfig /prefix)
    string(REGEX REPLACE "/$" "" DYNAMO_PC_PREFIX "\${pcfiledir}/${DYNAMO_PC_PREFIX}")
endif()
foreach(directory LIBDIR INCLUDEDIR)
    set(DYNAMO_PC_${directory} ${CMAKE_INSTALL_${directory}})
    if(NOT IS_ABSOLUTE ${DYNAMO_PC_${directory}})
        string(PREPEND DYNAMO_PC_${directory} "\${prefix}/")
    endif()
endforeach()
# Programs that link the shared library need not name what it is linked with.
set(DYNAMO_PC_LIBRARY -l:libdynamo.a)
if(DYNAMO_SHARED)
    set(DYNAMO_PC_LIBRARY -ldynamo)
    set(DYNAMO_PC_PRIVATE .private)
endif()
configure_file(dynamo.pc.in dynamo.pc @ONLY)
configure_file(dynamo-c.pc.in dynamo-c.pc @ONLY)

install(DIRECTORY include/ DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT library)
# Outside the packages dynamo::dynamo is the archive, which needs no path when a program runs.
set(export_${chosen} EXPORT dynamoTargets)
install(TARGETS dynamo_shared ${export_dynamo_shared}
        LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT shared NAMELINK_COMPONENT library)
install(TARGETS dynamo ${export_dynamo} ARCHIVE DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library)
install(TARGETS dynamo_for_c EXPORT dynamoTargets COMPONENT library)
install(EXPORT dynamoTargets NAMESPACE dynamo:: DESTINATION ${DYNAMO_CMAKE_DIR} COMPONENT library)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dynamoConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/dynamoConfigVersion.cmake
        DESTINATION ${DYNAMO_CMAKE_DIR} COMPONENT library)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dynamo.pc ${CMAKE_CURRENT_BINARY_DIR}/dynamo-c.pc
        DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man3
        COMPONENT library FILES_MATCHING PATTERN "*.3" PATTERN markdown EXCLUDE PATTERN render EXCLUDE)
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DATADIR}/doc/libdynamo-dev COMPONENT library)
configure_file(python/install.cmake.in install_python.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/install_python.cmake COMPONENT python)

# PYTHONPATH=build/python gives the package with the library of this build.
set(package ${CMAKE_BINARY_DIR}/python/dynamo)
file(MAKE_DIRECTORY ${package})
file(GLOB modules CONFIGURE_DEPENDS python/dynamo/*.py python/dynamo/py.typed)
foreach(file ${modules} ${CMAKE_CURRENT_BINARY_DIR}/libdynamo.so)
    cmake_path(GET file FILENAME name)
    file(CREATE_LINK ${file} ${package}/${name} SYMBOLIC)
endforeach()
