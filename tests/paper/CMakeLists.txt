# The paper's own sentences, one test each, by section. Most are held by whole nodes in the rig.
set(test_program paper_tests)
dynamo_test(paper_test section_2_3_test.cc section_4_1_test.cc section_4_2_test.cc section_4_3_test.cc
            section_4_4_test.cc section_4_5_test.cc section_4_6_test.cc section_4_7_test.cc
            section_4_8_test.cc section_4_8_2_test.cc section_6_test.cc section_6_2_test.cc
            ../libdynamo/ring/rings.cc
            LINKS dynamo_rig)

# statements.tsv names the test, program or departure for each statement of the paper.
dynamo_add_test(NAME paper_statements COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/statements_test.py)
