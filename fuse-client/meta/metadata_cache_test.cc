#include "fuse-client/meta/metadata_cache.h"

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
  KernelCache kernel{process->env.clock};
  MetadataCache cache{process->env.clock, kernel};
  capnp::MallocMessageBuilder message;

  Remembering() {
    cache.reset();
    cache.renewed(process->env.clock.bootMs(), 0);
  }
  void told(const char* name, InodeId ino, uint64_t count = 0) {
    auto answer = message.initRoot<schema::Session::LookupResults>();
    answer.setErr(ino ? Errno::OK : Errno::NO_ENT);
    if (ino) answer.initAttr().setIno(ino.value);
    auto keep = answer.initKeep();
    keep.setCount(count);
    keep.setName(true);
    keep.setAttr(true);
    cache.insert(kDirectory, name, answer.asReader());
  }
  void drop(uint64_t count, InodeId ino) {
    auto call = message.initRoot<schema::Callback::DropParams>();
    call.setCount(count);
    call.initInos(1).set(0, ino.value);
    cache.invalidate(call.asReader());
  }
  kj::Own<MetadataCache::Change> unlink(const char* name) {
    auto command = message.initRoot<schema::Command>();
    auto to = command.getDo().initUnlink();
    to.setParent(kDirectory.value);
    to.setName(kj::StringPtr(name).asBytes());
    return cache.begin(command.asReader());
  }
  bool knows(const char* name) { return cache.lookup(kDirectory, name) != nullptr; }
};

TEST(MetadataCache, EvictsWhatWasUsedLeastRecently) {
  Remembering r;
  r.cache.limit(80);
  r.told("f", kFile);
  for (uint64_t ino = 100; ino < 1000; ++ino) {
    r.told("other", InodeId(ino));
    ASSERT_TRUE(r.cache.attributes(kFile) != nullptr);
  }
  EXPECT_GT(r.cache.size(), 60u);
  EXPECT_LE(r.cache.size(), 84u);
  EXPECT_TRUE(r.cache.attributes(InodeId(500)) == nullptr);
}

TEST(MetadataCache, ADirectoryKeepsItsNamesIfOnlyItsListingDoesNotFit) {
  for (uint64_t count : {70, 200}) {
    Remembering r;
    r.cache.limit(80);
    for (uint64_t n = 0; n < count; ++n) {
      auto page = r.message.initRoot<schema::Session::ReaddirResults>();
      page.initKeep().setName(true);
      auto entry = page.initEntries(1)[0];
      entry.setName(kj::str(n).asBytes());
      entry.setIno(100 + n);
      entry.setCookie(MetadataCache::kFirstCookie + n + 1);
      ASSERT_TRUE(r.cache.insert(kDirectory, MetadataCache::kFirstCookie + n, page.asReader()));
      ASSERT_LE(r.cache.size(), 82U);
    }
    EXPECT_EQ(r.knows("0"), count < 80);
  }
}

TEST(MetadataCache, KeepsNoExtendedAttributeThatAChangeHasOvertaken) {
  Remembering r;
  auto put = [](CachedXattrs& to) { to.putValue("user.a", "old"); };
  r.told("f", kFile);
  auto since = r.cache.attributesSince(kFile);
  r.drop(1, kFile);
  r.told("f", kFile, 1);
  r.cache.insertXattrs(kFile, since, put);
  EXPECT_EQ(r.cache.xattrs(kFile), nullptr);
  r.cache.insertXattrs(kFile, r.cache.attributesSince(kFile), put);
  EXPECT_NE(r.cache.xattrs(kFile), nullptr);
  r.cache.lost();
  EXPECT_EQ(r.cache.xattrs(kFile), nullptr);
}

TEST(MetadataCache, ExtendedAttributesOutliveOwnCommandsThatCannotChangeThem) {
  Remembering r;
  auto keep = [&r]() {
    r.told("f", kFile, 1);
    r.cache.insertXattrs(kFile, r.cache.attributesSince(kFile),
                         [](CachedXattrs& to) { to.putValue("user.a", "old"); });
  };
  keep();
  auto change = r.unlink("f");
  EXPECT_TRUE(r.cache.attributes(kFile) == nullptr);
  EXPECT_NE(r.cache.xattrs(kFile), nullptr);
  r.drop(1, kFile);
  EXPECT_EQ(r.cache.xattrs(kFile), nullptr);

  change = nullptr;
  keep();
  auto command = r.message.initRoot<schema::Command>();
  command.getDo().initSetattr().setIno(kFile.value);
  change = r.cache.begin(command.asReader());
  EXPECT_EQ(r.cache.xattrs(kFile), nullptr) << "chmod changes an ACL";
}

TEST(MetadataCache, ExtendedAttributesCountAgainstItsLimit) {
  Remembering r;
  r.cache.limit(200);
  for (InodeId ino(100); ino.value < 200; ++ino.value) {
    r.told("f", ino);
    r.cache.insertXattrs(ino, r.cache.attributesSince(ino), [](CachedXattrs& to) {
      for (int i = 0; i < 200; ++i) to.putValue("user." + std::to_string(i), std::nullopt);
    });
    ASSERT_LE(r.cache.xattrs(ino)->bytes(), CachedXattrs::kBytesMax);
  }
  EXPECT_LE(r.cache.size(), 10U);
}

TEST(MetadataCache, KnowsNamesAbsentOnesAndAttributesUntilTheyAreDropped) {
  Remembering r;
  r.told("f", kFile);
  r.told("none", InodeId());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kDirectory, "f")), kFile);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kDirectory, "none")), InodeId());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.attributes(kFile)).getIno(), kFile.value);
  r.drop(1, kFile);
  EXPECT_TRUE(r.cache.attributes(kFile) == nullptr);
  EXPECT_TRUE(r.knows("f"));
  r.drop(2, kDirectory);
  EXPECT_FALSE(r.knows("f"));
  EXPECT_FALSE(r.knows("none"));
  EXPECT_EQ(r.cache.size(), 0u);
}

TEST(MetadataCache, AnAnswerFromBeforeADropIsNotKept) {
  Remembering r;
  r.drop(3, kDirectory);
  r.told("f", kFile, 2);
  EXPECT_FALSE(r.knows("f"));
  r.told("f", kFile, 3);
  EXPECT_TRUE(r.knows("f"));
}

TEST(MetadataCache, WhatThisMountChangesIsForgottenFirstAndNotKeptBeforeTheOutcome) {
  Remembering r;
  r.told("f", kFile);
  auto change = r.unlink("f");
  EXPECT_EQ(change->forgot(), std::vector<InodeId>{kFile});
  EXPECT_FALSE(r.knows("f"));
  EXPECT_TRUE(r.cache.attributes(kFile) == nullptr);
  r.told("f", kFile);  // asked for before
  EXPECT_FALSE(r.knows("f"));
  r.cache.changed(1);
  change = nullptr;
  r.told("f", kFile);  // and this came late
  EXPECT_FALSE(r.knows("f"));
  r.told("f", InodeId(), 1);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kDirectory, "f")), InodeId());
}

TEST(MetadataCache, KeepsWhatACommandOfThisMountHasMade) {
  Remembering r;
  capnp::MallocMessageBuilder made, answered;
  auto command = made.initRoot<schema::Command>();
  auto create = command.getDo().initCreate();
  create.setParent(kDirectory.value);
  create.setName(kj::StringPtr("new").asBytes());
  create.setKind(schema::Kind::DIRECTORY);
  auto change = r.cache.begin(command.asReader());
  r.cache.changed(4);
  auto answer = answered.initRoot<schema::Session::ApplyResults>();
  answer.initAttr().setIno(kFile.value);
  answer.initParent().setIno(kDirectory.value);
  auto keep = answer.initKeep();
  keep.setCount(4);
  keep.setName(true);
  keep.setAttr(true);
  keep.setEmpty(true);
  change->answered(command.asReader(), answer.asReader());
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kDirectory, "new")), kFile);
  EXPECT_TRUE(r.cache.attributes(kDirectory) != nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kFile, "anything")), InodeId());

  // A name in it is not known while it changes, nor after an outcome that is not known; the others are.
  create.setParent(kFile.value);
  change = r.cache.begin(command.asReader());
  EXPECT_TRUE(r.cache.lookup(kFile, "new") == nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kFile, "anything")), InodeId());
  change = nullptr;
  EXPECT_TRUE(r.cache.lookup(kFile, "new") == nullptr);
  r.drop(5, kFile);
  EXPECT_TRUE(r.cache.lookup(kFile, "anything") == nullptr);
}

TEST(MetadataCache, KnowsWhatIsNotInADirectoryThatWasListedWhole) {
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
    r.cache.insert(kDirectory, from, answer.asReader());
  };
  list(MetadataCache::kFirstCookie, {{"a", 10}, {"b", 20}}, false);
  EXPECT_FALSE(r.knows("none"));
  list(20, {{"c", 30}}, true);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.lookup(kDirectory, "none")), InodeId());
  EXPECT_TRUE(r.knows("b"));
  auto rest = KJ_ASSERT_NONNULL(r.cache.listing(kDirectory, 10, 100));
  ASSERT_EQ(rest.entries.size(), 2u);
  EXPECT_EQ(rest.entries[1].name, "c");
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.listing(kDirectory, 30, 100)).entries.size(), 0u);
  r.drop(0, kDirectory);
  EXPECT_TRUE(r.cache.listing(kDirectory, 10, 100) == nullptr);
  list(MetadataCache::kFirstCookie, {{"a", 10}}, false);
  auto change = r.unlink("b");  // amid the listing
  change = nullptr;
  list(10, {{"c", 30}}, true);
  EXPECT_FALSE(r.knows("none"));
  EXPECT_TRUE(r.cache.listing(kDirectory, MetadataCache::kFirstCookie, 100) == nullptr);
  EXPECT_TRUE(r.cache.listing(kDirectory, 9, 100) == nullptr);
  EXPECT_EQ(KJ_ASSERT_NONNULL(r.cache.listing(kDirectory, 10, 100)).entries.size(), 1u);
  list(5, {{"a", 10}}, false);  // before the cached part
  EXPECT_EQ(r.cache.listedAround(kDirectory, 10), 1u);
  list(20, {{"c", 30}}, false);  // after a gap
  EXPECT_TRUE(r.cache.listing(kDirectory, 10, 100) == nullptr);
  EXPECT_EQ(r.cache.listedAround(kDirectory, 10), 0u);
}

TEST(MetadataCache, AnswersOnlyForSoLongAfterARenewalThatFoundAllDropsHandled) {
  Remembering r;
  r.told("f", kFile);
  r.world.pass(kMemoryMs / 2);
  r.cache.renewed(r.process->env.clock.bootMs(), 1);  // a drop is on its way
  r.world.pass(kMemoryMs / 2);
  EXPECT_FALSE(r.knows("f"));
  r.drop(1, kFile);
  r.cache.renewed(r.process->env.clock.bootMs(), 1);
  EXPECT_TRUE(r.knows("f"));
  r.cache.reset();
  EXPECT_EQ(r.cache.size(), 0u);
}

}  // namespace
}  // namespace dfs
