# dfs_version: the object file that gives a program its versionText(). Each build checks the version first, so a new commit compiles
# this one file and relinks the programs. Tests do not link it.
set(version_source ${CMAKE_BINARY_DIR}/version.cc)
add_custom_target(dfs_check_version
                  COMMAND ${CMAKE_COMMAND} -Dversion=${DFS_VERSION} -Doutput=${version_source} -P ${CMAKE_CURRENT_LIST_DIR}/write_version.cmake
                  BYPRODUCTS ${version_source} COMMENT "Checking the version" VERBATIM)
add_library(dfs_version OBJECT ${version_source})
set_target_properties(dfs_version PROPERTIES UNITY_BUILD OFF)
add_dependencies(dfs_version dfs_check_version)
