# The target `html` writes the manual as linked pages to html/ in the build folder.
# mandoc is looked for only then: people install it after their first build.
set(folder ${CMAKE_BINARY_DIR}/html)
file(GLOB pages CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.[1-8])
# mandoc takes the first form for pages in its working directory, the second for all others.
set(links "%N.%S.html$<SEMICOLON>https://manpages.debian.org/%N.%S")
set(outputs)
foreach(page ${pages})
    add_custom_command(OUTPUT ${folder}/${page}.html
                       COMMAND ${CMAKE_COMMAND} -E make_directory ${folder}
                       COMMAND mandoc -T html -I os=Dynamo -O toc,style=style.css,man=${links} ${page}
                               > ${folder}/${page}.html
                       DEPENDS ${page}
                       WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
                       VERBATIM)
    list(APPEND outputs ${folder}/${page}.html)
endforeach()
add_custom_target(html
                  COMMAND ${CMAKE_COMMAND} -E copy ${CMAKE_CURRENT_SOURCE_DIR}/style.css ${folder}
                  COMMAND ${CMAKE_COMMAND} -E copy ${folder}/dynamo.7.html ${folder}/index.html
                  DEPENDS ${outputs}
                  COMMENT "The manual begins at ${folder}/index.html"
                  VERBATIM)
