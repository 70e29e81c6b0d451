dynamo_test(transfer_test transfer_test.cc leave_test.cc departure_test.cc register_moves_test.cc
            LINKS dynamo_rig)
