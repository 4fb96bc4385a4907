# The components `server` and `client`; `library` is in sdk/cpp. All paths are relative to the prefix, and the
# programs find each other in their own folder, so an installation can be moved.
install(TARGETS tuttid tutti-step RUNTIME DESTINATION bin COMPONENT server)

# The node builds Python environments with uv, which it finds as tutti-uv in its own folder.
option(TUTTI_BUNDLE_UV "Download the pinned uv from PyPI, and install it with the server" ON)
if(TUTTI_BUNDLE_UV)
  set(uv ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/tutti-uv)
  set(uv_notices ${CMAKE_BINARY_DIR}/share/tutti/uv)
  add_custom_command(OUTPUT ${uv}
    COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/bundle_uv ${uv} ${uv_notices}
    DEPENDS bundle_uv ../tools/dev/uv.txt
    COMMENT "Downloading uv"
    VERBATIM)
  add_custom_target(tutti_bundled_uv DEPENDS ${uv})
  add_dependencies(tuttid tutti_bundled_uv)
  install(PROGRAMS ${uv} DESTINATION bin COMPONENT server)
  install(DIRECTORY ${uv_notices} DESTINATION share/tutti COMPONENT server)
endif()

install(FILES tutti.toml grafana/dashboard.json prometheus/alerts.yaml DESTINATION share/tutti COMPONENT server)
# Not in /etc/apparmor.d, because AppArmor 3 cannot parse the profile.
install(FILES apparmor/tutti-step DESTINATION share/tutti/apparmor COMPONENT server)
install(FILES systemd/tutti.conf DESTINATION lib/sysusers.d COMPONENT server)

install(TARGETS tutti RUNTIME DESTINATION bin COMPONENT client)
install(FILES ../README.md ../CHANGELOG.md ../UPGRADING.md ../CONTRIBUTING.md ../SECURITY.md ../LICENSE DESTINATION share/doc/tutti COMPONENT client)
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
if(TUTTI_BUNDLE_UV)
  tutti_install_output(server share/man/man1/tutti-uv.1 echo ".so man1/tuttid.1")
endif()
tutti_install_output(client share/man/man1/tutti.1 ${here}/man_page $<TARGET_FILE:tutti>)
tutti_install_output(client share/bash-completion/completions/tutti $<TARGET_FILE:tutti> completion bash)
