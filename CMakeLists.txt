cmake_minimum_required(VERSION 4.4) # docs/installation.md says how to get it.

include(packaging/cmake/choose_compiler.cmake)
project(dfs VERSION 0.13.0 LANGUAGES C CXX)

# Older versions of GCC miscompile common forms of co_await, or crash on them.
if(NOT (CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_CXX_COMPILER_ID STREQUAL Clang AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "DFS needs GCC 16 or Clang 22, or later, and found ${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. "
                      "Unset CXX, and remove ${CMAKE_BINARY_DIR}.")
endif()

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # there are none, and scanning rules out unity builds
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
endif()
option(DFS_WARNINGS_AS_ERRORS "For developers; not for what a user builds" OFF)
option(DFS_FAST_BUILD "For developers: small compilation units, and optimisation only where tests spend their time" OFF)
option(DFS_TESTS "Build the tests" ON)
option(DFS_CSI "Build dfs-csi, the driver for Kubernetes volumes, which needs gRPC" OFF)
option(DFS_PREFER_STATIC "Link libraft, libarchive and Cap'n Proto statically where the system has them in that form" ON)
set(DFS_VERSION "" CACHE STRING "What the programs call their version, if not what packaging/version.sh prints")
set(DFS_SANITIZE "" CACHE STRING "e.g. address,undefined")

include(packaging/cmake/dfs.cmake)
# std::format calls arithmetic routines that Debian 12's libgcc_s lacks, so they come from the static libgcc. The unwinder stays shared:
# with -static-libgcc, an exception from a shared library aborts the program.
link_libraries(gcc)

add_subdirectory(rpc-schema)
add_subdirectory(common)
add_subdirectory(nameserver)
add_subdirectory(storaged)
add_subdirectory(fuse-client)
add_subdirectory(tools)
add_subdirectory(packaging)
if(DFS_TESTS)
  enable_testing()
  add_subdirectory(tests)
endif()
if(DFS_SANITIZE MATCHES "fuzzer")
  add_subdirectory(tests/fuzz)
endif()
