# server -> service -> replica -> chain -> block -> tree -> common.
dfs_library(dfs_block "tree;block" dfs_common)
dfs_library(dfs_replica "chain;replica" dfs_block)
dfs_library(dfs_store_service service dfs_replica)
dfs_library(dfs_storaged . dfs_store_service)
dfs_program(dfs-storaged main.cc dfs_storaged)
