# Rebuilds everything when an installed header changes. Package managers give headers the date of their package, which is usually older
# than the build, so Ninja misses an upgrade, and clang then refuses the precompiled headers. Hence every source includes a generated
# header, which each build checks first. Include this file before defining targets.
set(system_headers_stamp ${CMAKE_BINARY_DIR}/system_headers.h)
set(system_headers_check bash ${CMAKE_CURRENT_LIST_DIR}/system_headers.sh ${system_headers_stamp} ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
execute_process(COMMAND ${system_headers_check} COMMAND_ERROR_IS_FATAL ANY) # for tools that use the compile commands without building
add_custom_target(dfs_check_system_headers COMMAND ${system_headers_check} BYPRODUCTS ${system_headers_stamp}
                  COMMENT "Checking the system's headers" VERBATIM)

add_library(dfs_system_headers INTERFACE)
add_dependencies(dfs_system_headers dfs_check_system_headers)
target_compile_options(dfs_system_headers INTERFACE -include${system_headers_stamp})
link_libraries(dfs_system_headers)
