# SPDX-License-Identifier: Apache-2.0
# The installed tree. `cmake --install build` installs it, and the packages only wrap it. Its components are node,
# agent and tools, as the Debian packages, runtime, which each of them needs, and setup for systems without those.
#
# This folder is also a project by itself, for programs that are built already: cmake -S deploy -B DIR -DKEMBAR_BIN=DIR
if(CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  cmake_minimum_required(VERSION 4.4)
  project(kembar_tree LANGUAGES NONE)
  set(KEMBAR_GXX g++)
  include(runtime.cmake)
else()
  set(KEMBAR_BIN ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  # The programs find these beside themselves (node/service/host.h), also in the build directory.
  configure_file(certificates.sh ${KEMBAR_BIN}/kembar-certificates COPYONLY)
  configure_file(new_authority.sh ${KEMBAR_BIN}/../share/kembar/new_authority.sh COPYONLY)
  configure_file(end_access.sh ${KEMBAR_BIN}/../share/kembar/end_access.sh COPYONLY)
  configure_file(config/spse-mapping.toml ${KEMBAR_BIN}/../share/kembar/spse-mapping.toml COPYONLY)
  configure_file(notify/notify.toml ${KEMBAR_BIN}/../share/kembar/notify.toml COPYONLY)
endif()
set(here ${CMAKE_CURRENT_SOURCE_DIR})
file(STRINGS ${here}/../CMakeLists.txt version REGEX "^project\\(")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version}")
find_program(HELP2MAN help2man)

# A program. Where help2man is installed, its help also becomes a manual page. With further arguments, the program
# prints more sections of that page, and its whole help is --help-all.
function(kembar_install_program component name file section summary)
  install(PROGRAMS ${file} DESTINATION bin RENAME ${name} COMPONENT ${component})
  if(HELP2MAN)
    set(page ${CMAKE_CURRENT_BINARY_DIR}/${name}.${section})
    install(CODE "set(ENV{KEMBAR_LANG} en)
      set(more)
      set(help --help)
      if(NOT [[${ARGN}]] STREQUAL [[]])
        set(help --help-all)
        execute_process(COMMAND [[${file}]] ${ARGN} OUTPUT_VARIABLE more COMMAND_ERROR_IS_FATAL ANY)
      endif()
      file(READ [[${here}/see-also.h2m]] see_also)
      file(WRITE [[${page}.h2m]] \"\${more}\${see_also}\")
      execute_process(COMMAND ${HELP2MAN} --no-info --help-option=\${help} [[--version-string=${name} ${version}]]
        [[--output=${page}]] --section=${section} [[--name=${summary}]] [[--include=${page}.h2m]] [[${file}]]
        COMMAND_ERROR_IS_FATAL ANY)" COMPONENT ${component})
    install(FILES ${page} DESTINATION share/man/man${section} COMPONENT ${component})
  endif()
endfunction()

# A service, with its timer and its hardening if it has them. The unit names the programs where they are installed.
# The hardening is kept aside, because it may only be used with a new systemd.
function(kembar_install_service component name)
  set(unit ${CMAKE_CURRENT_BINARY_DIR}/${name}.service)
  install(CODE "file(READ [[${here}/systemd/${name}.service]] text)
    string(REPLACE =/usr/bin/ \"=\${CMAKE_INSTALL_PREFIX}/bin/\" text \"\${text}\")
    string(REPLACE =-/usr/bin/ \"=-\${CMAKE_INSTALL_PREFIX}/bin/\" text \"\${text}\")
    file(WRITE [[${unit}]] \"\${text}\")" COMPONENT ${component})
  install(FILES ${unit} DESTINATION lib/systemd/system COMPONENT ${component})
  install(FILES systemd/${name}.timer DESTINATION lib/systemd/system COMPONENT ${component} OPTIONAL)
  if(EXISTS ${here}/systemd/hardening/${name}.conf)
    install(FILES systemd/hardening/sandbox.conf systemd/hardening/${name}.conf
      DESTINATION share/kembar/hardening/${name}.service.d COMPONENT ${component})
  endif()
endfunction()

function(kembar_install_examples component)
  install(FILES ${ARGN} DESTINATION share/doc/kembar-${component}/examples COMPONENT ${component})
endfunction()

kembar_install_program(node kembard ${KEMBAR_BIN}/kembard 8 "a node of Kembar")
kembar_install_program(node kembar-notify ${KEMBAR_BIN}/kembar-notify 8 "tells people what is wrong")
kembar_install_service(node kembard)
kembar_install_service(node kembar-notify)
kembar_install_service(node kembar-drill)
kembar_install_service(node kembar-readiness)
kembar_install_service(node kembar-fill)
kembar_install_service(node kembar-leave)
kembar_install_service(node kembar-archive)
kembar_install_examples(node config/tebo.toml config/jambi.toml config/hub.toml config/hub-access.toml
  config/drill.toml config/archive.toml notify/notify.toml)

kembar_install_program(agent kembar-agent ${KEMBAR_BIN}/kembar-agent 8
  "records a database and its documents into Kembar")
kembar_install_service(agent kembar-agent)
kembar_install_service(agent kembar-guard)
kembar_install_examples(agent config/agent.toml config/spse-mapping.toml)

kembar_install_program(tools kembarctl ${KEMBAR_BIN}/kembarctl 1 "the tool for operators of Kembar" --manual)
# Its help says the name by which it was started.
configure_file(certificates.sh kembar-certificates COPYONLY)
kembar_install_program(tools kembar-certificates ${CMAKE_CURRENT_BINARY_DIR}/kembar-certificates 1
  "makes the certificates of Kembar")
install(FILES new_authority.sh end_access.sh DESTINATION share/kembar COMPONENT tools)
kembar_install_program(tools kembar-try ${here}/try.sh 1 "tries Kembar on a copy of your own data")
install(DIRECTORY try DESTINATION share/kembar COMPONENT tools)
install(FILES sample/office.py sample/invented_spse.py sample/invented-spse-files.toml sample/make_sample.py
  sample/inventory.py DESTINATION share/kembar/sample COMPONENT tools)
install(FILES completion/kembarctl DESTINATION share/bash-completion/completions COMPONENT tools)
# What programs read is not below share/doc, because small systems leave that folder out.
install(FILES config/spse-mapping.toml notify/notify.toml DESTINATION share/kembar COMPONENT tools)
install(PROGRAMS ../tools/reader/kembar_read.py client/example.py DESTINATION share/kembar COMPONENT tools)
install(DIRECTORY ../proto/kembar DESTINATION share/kembar/proto COMPONENT tools)
install(SCRIPT manual.cmake COMPONENT tools)
kembar_install_examples(tools config/thresholds.toml monitoring/alerts.yml monitoring/dashboard.json)

install(DIRECTORY ${KEMBAR_RUNTIME} DESTINATION lib COMPONENT runtime)

install(PROGRAMS declare_hub.sh DESTINATION libexec/kembar COMPONENT node)
install(PROGRAMS setup.sh DESTINATION bin RENAME kembar-setup COMPONENT setup)
install(FILES ../LICENSE DESTINATION share/licenses/kembar COMPONENT setup)
