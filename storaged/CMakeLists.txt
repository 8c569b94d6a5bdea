# server -> service -> cold -> replica -> chain -> coding -> block -> tree -> common.
dfs_library(dfs_block "tree;block;block/legacy" dfs_common)
dfs_library(dfs_coding coding dfs_block PkgConfig::ISAL)
dfs_library(dfs_replica "chain;replica" dfs_block)
dfs_library(dfs_cold cold dfs_replica dfs_coding)
dfs_library(dfs_store_service service dfs_cold)
dfs_library(dfs_storaged . dfs_store_service)
dfs_program(dfs-storaged main.cc dfs_storaged)
if(DFS_TESTS)
  target_link_libraries(dfs_cold_test PRIVATE dfs_store_service) # its stores talk to each other
endif()
