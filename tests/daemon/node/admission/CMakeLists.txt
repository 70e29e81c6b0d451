dynamo_test(admission_test admission_test.cc fair_queue_test.cc LINKS dynamo_rig)
