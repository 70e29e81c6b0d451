add_subdirectory(storage)
add_subdirectory(node)
add_subdirectory(shell)
dynamo_layer(dynamo_salvage FOLDERS salvage LINKS dynamo_node dynamo_storage_salvage COLD)

find_path(TOMLPLUSPLUS_INCLUDE_DIR toml++/toml.h REQUIRED)
dynamo_layer(dynamo_config FOLDERS config LINKS dynamo_shell dynamo_release COLD)
target_include_directories(dynamo_config SYSTEM PRIVATE ${TOMLPLUSPLUS_INCLUDE_DIR})
target_compile_definitions(dynamo_config PUBLIC DYNAMO_VERSION="${PROJECT_VERSION}")

add_executable(dynamod main.cc)
dynamo_link_runtime(dynamod)
# Of an inline function the linker keeps the first copy, so cold code comes last.
target_link_libraries(dynamod PRIVATE dynamo_shell dynamo_node dynamo_storage dynamo_storage_buffer
                                      dynamo_storage_bdb dynamo_wire dynamo_config)
# Messages live for a millisecond and come in many sizes: jemalloc spares a tenth of a busy node's
# time. The sanitizers bring allocators of their own.
if(NOT DYNAMO_SANITIZE)
    pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET GLOBAL jemalloc)
    target_link_libraries(dynamod PRIVATE PkgConfig::JEMALLOC)
endif()
install(TARGETS dynamod RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR} COMPONENT daemon)
install(FILES ${PROJECT_SOURCE_DIR}/man/dynamod.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8
        COMPONENT daemon)
install(FILES ${PROJECT_SOURCE_DIR}/man/dynamod.conf.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5
        COMPONENT daemon)
add_subdirectory(packaging)
