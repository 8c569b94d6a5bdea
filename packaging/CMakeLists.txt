# What is installed beside the programs: man pages, units, completions, examples, and the names by which mount(8) and umount(8) call us.
include(GNUInstallDirs)

find_program(DFS_SCDOC scdoc)
if(DFS_SCDOC)
  file(GLOB pages CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/man/*.scd)
  foreach(page ${pages})
    get_filename_component(name ${page} NAME)
    string(REGEX REPLACE "\\.scd$" "" name ${name})
    string(REGEX MATCH "[0-9]$" section ${name})
    set(made ${CMAKE_CURRENT_BINARY_DIR}/${name})
    add_custom_command(
      OUTPUT ${made}
      COMMAND sh -c "'${DFS_SCDOC}' < '${page}' > '${made}'"
      DEPENDS ${page}
      VERBATIM)
    list(APPEND made_pages ${made})
    install(FILES ${made} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
  endforeach()
  add_custom_target(man ALL DEPENDS ${made_pages})
else()
  message(STATUS "There is no scdoc: man pages are not made (packaging/install-deps.sh installs it)")
endif()

install(FILES examples/backup.conf examples/fstab examples/client.toml examples/http.toml examples/name.toml examples/s3.toml
              examples/store.toml DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(FILES systemd/dfs.sysusers DESTINATION lib/sysusers.d RENAME dfs.conf)
install(FILES systemd/dfs.tmpfiles DESTINATION lib/tmpfiles.d RENAME dfs.conf)
install(FILES prometheus/alerts.yml prometheus/grafana-dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/dfs/prometheus)
install(PROGRAMS completion/complete restic-backup DESTINATION ${CMAKE_INSTALL_DATADIR}/dfs)

configure_file(system.cmake.in system.cmake @ONLY)
install(SCRIPT ${CMAKE_CURRENT_BINARY_DIR}/system.cmake)
