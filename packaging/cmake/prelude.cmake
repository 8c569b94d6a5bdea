# DFS_PRELUDE: a generated header that every source includes first. Include this file before defining targets.
#
# It rebuilds everything when an installed header changes. Package managers give headers the date of their package, which is usually
# older than the build, so Ninja misses an upgrade, and the precompiled headers go stale. Hence the prelude includes a stamp, which each
# build checks first.
set(system_headers_stamp ${CMAKE_BINARY_DIR}/prelude/system_headers.h)
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/prelude)
set(system_headers_check bash ${CMAKE_CURRENT_LIST_DIR}/system_headers.sh ${system_headers_stamp} ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES})
execute_process(COMMAND ${system_headers_check} COMMAND_ERROR_IS_FATAL ANY) # for tools that use the compile commands without building
add_custom_target(dfs_check_system_headers COMMAND ${system_headers_check} BYPRODUCTS ${system_headers_stamp}
                  COMMENT "Checking the system's headers" VERBATIM)

set(DFS_PRELUDE ${CMAKE_BINARY_DIR}/prelude/prelude.h)
configure_file(${CMAKE_CURRENT_LIST_DIR}/prelude.h.in ${DFS_PRELUDE} @ONLY)

# GCC uses a precompiled header only if it is the first to be included, so the prelude is part of that, where a target has one.
add_library(dfs_prelude INTERFACE)
target_include_directories(dfs_prelude INTERFACE ${CMAKE_BINARY_DIR}/prelude)
add_dependencies(dfs_prelude dfs_check_system_headers)
set(precompiled $<BOOL:$<TARGET_PROPERTY:PRECOMPILE_HEADERS>$<TARGET_PROPERTY:PRECOMPILE_HEADERS_REUSE_FROM>>)
target_compile_options(dfs_prelude INTERFACE $<$<NOT:${precompiled}>:-include${DFS_PRELUDE}>)
link_libraries(dfs_prelude)
