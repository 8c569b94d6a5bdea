dfs_library(dfs_common . dfs_schema PkgConfig::XXHASH PkgConfig::SPDLOG PkgConfig::MICROHTTPD PkgConfig::LMDB
            Threads::Threads)
set_source_files_properties(config.cc PROPERTIES COMPILE_DEFINITIONS "DFS_VERSION=\"${DFS_VERSION}\"")
if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64|AMD64")
  set_source_files_properties(checksum_avx2.cc PROPERTIES COMPILE_OPTIONS -mavx2 SKIP_PRECOMPILE_HEADERS ON)
endif()
if(DFS_SANITIZE) # its deep chains of tasks need frames of the usual size
  set_source_files_properties(task_test.cc PROPERTIES COMPILE_OPTIONS -O1 SKIP_PRECOMPILE_HEADERS ON)
endif()
