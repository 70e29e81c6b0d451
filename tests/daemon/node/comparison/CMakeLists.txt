dynamo_test(jobs_test jobs_test.cc LINKS dynamo_rig)
