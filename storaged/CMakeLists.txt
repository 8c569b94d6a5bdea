# server -> service -> chain -> block -> common.
dfs_library(dfs_block block dfs_common)
dfs_library(dfs_chain chain dfs_block)
dfs_library(dfs_store_service service dfs_chain)
dfs_library(dfs_storaged . dfs_store_service)
dfs_program(dfs-storaged main.cc dfs_storaged)
