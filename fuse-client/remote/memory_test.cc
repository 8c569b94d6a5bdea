#include "fuse-client/remote/memory.h"

#include "common/base/limits.h"
#include "tests/sim/world/world.h"

#include <capnp/message.h>
#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr InodeId kDirectory(5), kFile(6);

struct Remembering {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  Memory memory{process->env.clock};
  capnp::MallocMessageBuilder message;

  Remembering() {
    memory.attach();
    memory.renewed(process->env.clock.bootMs(), 0);
  }
  void told(const char* name, InodeId ino, uint64_t count = 0) {
    auto answer = message.initRoot<schema::Session::LookupResults>();
    answer.setErr(ino ? Errno::OK : Errno::NO_ENT);
    if (ino) answer.initAttr().setIno(ino.value);
    auto keep = answer.initKeep();
    keep.setCount(count);
    keep.setName(true);
    keep.setAttr(true);
    memory.told(kDirectory, name, answer.asReader());
  }
  void drop(uint64_t count, InodeId ino) {
    auto call = message.initRoot<schema::Callback::DropParams>();
    call.setCount(count);
    call.initInos(1).set(0, ino.value);
    memory.drop(call.asReader());
  }
  kj::Own<Memory::Change> unlink(const char* name) {
    auto command = message.initRoot<schema::Command>();
    auto to = command.getDo().initUnlink();
    to.setParent(kDirectory.value);
    to.setName(kj::StringPtr(name).asBytes());
    return memory.begin(command.asReader());
  }
  bool knows(const char* name) { return memory.named(kDirectory, name) != nullptr; }
};

TEST(Memory, KnowsNamesAbsentOnesAndAttributesUntilTheyAreDropped) {
  Remembering r;
  r.told("f", kFile);
  r.told("none", InodeId());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kDirectory, "f")), kFile);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kDirectory, "none")), InodeId());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.attributes(kFile)).getIno(), kFile.value);
  r.drop(1, kFile);
  EXPECT_TRUE(r.memory.attributes(kFile) == nullptr);
  EXPECT_TRUE(r.knows("f"));
  r.drop(2, kDirectory);
  EXPECT_FALSE(r.knows("f"));
  EXPECT_FALSE(r.knows("none"));
  EXPECT_EQ(r.memory.size(), 0u);
}

TEST(Memory, AnAnswerFromBeforeADropIsNotKept) {
  Remembering r;
  r.drop(3, kDirectory);
  r.told("f", kFile, 2);
  EXPECT_FALSE(r.knows("f"));
  r.told("f", kFile, 3);
  EXPECT_TRUE(r.knows("f"));
}

TEST(Memory, WhatThisMountChangesIsForgottenFirstAndNotKeptBeforeTheOutcome) {
  Remembering r;
  r.told("f", kFile);
  auto change = r.unlink("f");
  EXPECT_EQ(change->forgot(), std::vector<InodeId>{kFile});
  EXPECT_FALSE(r.knows("f"));
  EXPECT_TRUE(r.memory.attributes(kFile) == nullptr);
  r.told("f", kFile);  // asked for before
  EXPECT_FALSE(r.knows("f"));
  r.memory.changed(1);
  change = nullptr;
  r.told("f", kFile);  // and this came late
  EXPECT_FALSE(r.knows("f"));
  r.told("f", InodeId(), 1);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kDirectory, "f")), InodeId());
}

TEST(Memory, KeepsWhatACommandOfThisMountHasMade) {
  Remembering r;
  capnp::MallocMessageBuilder made, answered;
  auto command = made.initRoot<schema::Command>();
  auto create = command.getDo().initCreate();
  create.setParent(kDirectory.value);
  create.setName(kj::StringPtr("new").asBytes());
  create.setKind(schema::Kind::DIRECTORY);
  auto change = r.memory.begin(command.asReader());
  r.memory.changed(4);
  auto answer = answered.initRoot<schema::Session::ApplyResults>();
  answer.initAttr().setIno(kFile.value);
  answer.initParent().setIno(kDirectory.value);
  auto keep = answer.initKeep();
  keep.setCount(4);
  keep.setName(true);
  keep.setAttr(true);
  keep.setEmpty(true);
  change->answered(command.asReader(), answer.asReader());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kDirectory, "new")), kFile);
  EXPECT_TRUE(r.memory.attributes(kDirectory) != nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kFile, "anything")), InodeId());

  // A name in it is not known while it changes, nor after an outcome that is not known; the others are.
  create.setParent(kFile.value);
  change = r.memory.begin(command.asReader());
  EXPECT_TRUE(r.memory.named(kFile, "new") == nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kFile, "anything")), InodeId());
  change = nullptr;
  EXPECT_TRUE(r.memory.named(kFile, "new") == nullptr);
  r.drop(5, kFile);
  EXPECT_TRUE(r.memory.named(kFile, "anything") == nullptr);
}

TEST(Memory, KnowsWhatIsNotInADirectoryThatWasListedWhole) {
  Remembering r;
  capnp::MallocMessageBuilder listed;
  auto list = [&](uint64_t from, std::vector<std::pair<const char*, uint64_t>> names, bool atEnd) {
    auto answer = listed.initRoot<schema::Session::ReaddirResults>();
    answer.initKeep().setName(true);
    auto entries = answer.initEntries(static_cast<uint32_t>(names.size()));
    for (uint32_t i = 0; i < entries.size(); ++i) {
      entries[i].setName(kj::StringPtr(names[i].first).asBytes());
      entries[i].setIno(100 + i);
      entries[i].setCookie(names[i].second);
    }
    answer.setAtEnd(atEnd);
    r.memory.told(kDirectory, from, answer.asReader());
  };
  list(Memory::kFirstCookie, {{"a", 10}, {"b", 20}}, false);
  EXPECT_FALSE(r.knows("none"));
  list(20, {{"c", 30}}, true);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.named(kDirectory, "none")), InodeId());
  EXPECT_TRUE(r.knows("b"));
  auto rest = KJ_ASSERT_NONNULL(r.memory.listing(kDirectory, 10, 100));
  ASSERT_EQ(rest.entries.size(), 2u);
  EXPECT_EQ(rest.entries[1].name, "c");
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.memory.listing(kDirectory, 30, 100)).entries.size(), 0u);
  r.drop(0, kDirectory);
  EXPECT_TRUE(r.memory.listing(kDirectory, 10, 100) == nullptr);
  list(Memory::kFirstCookie, {{"a", 10}}, false);
  auto change = r.unlink("b");  // amid the listing
  change = nullptr;
  list(10, {{"c", 30}}, true);
  EXPECT_FALSE(r.knows("none"));
  EXPECT_TRUE(r.memory.listing(kDirectory, 10, 100) == nullptr);
}

TEST(Memory, AnswersOnlyForSoLongAfterARenewalThatFoundAllDropsHandled) {
  Remembering r;
  r.told("f", kFile);
  r.world.pass(kMemoryMs / 2);
  r.memory.renewed(r.process->env.clock.bootMs(), 1);  // a drop is on its way
  r.world.pass(kMemoryMs / 2);
  EXPECT_FALSE(r.knows("f"));
  r.drop(1, kFile);
  r.memory.renewed(r.process->env.clock.bootMs(), 1);
  EXPECT_TRUE(r.knows("f"));
  r.memory.attach();
  EXPECT_EQ(r.memory.size(), 0u);
}

}  // namespace
}  // namespace dfs
