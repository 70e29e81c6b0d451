dynamo_test(coordination_test add_test.cc attempts_test.cc claims_test.cc context_tags_test.cc drain_test.cc
            expiry_forms_test.cc fastest_test.cc fields_test.cc forwards_test.cc resend_test.cc
            get_test.cc read_turns_test.cc last_write_wins_test.cc latency_test.cc
            merge_test.cc put_test.cc quorum_test.cc registers_test.cc
            restored_registers_test.cc rules_test.cc sparing_test.cc trace_test.cc ttl_test.cc
            round_test.cc round_trips_test.cc shared_rounds_test.cc watches_test.cc writeable_test.cc
            LINKS dynamo_rig)
