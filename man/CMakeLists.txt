# The target `html` writes the manual as linked pages to html/ in the build folder.
# mandoc and Python are looked for only then: people install them after their first build.
set(folder ${CMAKE_BINARY_DIR}/html)
add_custom_target(html
                  COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/render/to_html.py ${folder}
                  COMMENT "The manual begins at ${folder}/index.html"
                  VERBATIM)
