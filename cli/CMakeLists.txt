# The tools: one file each, or a folder where one grew too long; what they share is in common/.
# They see the installed headers of the library, and libdynamo/text.
find_package(fmt REQUIRED)
find_package(nlohmann_json REQUIRED)
find_package(CLI11 REQUIRED)

dynamo_layer(cli_common
    common/io/command.cc common/io/descendants.cc common/io/guard.cc
    common/args/app.cc common/bulk/batch.cc common/tool/complete.cc common/lists/csv.cc common/lists/csv_finder.cc
    common/lists/csv_row.cc common/bulk/each_key.cc common/io/exit.cc
    common/io/files.cc common/io/filter.cc common/io/interrupt.cc common/lists/json_item.cc common/kv/key_io.cc
    common/kv/key_list.cc common/bulk/key_pages.cc common/lists/line.cc common/lists/lines.cc common/bulk/losses.cc
    common/tool/manual.cc common/lists/object_finder.cc
    common/tool/options.cc common/io/output.cc common/io/output_file.cc common/cluster/pace.cc common/kv/pair_line.cc
    common/args/parse.cc common/args/profile.cc common/io/progress.cc common/lists/source.cc common/tool/spec.cc common/io/terminal.cc
    ../libdynamo/text/text_decoder.cc common/lists/text_finder.cc common/kv/ttl.cc common/bulk/write_options.cc
    LINKS dynamo_client dynamo_text fmt::fmt nlohmann_json::nlohmann_json)
target_link_libraries(cli_common PRIVATE CLI11::CLI11)
# What nearly every file of the tools reads, and reads for longer than it is compiled.
target_precompile_headers(cli_common PRIVATE <fmt/format.h> <nlohmann/json.hpp> <cli/common/io/output.h>)
set_source_files_properties(common/tool/spec.cc PROPERTIES
                            COMPILE_DEFINITIONS DYNAMO_VERSION="${PROJECT_VERSION}")

# A new tool is one name here, dyn-NAME.cc and man/dyn-NAME.1.
set(DYNAMO_TOOLS dyn-get dyn-put dyn-incr dyn-del dyn-merge dyn-update dyn-lock dyn-watch dyn-keys dyn-ring dyn-top dyn-stats
                 dyn-cluster dyn-keygen dyn-bench dyn-merkle-diff dyn-repair dyn-dump dyn-load)
set(DYNAMO_TOOLS ${DYNAMO_TOOLS} PARENT_SCOPE)
foreach(tool ${DYNAMO_TOOLS})
    add_executable(${tool} ${tool}.cc)
    target_link_libraries(${tool} PRIVATE cli_common)
    target_precompile_headers(${tool} REUSE_FROM cli_common)
    install(TARGETS ${tool} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT tools)
endforeach()

dynamo_layer(cli_ring
    common/cluster/cluster_health.cc ring/commit.cc ring/difference.cc ring/down_receivers.cc ring/drain.cc
    ring/estimate.cc ring/html.cc ring/look.cc ring/prefix.cc common/cluster/print.cc ring/prefix_search.cc
    ring/report.cc ring/report_facts.cc ring/report_style.cc ring/round_trip.cc ring/show.cc
    ring/staging.cc ring/svg.cc ring/transfers.cc ring/wait.cc
    LINKS cli_common)
target_link_libraries(dyn-ring PRIVATE cli_ring)
dynamo_layer(cli_get get/directory_writer.cc get/look.cc get/replicas.cc get/show.cc get/to_directory.cc
             get/wait.cc LINKS cli_ring)
target_link_libraries(dyn-get PRIVATE cli_get)
dynamo_layer(cli_update update/turn.cc update/update.cc LINKS cli_lock)
target_link_libraries(dyn-update PRIVATE cli_update)
dynamo_layer(cli_lock common/lock/cluster_lock.cc common/lock/holder.cc common/lock/lease.cc LINKS cli_common)
target_link_libraries(dyn-lock PRIVATE cli_lock)
dynamo_layer(cli_watch watch/command.cc watch/place_file.cc LINKS cli_common)
target_link_libraries(dyn-watch PRIVATE cli_watch)
dynamo_layer(cli_stats stats/print.cc stats/prometheus.cc common/cluster/sample.cc LINKS cli_common)
target_link_libraries(dyn-stats PRIVATE cli_stats)
target_link_libraries(dyn-top PRIVATE cli_stats cli_ring)
find_package(ZLIB REQUIRED)
dynamo_layer(cli_dump common/dumps/input.cc common/dumps/resume.cc common/dumps/unpacker.cc common/dumps/unread.cc
             LINKS cli_common ZLIB::ZLIB)
target_link_libraries(dyn-dump PRIVATE cli_dump)
dynamo_layer(cli_put put/counter.cc put/last_write.cc LINKS cli_common)
target_link_libraries(dyn-put PRIVATE cli_put)
dynamo_layer(cli_load load/file_walk.cc load/from_directory.cc LINKS cli_common)
target_link_libraries(dyn-load PRIVATE cli_dump cli_load)
dynamo_layer(cli_diff diff/dump_side.cc diff/file_sides.cc common/cluster/pairs.cc diff/report.cc
             diff/tree_side.cc
             LINKS cli_dump)
target_link_libraries(dyn-merkle-diff PRIVATE cli_diff)
dynamo_layer(cli_repair repair/gc.cc repair/jobs.cc repair/key_by_key.cc repair/key_run.cc
             repair/lost.cc repair/restraint.cc repair/salvage.cc repair/scrub.cc repair/upkeep.cc
             LINKS cli_diff dynamo_salvage)
target_link_libraries(dyn-repair PRIVATE cli_repair)
dynamo_layer(cli_bench
    bench/ledger.cc bench/live.cc bench/options.cc bench/report.cc bench/runner.cc bench/slo.cc
    bench/tally.cc bench/verification.cc bench/worker.cc bench/workload.cc
    LINKS cli_common)
target_link_libraries(dyn-bench PRIVATE cli_bench)
# It shares the machine with the daemons that it measures, so it is made as light as they are.
if(NOT DYNAMO_SANITIZE)
    target_link_libraries(dyn-bench PRIVATE PkgConfig::JEMALLOC)
endif()
target_sources(dyn-cluster PRIVATE cluster/keys.cc cluster/local_cluster.cc cluster/movement.cc cluster/process.cc cluster/state.cc)

foreach(layer ring get load put update lock watch stats dump diff repair bench)
    target_precompile_headers(cli_${layer} REUSE_FROM cli_common)
endforeach()

# The manual pages and the completions repeat what the tools say of themselves: `docs` writes it
# there, the test cli_docs fails when it was forgotten.
add_executable(dyn-docgen docgen.cc)
target_link_libraries(dyn-docgen PRIVATE dynamo_flags fmt::fmt)
set_target_properties(dyn-docgen PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
set(docgen_places ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${CMAKE_CURRENT_SOURCE_DIR}/../man
                  ${CMAKE_CURRENT_SOURCE_DIR}/../completions ${DYNAMO_TOOLS})
set(DYNAMO_DOCGEN_PLACES ${docgen_places} PARENT_SCOPE)
add_custom_target(docs COMMAND dyn-docgen ${docgen_places} DEPENDS ${DYNAMO_TOOLS} VERBATIM)

install(FILES ${PROJECT_SOURCE_DIR}/man/dyn.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1 COMPONENT tools)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR}/man7 COMPONENT tools
        FILES_MATCHING PATTERN "*.7")
# Each shell looks a completion up by the name of the command.
foreach(tool ${DYNAMO_TOOLS})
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
