set(test_program core_tests)
dynamo_test(watch_test follower_test.cc place_test.cc ../ring/rings.cc LINKS dynamo_watch)
