dfs_library(dfs_common . dfs_schema PkgConfig::XXHASH PkgConfig::SPDLOG PkgConfig::MICROHTTPD PkgConfig::LMDB
            PkgConfig::TOML Threads::Threads)
set_source_files_properties(config.cc PROPERTIES COMPILE_DEFINITIONS "DFS_VERSION=\"${DFS_VERSION}\"")
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  dfs_compile_alone(checksum_avx2.cc -mavx2)
endif()
dfs_compile_alone(task_test.cc -O1) # its deep chains of tasks need frames of the usual size
set_source_files_properties(outcome.cc outcome_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON) # <netdb.h> defines NO_DATA
