# The simulator links all daemons and the client without FUSE; tests/fuse links the FUSE edge with a fake kernel.
dfs_library(dfs_world sim/world dfs_common)
dfs_library(dfs_sim sim dfs_world dfs_nameserver dfs_storaged dfs_mirror dfs_restore)

# Each subfolder holds the tests of one subject, and is the program dfs_sim_SUBJECT_test. dfs_sim_test links all of them.
add_executable(dfs_sim_test)
file(GLOB subjects CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/sim sim/*/*_test.cc)
list(TRANSFORM subjects REPLACE "/.*" "")
list(REMOVE_DUPLICATES subjects)
list(REMOVE_ITEM subjects world)
foreach(subject ${subjects})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/sim/${subject}/*.cc)
  file(WRITE ${CMAKE_BINARY_DIR}/test-sources/dfs_sim_${subject}_test "${sources}")
  add_library(dfs_sim_${subject} OBJECT ${sources})
  target_link_libraries(dfs_sim_${subject} PUBLIC dfs_sim GTest::gtest GTest::gtest_main)
  dfs_unoptimised(dfs_sim_${subject})
  dfs_link_hot_code_first(dfs_sim_${subject} INTERFACE)
  add_executable(dfs_sim_${subject}_test EXCLUDE_FROM_ALL)
  target_link_libraries(dfs_sim_${subject}_test PRIVATE dfs_sim_${subject})
  target_link_libraries(dfs_sim_test PRIVATE dfs_sim_${subject})
endforeach()
add_test(NAME dfs_sim_test COMMAND dfs_sim_test)
dfs_library(dfs_fuse_tests fuse dfs_mount)

# Measured by hand: ninja wire_bench && tests/wire_bench, in a release build.
add_executable(wire_bench EXCLUDE_FROM_ALL bench/wire_bench.cc)
target_link_libraries(wire_bench PRIVATE dfs_common)
add_executable(placement_bench EXCLUDE_FROM_ALL bench/placement_bench.cc)
target_link_libraries(placement_bench PRIVATE dfs_sim)
add_executable(store_bench EXCLUDE_FROM_ALL bench/store_bench.cc)
target_link_libraries(store_bench PRIVATE dfs_cold)
add_executable(loader EXCLUDE_FROM_ALL bench/loader.cc)
target_link_libraries(loader PRIVATE dfs_transfer)
foreach(benchmark wire_bench placement_bench store_bench loader)
  dfs_link_hot_code_first(${benchmark} PRIVATE)
endforeach()

# Tests of POSIX: on whatever file system DFS_POSIX_DIR names, so not among what ctest runs, nor built unless they are asked for.
file(GLOB posix_tests CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/posix/*_test.cc)
add_executable(dfs_posix_tests EXCLUDE_FROM_ALL posix/place.cc ${posix_tests})
target_include_directories(dfs_posix_tests PRIVATE ${CMAKE_SOURCE_DIR})
target_compile_options(dfs_posix_tests PRIVATE -O0) # their time goes into the file system
target_precompile_headers(dfs_posix_tests PRIVATE <prelude.h> <tests/posix/place.h>)
set_target_properties(dfs_posix_tests PROPERTIES UNITY_BUILD OFF) # their helpers have the same names
target_link_libraries(dfs_posix_tests PRIVATE GTest::gtest GTest::gtest_main Threads::Threads)

# The same random operations on a local disk and on DFS.
file(GLOB posix_differential CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/posix/differential/*.cc)
add_executable(dfs_posix_differential EXCLUDE_FROM_ALL ${posix_differential})
target_include_directories(dfs_posix_differential PRIVATE ${CMAKE_SOURCE_DIR})

# The drive of tests/cluster/power.
add_executable(dfs_test_drive EXCLUDE_FROM_ALL cluster/power/drive.cc)
target_link_libraries(dfs_test_drive PRIVATE PkgConfig::FUSE3)
