dynamo_test(runs_test gaps_test.cc merge_run_test.cc LINKS dynamo_rig)
