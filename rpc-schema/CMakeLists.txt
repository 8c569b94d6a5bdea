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
target_precompile_headers(dfs_schema PRIVATE ${DFS_PRELUDE})
target_precompile_headers(dfs_schema PRIVATE <algorithm> <cstring> <deque> <filesystem> <fstream> <functional> <map> <memory> <optional> <set>
                          <sstream> <string> <vector> <kj/async-io.h> <kj/debug.h> <capnp/message.h> <capnp/rpc.h> <capnp/rpc-twoparty.h>
                          <capnp/serialize.h> <nlohmann/json.hpp> <list> <unordered_map> ${generated_headers})
# Most sources include these, so an edit of one recompiles nearly everything in any case. Not for clang-tidy, which would skip them.
if(CMAKE_UNITY_BUILD)
  target_include_directories(dfs_schema PRIVATE ${CMAKE_SOURCE_DIR})
  target_precompile_headers(dfs_schema PRIVATE <common/async/waiting.h> <common/base/env.h> <common/base/unit_set.h> <common/cluster/view.h>
                            <common/net/wire.h>)
endif()

if(DFS_TESTS) # the same headers, for dfs_unoptimised()
  find_package(GTest REQUIRED GLOBAL)
  file(CONFIGURE OUTPUT empty.cc CONTENT "")
  add_library(dfs_unoptimised_headers STATIC EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/empty.cc)
  target_include_directories(dfs_unoptimised_headers PRIVATE ${CMAKE_SOURCE_DIR})
  target_link_libraries(dfs_unoptimised_headers PRIVATE dfs_schema GTest::gtest)
  target_compile_options(dfs_unoptimised_headers PRIVATE -O0)
  get_target_property(headers dfs_schema PRECOMPILE_HEADERS)
  target_precompile_headers(dfs_unoptimised_headers PRIVATE ${headers} <gtest/gtest.h>)
endif()
