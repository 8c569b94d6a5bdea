# server -> session -> raft -> meta -> common; session, backup and server -> cluster.
dfs_library(dfs_meta meta dfs_common)
dfs_library(dfs_raft raft dfs_meta PkgConfig::RAFT)
dfs_library(dfs_cluster cluster dfs_raft)
dfs_library(dfs_session session dfs_cluster)
dfs_library(dfs_backup backup dfs_cluster)
dfs_library(dfs_nameserver_admin admin dfs_session dfs_backup)
dfs_library(dfs_nameserver . dfs_nameserver_admin)
dfs_program(dfs-nameserver main.cc dfs_nameserver)
