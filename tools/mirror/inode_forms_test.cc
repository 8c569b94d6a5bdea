#include "tools/mirror/inode_forms.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(MirrorNodes, AnS3SecretIsLeftOut) {
  auto sentTarget = [](uint32_t uid, const std::string& target) {
    capnp::MallocMessageBuilder message;
    auto node = message.initRoot<schema::MirrorNode>();
    describeNode({.kind = schema::Kind::SYMLINK, .uid = uid}, {}, target, node);
    return asString(node.getTarget());
  };
  EXPECT_EQ(sentTarget(0, "dfs-s3-secret=dfs_1234"), "dfs-s3-secret=");
  EXPECT_EQ(sentTarget(0, "../dfs-s3-secret=a"), "../dfs-s3-secret=a");
  EXPECT_EQ(sentTarget(1000, "dfs-s3-secret=a"), "dfs-s3-secret=a");
}

}  // namespace
}  // namespace dfs
