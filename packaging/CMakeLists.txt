# The components `server` and `client`; `library` is in sdk/cpp. All paths are relative to the prefix, and the
# programs find each other in their own folder, so an installation can be moved.
install(TARGETS tuttid tutti-step RUNTIME DESTINATION bin COMPONENT server)
install(FILES tutti.toml grafana/dashboard.json prometheus/alerts.yaml DESTINATION share/tutti COMPONENT server)
install(FILES systemd/tutti.conf DESTINATION lib/sysusers.d COMPONENT server)

install(TARGETS tutti RUNTIME DESTINATION bin COMPONENT client)
install(FILES ../README.md ../CHANGELOG.md ../CONTRIBUTING.md ../SECURITY.md ../LICENSE DESTINATION share/doc/tutti COMPONENT client)
install(DIRECTORY ../docs ../examples DESTINATION share/doc/tutti USE_SOURCE_PERMISSIONS COMPONENT client
  PATTERN __pycache__ EXCLUDE PATTERN build EXCLUDE)

# Installs what a command prints. It runs at install time, because only then is the prefix known.
function(tutti_install_output component path)
  list(JOIN ARGN "\" \"" command)
  cmake_path(GET path PARENT_PATH folder)
  string(CONFIGURE [[
    get_filename_component(prefix "${CMAKE_INSTALL_PREFIX}/" ABSOLUTE)
    set(output "$ENV{DESTDIR}${prefix}/@path@")
    file(INSTALL DESTINATION "${prefix}/@folder@" TYPE DIRECTORY FILES "")
    message(STATUS "Installing: ${output}")
    execute_process(COMMAND "@command@" OUTPUT_FILE "${output}" COMMAND_ERROR_IS_FATAL ANY)
    file(CHMOD "${output}" PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ WORLD_READ)
    list(APPEND CMAKE_INSTALL_MANIFEST_FILES "${prefix}/@path@")
  ]] code @ONLY)
  install(CODE "${code}" COMPONENT ${component})
endfunction()

set(here ${CMAKE_CURRENT_SOURCE_DIR})
tutti_install_output(server lib/systemd/system/tutti.service
  sed [[s|/usr/bin/tuttid|'${prefix}/bin/tuttid'|]] ${here}/systemd/tutti.service)
tutti_install_output(server share/man/man1/tuttid.1 ${here}/man_page $<TARGET_FILE:tuttid>)
tutti_install_output(server share/man/man1/tutti-step.1 echo ".so man1/tuttid.1")
tutti_install_output(client share/man/man1/tutti.1 ${here}/man_page $<TARGET_FILE:tutti>)
tutti_install_output(client share/bash-completion/completions/tutti $<TARGET_FILE:tutti> completion bash)
