# Several folders make one library: each compilation costs seconds. tests/check-sources.py keeps them in layers.
dfs_library(dfs_client_base "vfs;remote;kernel;disk_cache;meta" dfs_common)
dfs_library(dfs_client "file;attr;write;ops;history;client" dfs_client_base)
dfs_library(dfs_paths paths dfs_client)
dfs_library(dfs_fuse "fuse;fuse/notify" dfs_client PkgConfig::FUSE3)
dfs_library(dfs_mount "embedded;process;mount;options" dfs_fuse)
dfs_program(dfs-mount main.cc dfs_mount)
