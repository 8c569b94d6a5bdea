# One program has all targets. Some parsers are compiled by themselves, for their libraries would bring the whole client along.
file(GLOB sources CONFIGURE_DEPENDS *.cc)
foreach(name address chunk_decoder digest documents signature)
  list(APPEND sources ${CMAKE_SOURCE_DIR}/tools/gateway/s3/${name}.cc)
endforeach()
add_executable(dfs_fuzz ${sources} ${CMAKE_SOURCE_DIR}/tools/files/errand.cc ${CMAKE_SOURCE_DIR}/tools/mirror/messages.cc)
target_link_libraries(dfs_fuzz PRIVATE dfs_backup dfs_http PkgConfig::ISAL)
target_link_options(dfs_fuzz PRIVATE -fsanitize=fuzzer)
dfs_reuse_headers(dfs_fuzz)
