# mount -> fuse -> vfs -> remote -> common; paths -> vfs.
dfs_library(dfs_remote remote dfs_common)
dfs_library(dfs_vfs vfs dfs_remote)
dfs_library(dfs_paths paths dfs_vfs)
dfs_library(dfs_fuse fuse dfs_vfs PkgConfig::FUSE3)
dfs_library(dfs_mount . dfs_fuse)
dfs_program(dfs-mount main.cc dfs_mount)
