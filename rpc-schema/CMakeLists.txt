# Generated code is a system include: its warnings are not ours.
file(GLOB schemas CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.capnp)
set(CAPNPC_SRC_PREFIX ${CMAKE_SOURCE_DIR})
set(CAPNPC_OUTPUT_DIR ${CMAKE_BINARY_DIR}/generated)
file(MAKE_DIRECTORY ${CAPNPC_OUTPUT_DIR})
capnp_generate_cpp(generated_sources generated_headers ${schemas})
add_library(dfs_schema STATIC ${generated_sources})
target_include_directories(dfs_schema SYSTEM PUBLIC ${CAPNPC_OUTPUT_DIR} ${CAPNPC_OUTPUT_DIR}/rpc-schema)
target_compile_options(dfs_schema PRIVATE -w)
target_link_libraries(dfs_schema PUBLIC PkgConfig::CAPNP_RPC)
# All other targets reuse these. Only `dfs mirror` needs its stream, and only name servers their comparison.
list(FILTER generated_headers EXCLUDE REGEX "(mirror|group_check).capnp.h$")
# All are named without the build's directory, so that ccache finds the precompiled headers of another clone.
list(TRANSFORM generated_headers REPLACE "^${CAPNPC_OUTPUT_DIR}/(.*)" "<\\1>")
target_precompile_headers(dfs_schema PRIVATE <prelude.h>)
target_precompile_headers(dfs_schema PRIVATE <algorithm> <cstring> <deque> <filesystem> <fstream> <functional> <map> <memory> <optional> <set>
                          <sstream> <string> <vector> <kj/async-io.h> <kj/debug.h> <capnp/message.h> <capnp/rpc.h> <capnp/rpc-twoparty.h>
                          <capnp/serialize.h> <nlohmann/json.hpp> <format> <list> <unordered_map> ${generated_headers})
# Most sources include these, so an edit of one recompiles nearly everything in any case. Not for clang-tidy, which would skip them.
if(CMAKE_UNITY_BUILD)
  target_include_directories(dfs_schema PRIVATE ${CMAKE_SOURCE_DIR})
  target_precompile_headers(dfs_schema PRIVATE <common/async/waiting.h> <common/base/env.h> <common/base/unit_set.h> <common/cluster/view.h>
                            <common/net/wire.h>)
endif()

# precompile_again(TARGET OPTIMISATION HEADER...): the same headers and some more, for packaging/cmake/optimisation.cmake.
function(precompile_again name optimisation)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  add_library(${name} STATIC EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/empty.cc)
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(${name} PRIVATE dfs_schema)
  target_compile_options(${name} PRIVATE ${optimisation})
  get_target_property(headers dfs_schema PRECOMPILE_HEADERS)
  target_precompile_headers(${name} PRIVATE ${headers} ${ARGN})
endfunction()

if(DFS_HAS_COLD_CODE)
  precompile_again(dfs_cold_headers -Og)
endif()
if(DFS_TESTS)
  find_package(GTest REQUIRED GLOBAL)
  precompile_again(dfs_test_headers ${DFS_TEST_OPTIMISATION} <gtest/gtest.h>)
  target_link_libraries(dfs_test_headers PRIVATE GTest::gtest)
endif()
