# What every target of the project gets, and the functions that make targets out of folders.

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
find_package(CapnProto REQUIRED)
pkg_check_modules(FUSE3 REQUIRED IMPORTED_TARGET fuse3)
pkg_check_modules(MOUNT REQUIRED mount)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
pkg_check_modules(ISAL REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(SPDLOG REQUIRED IMPORTED_TARGET spdlog)
pkg_check_modules(MICROHTTPD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
pkg_check_modules(LMDB REQUIRED IMPORTED_TARGET lmdb)
pkg_check_modules(TOML REQUIRED IMPORTED_TARGET tomlplusplus)
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft)
if(NOT RAFT_VERSION VERSION_EQUAL "0.22.1")
  message(FATAL_ERROR "DFS needs libraft 0.22.1 and found ${RAFT_VERSION}: older versions lose entries. "
                      "packaging/install-deps.sh installs it (on Debian 12 from bookworm-backports).")
endif()
if(FUSE3_VERSION VERSION_LESS 3.14)
  message(FATAL_ERROR "DFS needs libfuse 3.14 or later and found ${FUSE3_VERSION}. docs/installation.md describes an archive that includes it.")
endif()
find_path(DFS_CLI11_HEADERS CLI/CLI.hpp HINTS ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} REQUIRED)
find_path(DFS_JSON_HEADERS nlohmann/json.hpp HINTS ${CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES} REQUIRED)

# dfs_prefer_static(PREFIX FILE DEPENDENCY...): PkgConfig::PREFIX links the static library FILE, if it lies beside the shared one.
function(dfs_prefer_static prefix file)
  set(libraries ${${prefix}_LIBDIR}/${file} ${ARGN})
  if(DFS_PREFER_STATIC AND EXISTS ${${prefix}_LIBDIR}/${file})
    set_target_properties(PkgConfig::${prefix} PROPERTIES INTERFACE_LINK_LIBRARIES "${libraries}")
  endif()
endfunction()
# Statically, so that the programs run on a Debian 12 without backports. Its core, which is all that is used, needs no other library.
dfs_prefer_static(RAFT libraft.a)
# As shared libraries, Cap'n Proto and KJ call themselves and their thread-local state indirectly, which costs a tenth of each RPC.
pkg_check_modules(CAPNP_RPC REQUIRED IMPORTED_TARGET capnp-rpc)
dfs_prefer_static(CAPNP_RPC libcapnp-rpc.a ${CAPNP_RPC_LIBDIR}/libcapnp.a ${CAPNP_RPC_LIBDIR}/libkj-async.a ${CAPNP_RPC_LIBDIR}/libkj.a Threads::Threads)

include(${CMAKE_CURRENT_LIST_DIR}/prelude.cmake)
find_program(DFS_CCACHE ccache)
if(DFS_CCACHE)
  # With these settings ccache stores what uses precompiled headers.
  set(settings CCACHE_DEPEND=1 CCACHE_SLOPPINESS=pch_defines,time_macros)
  if(CMAKE_CXX_COMPILER_ID STREQUAL GNU) # Clones share their results. Clang's precompiled headers only work in their own clone.
    list(APPEND settings CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1)
  endif()
  set(CMAKE_C_COMPILER_LAUNCHER env ${settings} ${DFS_CCACHE})
  set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_C_COMPILER_LAUNCHER})
  set(CMAKE_UNITY_BUILD_RELOCATABLE ON)
endif()
find_program(DFS_LLD NAMES ld.lld)
if(DFS_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# dfs_compiler_options(GNU|Clang OPTION...): add_compile_options() for the C++ of one of the compilers.
function(dfs_compiler_options compiler)
  add_compile_options("$<$<COMPILE_LANG_AND_ID:CXX,${compiler}>:${ARGN}>")
endfunction()

add_compile_options(-Wall -Wextra -Wno-unused-parameter -D_FILE_OFFSET_BITS=64 -fno-omit-frame-pointer)
# Fields that an initializer omits are meant to be zero.
dfs_compiler_options(Clang -Wshadow -Wno-missing-designated-field-initializers)
dfs_compiler_options(GNU -Wshadow=local -Wno-missing-field-initializers)
# False alarms: about coroutines in unity builds, the inside of kj::Maybe and kj::Array, and GoogleTest's macros under an `if`.
dfs_compiler_options(GNU -Wno-subobject-linkage -Wno-maybe-uninitialized -Wno-array-bounds -Wno-free-nonheap-object -Wno-dangling-else)
# By default GCC collects its garbage from 128 MiB on, which the precompiled headers alone exceed.
dfs_compiler_options(GNU --param=ggc-min-heapsize=800000 --param=ggc-min-expand=60)
dfs_compiler_options(Clang "SHELL:-Xclang -fno-pch-timestamp") # ccache keeps its results when the edit of a header is undone.
if(DFS_WARNINGS_AS_ERRORS)
  add_compile_options(-Werror)
endif()
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g1")
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1")
set(CMAKE_CXX_FLAGS_RELEASE "-O2")
set(CMAKE_C_FLAGS_RELWITHDEBINFO "-O2 -g1")
if(DFS_SANITIZE)
  # Without UBSan's checks of every pointer: they cost a third of the build, and what they find mostly crashes or is found by ASan.
  add_compile_options(-O1 -fsanitize=${DFS_SANITIZE} -fno-sanitize-recover=undefined -fno-sanitize=null,alignment,vptr,object-size,pointer-overflow)
  if(DFS_SANITIZE MATCHES "address") # these halve the time to generate code
    dfs_compiler_options(Clang -fsanitize-address-outline-instrumentation "SHELL:-mllvm -fast-isel")
    dfs_compiler_options(GNU --param=asan-instrumentation-with-call-threshold=0)
  endif()
  add_link_options(-fsanitize=${DFS_SANITIZE})
else()
  # A quarter of all processor time on small files went into the C library's malloc.
  pkg_check_modules(JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)
  link_libraries(PkgConfig::JEMALLOC)
  # The system's C++ library is usually older than the compiler's, and mount(8) or systemd would not find the latter.
  # Shared libraries still load the system's. They must throw through the program's copy, or the count of uncaught exceptions goes wrong.
  add_link_options(-static-libstdc++ LINKER:--export-dynamic-symbol=__cxa_*)
endif()

# Most compile time goes into library headers and their templates. So these are precompiled, and the sources of a folder are compiled
# together: file-local names must be unique within a folder. -DCMAKE_UNITY_BUILD=OFF compiles each file alone, for tools that need that.
option(CMAKE_UNITY_BUILD "Compile the sources of a folder together" ON)
set(CMAKE_UNITY_BUILD_BATCH_SIZE 0)
if(DFS_FAST_BUILD)
  set(CMAKE_UNITY_BUILD_BATCH_SIZE 8) # an edit recompiles little, and a clean build takes longer
  add_compile_options(-O1)
  dfs_compiler_options(Clang "SHELL:-mllvm -fast-isel")
endif()

# Such a unit takes up to 1.5 GiB to compile: no more at once than there are cores and memory for.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "${memory_mib} / 2048 + 1")
if(compilers GREATER cores)
  set(compilers ${cores})
endif()
set_property(GLOBAL PROPERTY JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)

include(${CMAKE_CURRENT_LIST_DIR}/optimisation.cmake)
include(${CMAKE_CURRENT_LIST_DIR}/version.cmake)

# dfs_compile_alone(SOURCE OPTION...): for a source that needs compiler options of its own.
function(dfs_compile_alone source)
  set_source_files_properties(${source} PROPERTIES COMPILE_OPTIONS "-include${DFS_PRELUDE};${ARGN}" SKIP_PRECOMPILE_HEADERS ON
                              SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

# dfs_library(NAME FOLDERS DEPENDENCY...): all sources of a list of folders but main.cc and tests; and, with tests, the program
# NAME_test out of their *_test.cc.
function(dfs_library name folders)
  list(TRANSFORM folders PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
  list(TRANSFORM folders APPEND /*.c OUTPUT_VARIABLE c_patterns)
  list(TRANSFORM folders APPEND /*.cc OUTPUT_VARIABLE patterns)
  file(GLOB c_sources CONFIGURE_DEPENDS ${c_patterns})
  file(GLOB sources CONFIGURE_DEPENDS ${patterns} ${c_patterns})
  set(tests ${sources})
  list(FILTER tests INCLUDE REGEX "_test\\.cc$")
  list(FILTER sources EXCLUDE REGEX "(/main|_test)\\.cc$")
  if(sources)
    add_library(${name} STATIC)
    set(scope PUBLIC)
  else()
    add_library(${name} INTERFACE)
    set(scope INTERFACE)
  endif()
  target_include_directories(${name} ${scope} ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} ${scope} ${ARGN})
  if(sources)
    dfs_add_sources(${name} ${sources})
    dfs_compile_alone("${c_sources}")
  endif()
  if(DFS_TESTS AND tests)
    dfs_test(${name}_test ${tests})
    target_link_libraries(${name}_test PRIVATE ${name})
    dfs_link_hot_code_first(${name}_test PRIVATE)
  endif()
endfunction()

# dfs_program(NAME MAIN LIBRARY...): a program that is installed. The target dfs_programs is all of them.
add_custom_target(dfs_programs)
function(dfs_program name main)
  add_executable(${name} ${main})
  target_link_libraries(${name} PRIVATE dfs_version ${ARGN})
  target_link_options(${name} PRIVATE LINKER:--as-needed) # the compiler adds libm, used or not
  dfs_cold(${name})
  dfs_link_hot_code_first(${name} PRIVATE)
  add_dependencies(dfs_programs ${name})
  install(TARGETS ${name})
endfunction()

# dfs_test(NAME SOURCE...): a GoogleTest program that ctest runs. The target dfs_tests is all of them but the simulator.
# test-sources/NAME lists its sources, for `tests/run.sh one`.
file(REMOVE_RECURSE ${CMAKE_BINARY_DIR}/test-sources)
function(dfs_test name)
  string(REPLACE /./ / paths "${ARGN}")
  file(WRITE ${CMAKE_BINARY_DIR}/test-sources/${name} "${paths}")
  add_executable(${name} ${ARGN})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  # dfs_world: virtual time, simulated network and disks for every unit test.
  target_link_libraries(${name} PRIVATE dfs_world GTest::gtest GTest::gtest_main)
  dfs_optimise_test(${name})
  add_test(NAME ${name} COMMAND ${name})
  if(NOT TARGET dfs_tests)
    add_custom_target(dfs_tests)
  endif()
  add_dependencies(dfs_tests ${name})
endfunction()
