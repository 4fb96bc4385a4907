# The library tutti_web_files: the built interface, or a page that says how to get it.
set(node_min 20.19)
execute_process(COMMAND node -p process.versions.node
  OUTPUT_VARIABLE node_version OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
find_program(NPM npm)
set(has_node OFF)
if(NPM AND node_version VERSION_GREATER_EQUAL node_min)
  set(has_node ON)
endif()
option(TUTTI_WEB "Build the web interface into the server" ${has_node})

if(NOT TUTTI_WEB)
  message(STATUS "Building without the web interface, which needs Node.js ${node_min}")
  tutti_embed(web_files ${CMAKE_CURRENT_SOURCE_DIR}/absent)
  return()
elseif(NOT has_node)
  message(FATAL_ERROR "TUTTI_WEB needs npm and Node.js ${node_min} or newer; found '${node_version}'")
endif()

set(packages ${CMAKE_CURRENT_SOURCE_DIR}/node_modules/.package-lock.json)
add_custom_command(OUTPUT ${packages}
  COMMAND ${NPM} ci --no-audit --no-fund --loglevel=error
  DEPENDS package-lock.json
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMENT "Installing the packages of the web interface"
  VERBATIM)

set(dist ${CMAKE_CURRENT_BINARY_DIR}/dist)
file(GLOB_RECURSE web_sources CONFIGURE_DEPENDS src/* public/*)
file(GLOB manual CONFIGURE_DEPENDS ../docs/*.md ../docs/*.svg
  ../docs/guide/*.md ../docs/migrate/*.md ../docs/operate/*.md ../docs/reference/*.md)
add_custom_command(OUTPUT ${dist}/index.html.gz
  COMMAND ${NPM} run --silent build -- --outDir ${dist} --emptyOutDir --logLevel warn
  COMMAND gzip --best --keep --no-name --recursive ${dist}
  DEPENDS ${packages} ${web_sources} ${manual} index.html vite.config.ts
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
  COMMENT "Building the web interface"
  VERBATIM)
tutti_embed(web_files ${dist} DEPENDS ${dist}/index.html.gz)
