#include "fuse-client/remote/locality.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(Locality, TheOwnMachineComesFirstAndThenItsZone) {
  View view{.version = 1};
  auto& own = view.nodes[NodeId(1)] = {.host = "a", .zone = "east", .machine = {1, 1}};
  auto& near = view.nodes[NodeId(2)] = {.host = "b", .zone = "east"};
  auto& far = view.nodes[NodeId(3)] = {.host = "c", .zone = "west"};
  Locality byHost("a", ""), byKey("renamed", ""), byZone("client", "west");
  byHost.update(view, {});
  byKey.update(view, own.machine);
  byZone.update(view, {});
  for (auto* server : {&byHost, &byKey}) {
    EXPECT_LT(server->distance(own), server->distance(near));
    EXPECT_LT(server->distance(near), server->distance(far));
  }
  EXPECT_LT(byZone.distance(far), byZone.distance(own));
  EXPECT_EQ(byZone.distance(near), byZone.distance(own));
}

}  // namespace
}  // namespace dfs
