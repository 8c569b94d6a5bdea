# Less inlining, which compiles faster: the tools spend their time in the client library. -Os would need its own precompiled headers.
add_compile_options("SHELL:-mllvm -inline-threshold=40" "SHELL:-mllvm -inlinehint-threshold=40")

dfs_library(dfs_dev dev dfs_common)
dfs_library(dfs_bench bench dfs_common)
add_subdirectory(gateway/page)
dfs_library(dfs_transfer transfer dfs_paths)
dfs_library(dfs_files files dfs_transfer)
dfs_library(dfs_security security dfs_common)
dfs_library(dfs_rescue rescue dfs_backup dfs_block dfs_security)
dfs_library(dfs_setup setup dfs_block dfs_security)
add_subdirectory(gateway)
dfs_library(dfs_tool dfs dfs_bench dfs_dev dfs_files dfs_rescue dfs_setup dfs_gateway_state)
dfs_program(dfs dfs/main.cc dfs_tool)
