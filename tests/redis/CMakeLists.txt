# dyn-redis against real daemons, one class a test. Debian's python3 has the modules; another one that
# comes first on the PATH may not.
foreach(one differential:Differential guards:RedisGuards guards:RedisFailures clients:RedisClients
            clients:RedisLargeClients pipelines:RedisPipelines pipelines:RedisOutages
            pipelines:RedisLongPipelines overload:RedisOverload overload:RedisOverloadedNode
            scripts:RedisScripts frameworks:RedisFrameworks)
    string(REPLACE ":" ";" one ${one})
    list(POP_FRONT one script class)
    string(TOLOWER ${class} name)
    string(REGEX REPLACE "^redis" "" name ${name})
    dynamo_add_test(NAME redis_${name}
                    COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/${script}_test.py
                            ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${class})
    set_tests_properties(redis_${name} PROPERTIES LABELS cluster TIMEOUT 600)
endforeach()
# PHP and the packages of npm take longer to install than most tests to run.
set_tests_properties(redis_largeclients redis_frameworks redis_longpipelines PROPERTIES LABELS "cluster;long")
dynamo_claims_no_errors(redis_failures)
