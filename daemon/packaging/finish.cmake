# CPack runs this when all files are staged, in a folder for each package: what Debian expects of a
# package, and `cmake --install` does not do.

# Without it CPack would write packages that depend on nothing.
find_program(SHLIBDEPS dpkg-shlibdeps REQUIRED)

function(run)
    execute_process(COMMAND ${ARGN} OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
    set(output "${output}" PARENT_SCOPE)
endfunction()

# move_symbols(PROGRAM FOLDER): to where gdb looks for them. CPack could do that too, but it writes
# wrong checksums.
function(move_symbols program folder)
    run(readelf --notes ${program})
    if(NOT output MATCHES "Build ID: (..)([0-9a-f]+)")
        message(FATAL_ERROR "${program} has no build ID")
    endif()
    set(symbols ${folder}/usr/lib/debug/.build-id/${CMAKE_MATCH_1}/${CMAKE_MATCH_2}.debug)
    cmake_path(GET symbols PARENT_PATH parent)
    file(MAKE_DIRECTORY ${parent})
    run(objcopy --only-keep-debug ${program} ${symbols})
    file(CHMOD ${symbols} PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    run(strip --strip-unneeded --remove-section=.comment ${program})
endfunction()

foreach(name dynamod dynamo-tools libdynamo3 libdynamo-dev)
    set(package ${CPACK_TEMPORARY_DIRECTORY}/${name})
    if(NOT EXISTS ${package})
        continue()
    endif()
    file(GLOB programs ${package}/usr/bin/* ${package}/usr/sbin/* ${package}/usr/lib/*/*.so.*.*
                       ${package}/usr/lib/dynamo/*.so)
    foreach(program ${programs})
        if(NOT IS_SYMLINK ${program})
            move_symbols(${program} ${package}-symbols)
        endif()
    endforeach()
    file(GLOB archives ${package}/usr/lib/*/*.a)
    foreach(archive ${archives})
        run(strip --strip-debug --remove-section=.comment --enable-deterministic-archives ${archive})
    endforeach()
endforeach()

file(GLOB packages ${CPACK_TEMPORARY_DIRECTORY}/*)
foreach(package ${packages})
    cmake_path(GET package FILENAME name)
    string(REPLACE -symbols -dbgsym name ${name})
    set(documents ${package}/usr/share/doc/${name})
    file(COPY ${CMAKE_CURRENT_LIST_DIR}/copyright DESTINATION ${documents})
    configure_file(${CMAKE_CURRENT_LIST_DIR}/changelog ${documents}/changelog @ONLY)
    file(GLOB pages ${package}/usr/share/man/*/*)
    run(gzip -9n ${documents}/changelog ${pages})
endforeach()
