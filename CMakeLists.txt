# Dynamo: a daemon, its tools and the library between them. One target per layer; an arrow of the
# house is a link line here, and tests/tidy holds the includes to it.
cmake_minimum_required(VERSION 4.4)
# The minor version rises with each new data format or wire feature.
project(dynamo VERSION 0.18.0 LANGUAGES C CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
    message(FATAL_ERROR "Dynamo needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is "
                        "${CMAKE_CXX_COMPILER_VERSION}. Put a newer g++ first in PATH, and remove "
                        "${CMAKE_BINARY_DIR}.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
# There are no modules, and a source that is scanned for them is left out of a unity build.
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(DYNAMO_SANITIZE "" CACHE STRING "Sanitizers to build with, as -fsanitize= takes them")
# Most of a file's time goes into headers and their templates, so each layer is compiled as one file.
if(PROJECT_IS_TOP_LEVEL)
    option(CMAKE_UNITY_BUILD "Compile several source files as one" ON)
    option(DYNAMO_LIBRARY_ONLY "Build libdynamo alone, and install nothing" OFF)
    option(DYNAMO_TESTS "Build the tests and the simulator" ON)
    option(DYNAMO_SHARED "Installed CMake and pkg-config files link libdynamo.so, not the archive" OFF)
    set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
    set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
    if(NOT CMAKE_BUILD_TYPE)
        set(CMAKE_BUILD_TYPE Release)
        set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
    endif()
    # No object names the folder of the checkout, so ccache serves every clone.
    add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}=.)
    find_program(DYNAMO_CCACHE ccache)
    if(DYNAMO_CCACHE AND NOT DEFINED CMAKE_CXX_COMPILER_LAUNCHER)
        # Without the sloppiness it caches nothing that uses a precompiled header.
        set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${PROJECT_SOURCE_DIR}
                                        CCACHE_SLOPPINESS=pch_defines,time_macros ${DYNAMO_CCACHE})
    endif()
    # Precompiled headers pay only where each file is compiled by itself. Those of clang also hold
    # absolute paths, so a cached one would bring in the headers of another clone.
    if(CMAKE_UNITY_BUILD OR NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)
    endif()
    # The largest layer takes 2 GiB to compile, and Ninja alone would count only cores.
    cmake_host_system_information(RESULT machine QUERY NUMBER_OF_LOGICAL_CORES TOTAL_PHYSICAL_MEMORY)
    list(POP_FRONT machine cores mebibytes)
    math(EXPR jobs "${mebibytes} / 2048 + 1")
    if(jobs GREATER cores)
        set(jobs ${cores})
    endif()
    set_property(GLOBAL APPEND PROPERTY JOB_POOLS compilers=${jobs})
    set(CMAKE_JOB_POOL_COMPILE compilers)
    include(GNUInstallDirs)
else()
    # Inside another project these hold for this folder alone.
    set(CMAKE_UNITY_BUILD ON)
    set(DYNAMO_LIBRARY_ONLY ON)
    if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
        add_compile_options(-O2)
    endif()
endif()

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)

# What every target of ours is compiled with. Designated initialisers leave fields to their defaults
# on purpose.
add_library(dynamo_flags INTERFACE)
target_include_directories(dynamo_flags INTERFACE ${PROJECT_SOURCE_DIR}
                                                  ${PROJECT_SOURCE_DIR}/libdynamo/include)
target_compile_options(dynamo_flags INTERFACE -Wall -Wextra -Wpedantic -Wshadow -Wconversion
                                              -Wnon-virtual-dtor -Wold-style-cast
                                              -Wno-missing-field-initializers
                                              $<$<BOOL:${DYNAMO_WERROR}>:-Werror>)
if(CMAKE_UNITY_BUILD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # g++ takes a source file that is compiled with others for a header, where this is a mistake.
    target_compile_options(dynamo_flags INTERFACE -Wno-subobject-linkage)
endif()
if(DYNAMO_SANITIZE)
    target_compile_options(dynamo_flags INTERFACE -fsanitize=${DYNAMO_SANITIZE}
                                                  -fno-sanitize-recover=all -fno-omit-frame-pointer)
    target_link_options(dynamo_flags INTERFACE -fsanitize=${DYNAMO_SANITIZE})
endif()

# dynamo_layer(NAME sources... FOLDERS folders... LINKS targets... [COLD]): a static library of these
# sources and of all in these folders. COLD code is on the path of no request and no batch, so it is
# compiled quickly rather than well.
function(dynamo_layer name)
    cmake_parse_arguments(LAYER "COLD" "" "FOLDERS;LINKS" ${ARGN})
    set(sources ${LAYER_UNPARSED_ARGUMENTS})
    foreach(folder ${LAYER_FOLDERS})
        file(GLOB found RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS ${folder}/*.cc)
        list(APPEND sources ${found})
    endforeach()
    add_library(${name} STATIC ${sources})
    target_link_libraries(${name} PUBLIC dynamo_flags ${LAYER_LINKS})
    set_target_properties(${name} PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
    if(LAYER_COLD AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
        # At this level g++ takes the members of a std::variant for uninitialized.
        target_compile_options(${name} PRIVATE $<$<NOT:$<CONFIG:Debug>>:-Og> -Wno-maybe-uninitialized)
    endif()
endfunction()

# dynamo_reuse_headers(TARGET OTHER): CMake warns if OTHER has no precompiled headers to give.
function(dynamo_reuse_headers target other)
    if(NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
        target_precompile_headers(${target} REUSE_FROM ${other})
    endif()
endfunction()

# dynamo_link_runtime(targets...): what is installed has its own libstdc++, because that of Debian is
# older than the compiler. ZeroMQ and the engines load Debian's beside it, so ours is hidden, with
# all templates that were instantiated for it.
function(dynamo_link_runtime)
    if(DYNAMO_SANITIZE)
        return()
    endif()
    set(hidden ${PROJECT_BINARY_DIR}/no_cxx_exports.map)
    file(CONFIGURE OUTPUT ${hidden} CONTENT "{ local: _Z*; };\n")
    foreach(target ${ARGN})
        # The packages find debug symbols by the build ID, which not every GCC writes by default.
        target_link_options(${target} PRIVATE -static-libstdc++ LINKER:--exclude-libs,libstdc++.a
                                              LINKER:--build-id)
        # libdynamo.so has a list of what it exports.
        get_target_property(type ${target} TYPE)
        if(NOT type STREQUAL SHARED_LIBRARY)
            target_link_options(${target} PRIVATE LINKER:--version-script=${hidden})
        endif()
    endforeach()
endfunction()

if(DYNAMO_LIBRARY_ONLY)
    add_subdirectory(libdynamo)
    return()
endif()

# What --version prints. A source archive has no commit.
execute_process(COMMAND git rev-parse --short=7 HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
                OUTPUT_VARIABLE commit ERROR_QUIET OUTPUT_STRIP_TRAILING_WHITESPACE)
if(NOT commit OR NOT EXISTS ${PROJECT_SOURCE_DIR}/.git)
    set(commit unknown)
elseif(EXISTS ${PROJECT_SOURCE_DIR}/.git/logs/HEAD)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS .git/logs/HEAD)
endif()
file(CONFIGURE OUTPUT release.cc CONTENT [[
#include "libdynamo/text/release.h"
const char* dynamo::release_text() { return "@PROJECT_VERSION@ (@commit@)"; }
]] @ONLY)
dynamo_layer(dynamo_release ${CMAKE_CURRENT_BINARY_DIR}/release.cc)

# Comes first, so that the rules after it find what they install.
install(CODE "include(\"${CMAKE_CURRENT_BINARY_DIR}/build_what_is_missing.cmake\")" ALL_COMPONENTS)
add_subdirectory(libdynamo)
add_subdirectory(daemon)
add_subdirectory(cli)
add_subdirectory(man)
# What ./quickstart builds, and all that is installed.
set(products dynamo dynamo_shared dynamod dyn dyn-bench dyn-http dyn-redis)
if(TARGET dynamo_rocks)
    list(APPEND products dynamo_rocks)
endif()
add_custom_target(daemon_and_tools DEPENDS ${products})
set(installed)
foreach(target ${products})
    list(APPEND installed $<TARGET_FILE:${target}>)
endforeach()
file(GENERATE OUTPUT build_what_is_missing.cmake CONTENT "
set(installed \"${installed}\")
foreach(file IN LISTS installed)
    if(NOT EXISTS \"\${file}\")
        execute_process(COMMAND \"${CMAKE_COMMAND}\" --build \"${CMAKE_BINARY_DIR}\"
                                --target daemon_and_tools COMMAND_ERROR_IS_FATAL ANY)
        break()
    endif()
endforeach()
")
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
if(DYNAMO_TESTS)
    enable_testing()
    add_subdirectory(tests)
endif()
