# One library of all folders: each compilation costs seconds. tests/check-sources.py keeps them in layers.
dfs_library(dfs_common * dfs_schema PkgConfig::SPDLOG PkgConfig::MICROHTTPD PkgConfig::LMDB
            PkgConfig::TOML PkgConfig::GNUTLS Threads::Threads)
# xxHash is compiled in. Only its test links the library, to compare with it.
target_include_directories(dfs_common SYSTEM PRIVATE ${XXHASH_INCLUDE_DIRS})
if(DFS_TESTS)
  target_link_libraries(dfs_common_test PRIVATE PkgConfig::XXHASH)
endif()
set_source_files_properties(program/config.cc PROPERTIES COMPILE_DEFINITIONS "DFS_VERSION=\"${PROJECT_VERSION}\"")
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  dfs_compile_alone(base/checksum_avx2.cc -mavx2)
endif()
dfs_compile_alone(async/task_test.cc -O1) # its deep chains of tasks need frames of the usual size
set_source_files_properties(base/outcome.cc base/outcome_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON) # <netdb.h> defines NO_DATA
# Without pkg-config's include paths: <libmount/libmount.h> needs none, and the compile flags stay those of the precompiled header.
target_link_libraries(dfs_common PRIVATE ${MOUNT_LINK_LIBRARIES})
