# Debian packages: `cmake --workflow --preset package` makes them in build-package/. Each is a group of
# the components that `cmake --install` knows.
set(here ${CMAKE_CURRENT_SOURCE_DIR})
# One node of a machine, and one of several.
configure_file(dynamod.service.in dynamod.service @ONLY)
set(NODE " %i")
set(INSTANCE " --instance %i")
set(SUFFIX -%i)
configure_file(dynamod.service.in dynamod@.service @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/dynamod.service
              ${CMAKE_CURRENT_BINARY_DIR}/dynamod@.service
        DESTINATION lib/systemd/system COMPONENT service EXCLUDE_FROM_ALL)
install(FILES sysusers.conf RENAME dynamod.conf DESTINATION lib/sysusers.d
        COMPONENT service EXCLUDE_FROM_ALL)
install(FILES dynamod.conf DESTINATION /etc/dynamo COMPONENT service EXCLUDE_FROM_ALL)
install(FILES lintian-overrides RENAME dynamod DESTINATION share/lintian/overrides
        COMPONENT service EXCLUDE_FROM_ALL)

install(FILES dyn-http.service dyn-redis.service dyn-heal.service dyn-heal.timer
        DESTINATION lib/systemd/system
        COMPONENT gateway EXCLUDE_FROM_ALL)
install(FILES alerts.yml dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/dynamo COMPONENT tools)

# Packages of a later commit have a higher version: apt replaces none by another one of the same.
set(version ${PROJECT_VERSION})
execute_process(COMMAND ${CMAKE_COMMAND} -E env TZ=UTC
                        git log -1 --format=+%cd --date=format-local:%Y%m%d.%H%M%S
                WORKING_DIRECTORY ${here} OUTPUT_VARIABLE committed ERROR_QUIET
                OUTPUT_STRIP_TRAILING_WHITESPACE)
string(APPEND version "${committed}")
# A new package replaces the file of the older one: of two, apt would install the last that it is given.
execute_process(COMMAND dpkg --print-architecture OUTPUT_VARIABLE architecture ERROR_QUIET
                OUTPUT_STRIP_TRAILING_WHITESPACE)
foreach(package dynamod dynamo-tools libdynamo3 libdynamo-dev python3-dynamo)
    string(TOUPPER ${package} upper)
    set(ending _${PROJECT_VERSION}_${architecture}.deb)
    set(CPACK_DEBIAN_${upper}_FILE_NAME ${package}${ending})
    set(CPACK_DEBIAN_${upper}-SYMBOLS_FILE_NAME ${package}-dbgsym${ending})
endforeach()
set(CPACK_GENERATOR DEB)
set(CPACK_DEBIAN_PACKAGE_VERSION ${version})
set(CPACK_PACKAGE_CONTACT "Dynamo maintainers <maintainers@dynamo.invalid>")
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_GROUPING ONE_PER_GROUP)
# /etc is outside the prefix, so the files are staged below DESTDIR.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_PRE_BUILD_SCRIPTS ${here}/finish.cmake)
set(CPACK_THREADS 0)
set(CPACK_DEBIAN_COMPRESSION_TYPE xz)
set(CPACK_DEBIAN_PACKAGE_SOURCE dynamo)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_COMPONENTS_ALL daemon service tools completions gateway)
set(CPACK_COMPONENT_DAEMON_GROUP dynamod)
set(CPACK_COMPONENT_SERVICE_GROUP dynamod)
set(CPACK_DEBIAN_DYNAMOD_PACKAGE_NAME dynamod)
set(CPACK_DEBIAN_DYNAMOD_PACKAGE_SECTION database)
set(CPACK_DEBIAN_DYNAMOD_PACKAGE_DEPENDS
    "systemd | systemd-standalone-sysusers | systemd-sysusers")
# dyn-repair salvage loads the RocksDB engine of this package, and only that of its own version. With
# Breaks or Depends, `apt install -y` of one package would remove the other, or refuse the upgrade.
set(CPACK_DEBIAN_DYNAMOD_PACKAGE_RECOMMENDS "dynamo-tools (= ${version})")
set(CPACK_DEBIAN_DYNAMOD_PACKAGE_CONTROL_EXTRA ${here}/conffiles ${here}/postinst ${here}/prerm
                                               ${here}/postrm)
set(CPACK_DEBIAN_DYNAMOD_DESCRIPTION "node of a Dynamo cluster
A highly available key-value store: symmetric nodes, N replicas of each key,
and reads and writes that continue while nodes fail.
.
This package has the daemon and its systemd service, which an operator enables.")

set(CPACK_COMPONENT_TOOLS_GROUP dynamo-tools)
set(CPACK_COMPONENT_COMPLETIONS_GROUP dynamo-tools)
set(CPACK_COMPONENT_GATEWAY_GROUP dynamo-tools)
set(CPACK_DEBIAN_DYNAMO-TOOLS_PACKAGE_NAME dynamo-tools)
set(CPACK_DEBIAN_DYNAMO-TOOLS_PACKAGE_SECTION database)
set(CPACK_DEBIAN_DYNAMO-TOOLS_PACKAGE_SUGGESTS "dynamod (= ${version})")
set(CPACK_DEBIAN_DYNAMO-TOOLS_PACKAGE_CONTROL_EXTRA ${here}/tools/postinst ${here}/tools/prerm
                                                    ${here}/tools/postrm)
set(CPACK_DEBIAN_DYNAMO-TOOLS_DESCRIPTION "command-line tools for Dynamo clusters
Read, write, dump and compare keys, and create, grow and repair clusters.
.
This package has the tools, their completions for bash, zsh and fish, and the
manual.")

# Only a build with the shared library has all that these three consist of.
if(DYNAMO_SHARED)
    list(APPEND CPACK_COMPONENTS_ALL shared library python)
    set(CPACK_COMPONENT_SHARED_GROUP libdynamo3)
    set(CPACK_DEBIAN_LIBDYNAMO3_PACKAGE_NAME libdynamo3)
    set(CPACK_DEBIAN_LIBDYNAMO3_PACKAGE_SECTION libs)
    file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/shlibs
         "libdynamo 3 libdynamo3 (>= ${version})\n")
    set(CPACK_DEBIAN_LIBDYNAMO3_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_BINARY_DIR}/shlibs)
    set(CPACK_DEBIAN_LIBDYNAMO3_DESCRIPTION "client library of Dynamo
The library finds the nodes that own a key, tries others when one fails, and
administers clusters.
.
This package has the shared library for C and C++ programs.")

    set(CPACK_COMPONENT_LIBRARY_GROUP libdynamo-dev)
    set(CPACK_DEBIAN_LIBDYNAMO-DEV_PACKAGE_NAME libdynamo-dev)
    set(CPACK_DEBIAN_LIBDYNAMO-DEV_PACKAGE_SECTION libdevel)
    # Beside the library itself, what programs need that link the archive.
    set(CPACK_DEBIAN_LIBDYNAMO-DEV_PACKAGE_DEPENDS
        "libdynamo3 (= ${version}), libmd-dev, libxxhash-dev, libzmq3-dev")
    set(CPACK_DEBIAN_LIBDYNAMO-DEV_DESCRIPTION "client library of Dynamo, development files
The library finds the nodes that own a key, tries others when one fails, and
administers clusters.
.
This package has the headers for C11 and C++23, the archive, the manual pages,
and files for CMake and pkg-config.")

    set(CPACK_COMPONENT_PYTHON_GROUP python3-dynamo)
    set(CPACK_DEBIAN_PYTHON3-DYNAMO_PACKAGE_NAME python3-dynamo)
    set(CPACK_DEBIAN_PYTHON3-DYNAMO_PACKAGE_SECTION python)
    set(CPACK_DEBIAN_PYTHON3-DYNAMO_PACKAGE_DEPENDS "libdynamo3 (>= ${version}), python3:any")
    set(CPACK_DEBIAN_PYTHON3-DYNAMO_PACKAGE_SUGGESTS libdynamo-dev)
    set(CPACK_DEBIAN_PYTHON3-DYNAMO_DESCRIPTION "client library of Dynamo for Python
The library finds the nodes that own a key, and tries others when one fails.
.
This package has the module dynamo, with a blocking client and one for asyncio.
Its manual page is in libdynamo-dev.")
endif()

# finish.cmake moves the debug symbols of a package to the folder of its symbols.
foreach(package dynamod dynamo-tools libdynamo3)
    string(TOUPPER ${package} upper)
    if(DEFINED CPACK_DEBIAN_${upper}_PACKAGE_NAME)
        list(APPEND CPACK_COMPONENTS_ALL ${package}-symbols)
        set(CPACK_COMPONENT_${upper}-SYMBOLS_GROUP ${package}-symbols)
        set(CPACK_DEBIAN_${upper}-SYMBOLS_PACKAGE_NAME ${package}-dbgsym)
        set(CPACK_DEBIAN_${upper}-SYMBOLS_PACKAGE_SECTION debug)
        set(CPACK_DEBIAN_${upper}-SYMBOLS_PACKAGE_DEPENDS "${package} (= ${version})")
        set(CPACK_DEBIAN_${upper}-SYMBOLS_PACKAGE_SHLIBDEPS OFF)
        set(CPACK_DEBIAN_${upper}-SYMBOLS_DESCRIPTION "debug symbols for ${package}")
    endif()
endforeach()
include(CPack)
