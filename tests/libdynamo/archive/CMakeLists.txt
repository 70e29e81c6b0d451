foreach(name dump saved_tree)
    dynamo_test(${name}_test ${name}_test.cc LINKS dynamo_client)
endforeach()
dynamo_test(load_model_test load_model_test.cc LINKS dynamo_client dynamo_node)
