find_package(nlohmann_json REQUIRED)
find_package(Python3 REQUIRED COMPONENTS Interpreter)

set(test_program cli_tests)
dynamo_test(cli_parse_test common/args/parse_test.cc LINKS cli_common)
dynamo_test(cli_output_test common/io/output_test.cc LINKS cli_common)
dynamo_test(cli_files_test common/io/files_test.cc common/io/filter_test.cc common/io/output_file_test.cc common/bulk/rate_limit_test.cc
            LINKS cli_common)
dynamo_test(cli_directory_test get/directory_test.cc LINKS cli_bulk_tools)
dynamo_test(cli_unpacker_test common/dumps/unpacker_test.cc LINKS cli_common)
dynamo_test(cli_lists_test common/lists/lists_test.cc common/lists/csv_test.cc LINKS cli_common)
dynamo_test(cli_survey_test common/cluster/cluster_health_test.cc ring/down_receivers_test.cc
            ring/estimate_test.cc LINKS cli_other_tools)
dynamo_test(cli_show_test ring/report_test.cc ring/show_test.cc LINKS cli_other_tools)
dynamo_test(cli_stats_test stats/stats_test.cc LINKS cli_other_tools)
dynamo_test(cli_bench_test bench/ledger_test.cc bench/parts_test.cc LINKS cli_bench)
dynamo_test(cli_restraint_test repair/restraint_test.cc LINKS cli_other_tools)

set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set(here ${CMAKE_CURRENT_SOURCE_DIR})

# What the tools say: kept whole, because scripts and people lean on it.
dynamo_add_test(NAME cli_golden
                COMMAND ${Python3_EXECUTABLE} ${here}/golden.py ${bin} ${here}/golden/errors.txt
                        ${here}/golden/help.txt)
# The manual pages and the completions say what --help says.
dynamo_add_test(NAME cli_docs COMMAND dyn-docgen --check ${DYNAMO_DOCGEN_PLACES})
dynamo_add_test(NAME cli_man COMMAND ${here}/man.sh ${PROJECT_SOURCE_DIR}/man)
foreach(shell bash zsh fish)
    dynamo_add_test(NAME cli_completion_${shell}
                    COMMAND ${Python3_EXECUTABLE} ${here}/completions.py ${bin}
                            ${PROJECT_SOURCE_DIR}/completions ${shell})
endforeach()

# Against real daemons, one class a test, so that they run side by side. Debian's python3 has the
# modules; another one that comes first on the PATH may not.
function(dynamo_cluster_tests script)
    foreach(class ${ARGN})
        string(TOLOWER ${class} name)
        dynamo_add_test(NAME cli_cluster_${name}
                        COMMAND /usr/bin/python3 -B ${here}/${script} ${bin} ${class})
        set_tests_properties(cli_cluster_${name} PROPERTIES LABELS cluster TIMEOUT 600)
    endforeach()
endfunction()
dynamo_cluster_tests(cluster_test.py Data Batches Operators Clusters Failures Examples)
set_tests_properties(cli_cluster_examples PROPERTIES COST 200)
dynamo_cluster_tests(access_test.py ClusterWithKeys ClusterThatGetsKeys NodesWithOtherClients
                     RevokedNodes)
dynamo_cluster_tests(arguments_test.py Lists Arguments Waits)
dynamo_cluster_tests(alerts_test.py Alerts)
dynamo_cluster_tests(apply_test.py Apply Aliases OnlySeed)
dynamo_cluster_tests(modes_test.py Modes DryRuns)
dynamo_cluster_tests(orders_test.py Orders)
dynamo_cluster_tests(pipes_test.py Pipes AmbiguousLines FailedLookups Quiet Tables)
dynamo_cluster_tests(starts_test.py Starts FirstProcess)
dynamo_cluster_tests(verdict_test.py Verdicts ManyVerdicts)
# promtool comes with a whole Prometheus.
set_tests_properties(cli_cluster_alerts cli_cluster_manyverdicts PROPERTIES LABELS "cluster;long" TIMEOUT 1800)
dynamo_cluster_tests(formats_test.py Formats)
dynamo_cluster_tests(changes_test.py Joins Leaves FormerSeeds Groups DownReceivers Replacements
                     Addresses TwoLostNodes)
dynamo_cluster_tests(backups_test.py Folders Accidents SecondLoads LastOwner RemovedOwners)
dynamo_cluster_tests(backup_model_test.py BackupModel)
dynamo_cluster_tests(chains_test.py Chains)
dynamo_cluster_tests(clocks_test.py CallerClocks NodeClocks)
dynamo_cluster_tests(cookbook_test.py Cookbook)
dynamo_cluster_tests(cookbook_kills_test.py CookbookKills)
dynamo_cluster_tests(crossings_test.py Commands Values Inputs Memory SlowLinks)
set_tests_properties(cli_cluster_memory cli_cluster_inputs PROPERTIES ENVIRONMENT ASAN_OPTIONS=quarantine_size_mb=8)
dynamo_cluster_tests(model_test.py Model)
dynamo_cluster_tests(dashboard_test.py Dashboard)
dynamo_cluster_tests(days_test.py ZoneDown MajorityGone Replication Mistakes)
dynamo_cluster_tests(diff_test.py Differences SavedTrees)
dynamo_cluster_tests(directories_test.py Directories)
dynamo_cluster_tests(disks_test.py DamagedDisks LostLogs DamagedOnlyCopy Salvages RegularScrubs)
dynamo_cluster_tests(doubts_test.py FailedQueries)
dynamo_cluster_tests(drain_test.py Drains)
dynamo_cluster_tests(dump_test.py Dumps)
dynamo_cluster_tests(engines_test.py RocksNode EngineChange OutgrownCache StuckTables KeptIndex)
set_tests_properties(cli_cluster_outgrowncache PROPERTIES LABELS "cluster;long")
dynamo_cluster_tests(exits_test.py Exits)
dynamo_cluster_tests(gc_test.py Forgetting)
dynamo_cluster_tests(http_test.py Http HttpStandard HttpFailures Scrapes)
set_tests_properties(cli_cluster_scrapes PROPERTIES LABELS "cluster;long")
dynamo_cluster_tests(keys_test.py Keys)
dynamo_cluster_tests(lists_test.py SavedLists Copies)
dynamo_cluster_tests(lock_test.py Locks)
dynamo_cluster_tests(lost_test.py LostOnOneNode LostOnTwoOfThree)
dynamo_cluster_tests(outputs_test.py Outputs)
dynamo_cluster_tests(readme_test.py Readme)
dynamo_cluster_tests(repair_test.py Repair WaitingJob)
dynamo_cluster_tests(resend_test.py Resends)
dynamo_cluster_tests(ring_test.py Rings)
dynamo_cluster_tests(report_test.py Pages)
# A browser takes longer to install than most tests to run.
set_tests_properties(cli_cluster_pages PROPERTIES LABELS "cluster;long")
dynamo_cluster_tests(rules_test.py Rules RulesAtOnce RulesWhileDataMoves)
dynamo_cluster_tests(runs_test.py LoadedRuns LoadedRunsOnRocks DumpedRuns ConsistentRuns ConsistentRunsOnRocks
                     Sizes UnknownSizes)
dynamo_cluster_tests(selections_test.py Selections RepairsOfSeveralScopes)
dynamo_cluster_tests(ok_to_stop_test.py OkToStop Wipes OtherOptions)
dynamo_cluster_tests(moves_test.py MoveLimits Pauses PlansAcrossEngines AllReplicas RebuildingReplica ComparedAsOf)
dynamo_cluster_tests(troubles_test.py Troubles)
dynamo_cluster_tests(scripts_test.py Scripts)
dynamo_cluster_tests(stats_test.py Statistics Promtool)
set_tests_properties(cli_cluster_dashboard cli_cluster_promtool PROPERTIES LABELS "cluster;long")
dynamo_cluster_tests(stop_test.py Stop)
dynamo_cluster_tests(ttl_test.py Endings Counters)
dynamo_cluster_tests(update_test.py Updates)
dynamo_cluster_tests(watch_test.py Watches NewMembers)
dynamo_cluster_tests(processes_test.py Processes)
# The address sanitizer would keep 256 MiB of freed memory, which looks like a leak.
set_tests_properties(cli_cluster_processes PROPERTIES ENVIRONMENT ASAN_OPTIONS=quarantine_size_mb=8)
dynamo_cluster_tests(zones_test.py Zones)
dynamo_cluster_tests(bench_test.py Benchmarks BenchmarksOfFailures)

dynamo_claims_no_errors(cli_cluster_batches cli_cluster_counters cli_cluster_drains cli_cluster_httpfailures
                        cli_cluster_operators cli_cluster_resends cli_cluster_watches cli_cluster_zones)
