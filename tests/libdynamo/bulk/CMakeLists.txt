dynamo_test(bulk_test pipeline_test.cc LINKS dynamo_client)
