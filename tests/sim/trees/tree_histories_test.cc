// fuse-client/paths on a whole cluster: what no command can bring about at will.

#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/history.h"
#include "fuse-client/paths/move_by_copy.h"
#include "tests/sim/history.h"
#include "tools/restore/restore.h"

namespace dfs {
namespace {

Task<Errno> uploadTo(Tree& tree, std::string path, std::string text, IfTaken ifTaken) {
  auto to = co_await tree.locate(path, LastLink::FOLLOW);
  auto file = co_await beginFile(tree, *to);
  co_await file->write(0, kj::heapArray(kj::StringPtr(text.c_str()).asBytes()));
  Finishing how{.ifTaken = ifTaken};
  auto done = co_await finishFile(tree, *file, *to, how);
  co_return done.err();
}

struct TreeHistory : History {
  template <typename T> T end(Task<T> task) { return get<T>(kj::mv(task)); }
  Spot spot(const char* path) { return *end(tree.locate(path, LastLink::KEEP)); }

  Task<Errno> upload(std::string path, std::string text, IfTaken ifTaken = IfTaken::OVERWRITE) {
    return uploadTo(tree, kj::mv(path), kj::mv(text), ifTaken);
  }

  std::string contents(const char* path) {
    auto file = end(tree.open(*end(tree.find(path)), O_RDONLY));
    return read(0, file->handle());
  }

  void nest(const char* top, uint32_t levels) {
    auto deepest = *end(tree.makeDirectories(top));
    for (uint32_t i = 0; i < levels; ++i) deepest = *get(tree.makeDirectory({deepest, "d", {}}));
  }

  bool endsWithin(uint32_t microseconds, kj::Promise<Errno> work) {
    // Else it is dropped.
    auto dropped = host.env().clock.timer().afterDelay(microseconds * kj::MICROSECONDS);
    return get(
        work.then([](Errno) { return true; }).exclusiveJoin(dropped.then([]() { return false; })));
  }

  TreeHost host{client(0).process->env, vfs(0)};
  Tree tree{host, {}};
  TreeObserver nobody;
};

TEST(TreeHistories, ACopyThatIsDroppedAtAnyMomentLeavesNothingBehind) {
  TreeHistory h;
  for (auto path : {"from", "to"}) ASSERT_TRUE(h.end(h.tree.makeDirectories(path)).ok());
  ASSERT_EQ(h.end(h.upload("from/f", "new")), Errno::OK);
  uint32_t drops = 0;
  for (bool ended = false; !ended; ++drops) {
    ASSERT_EQ(h.end(h.upload("to/f", "old")), Errno::OK);
    ended = h.endsWithin(drops * 100,
                         copyTree(h.tree, *h.spot("from").inode, h.spot("to"), {}, h.nobody));
    ASSERT_TRUE(h.done(10'000, h.host.idle()));
    auto text = h.contents("to/f");
    ASSERT_TRUE(text == "new" || (text == "old" && !ended)) << text;
    DirectoryReader reader(h.tree, *h.spot("to").inode);
    ASSERT_EQ(h.end(reader.next())->size(), 1u);
    ASSERT_NE(h.vfs(0).describe().find("\"handles\":0"), std::string::npos);
  }
  EXPECT_GT(drops, 10u);
  // What is removed and still looked up stays an orphan.
  for (auto path : {"from", "to"})
    ASSERT_EQ(h.end(removeTree(h.tree, h.spot(path), h.nobody)), Errno::OK);
  h.pass(120'000);
  auto status = h.end(h.status());
  EXPECT_NE(status.find("\"orphans\": 0"), std::string::npos) << status << h.vfs(0).describe();
}

TEST(TreeHistories, AMoveByCopyKeepsWhatChangesMeanwhile) {
  TreeHistory h;
  ASSERT_TRUE(h.end(h.tree.makeDirectories("from/d")).ok());
  for (const auto* path : {"from/same", "from/replaced", "from/written"})
    ASSERT_EQ(h.end(h.upload(path, "old")), Errno::OK);
  MoveByCopy move(h.tree, h.spot("from"), h.spot("to"), h.nobody);
  ASSERT_EQ(h.end(move.copy()), Errno::OK);
  EXPECT_FALSE(h.spot("to").inode);
  for (const auto* path : {"from/replaced", "from/d/added"})
    ASSERT_EQ(h.end(h.upload(path, "new")), Errno::OK);
  auto file = h.end(h.tree.open(*h.spot("from/written").inode, O_WRONLY));
  ASSERT_EQ(h.get(file->write(0, kj::heapArray(kj::StringPtr("new").asBytes()))), Errno::OK);
  EXPECT_EQ(h.end(move.finish(false)), kFileChanged);
  for (const auto* path : {"from/replaced", "from/written", "from/d/added"})
    EXPECT_EQ(h.contents(path), "new");
  EXPECT_FALSE(h.spot("from/same").inode);
  EXPECT_EQ(h.contents("to/same"), "old");
}

Task<Errno> moveByCopyTo(Tree& tree, Spot from, Spot to, TreeObserver& observer) {
  MoveByCopy move(tree, kj::mv(from), kj::mv(to), observer);
  auto err = co_await move.copy();
  if (err == Errno::OK) err = co_await move.finish(true);
  co_return err;
}

TEST(TreeHistories, AMoveByCopyThatIsDroppedAtAnyMomentLosesNothing) {
  TreeHistory h;
  uint32_t drops = 0;
  for (bool ended = false; !ended; ++drops) {
    ASSERT_TRUE(h.end(h.tree.makeDirectories("top/from")).ok());
    ASSERT_EQ(h.end(h.upload("top/from/f", "text")), Errno::OK);
    ended = h.endsWithin(drops * 500,
                         moveByCopyTo(h.tree, h.spot("top/from"), h.spot("top/to"), h.nobody));
    ASSERT_TRUE(h.done(10'000, h.host.idle()));
    h.pass(1000);
    ASSERT_EQ(h.contents(h.spot("top/to").inode ? "top/to/f" : "top/from/f"), "text");
    ASSERT_FALSE(ended && h.spot("top/from").inode);
    DirectoryReader reader(h.tree, *h.spot("top").inode);
    auto entries = h.end(reader.next());
    for (auto& entry : *entries) ASSERT_FALSE(isPartName(entry.name)) << drops;
    ASSERT_EQ(h.end(removeTree(h.tree, h.spot("top"), h.nobody)), Errno::OK);
  }
  EXPECT_GT(drops, 5U);
}

struct MemoryPartLog : PartLog {
  kj::Promise<void> add(PartRecord record) override {
    records[record.mark] = record;
    return kj::READY_NOW;
  }
  kj::Promise<void> remove(uint64_t mark) override {
    records.erase(mark);
    return kj::READY_NOW;
  }
  std::map<uint64_t, PartRecord> records;
};

TEST(TreeHistories, RemovingThePartsOfALivingMakerAtAnyMomentLosesNothing) {
  TreeHistory h;
  MemoryPartLog log;
  h.host.usePartLog(&log);
  TreeHost otherHost{h.client(1).process->env, h.vfs(1)};
  Tree other{otherHost, {}};
  uint32_t failures = 0;
  for (bool moves : {false, true}) {
    bool ended = false;
    for (uint32_t us = 0; !ended; us += 200) {
      for (const auto* path : {"top/from", "top/to"})
        ASSERT_TRUE(h.end(h.tree.makeDirectories(path)).ok());
      for (const auto* path : {"top/from/f", "top/from/g"})
        ASSERT_EQ(h.end(h.upload(path, "old")), Errno::OK);
      auto work = moves ? moveByCopyTo(h.tree, h.spot("top/from"), h.spot("top/to"), h.nobody)
                        : h.upload("top/from/f", "new");
      auto result = kj::Promise<Errno>(kj::mv(work)).fork();
      ended = h.endsWithin(us, result.addBranch());
      for (const auto& [mark, record] : std::map(log.records))
        EXPECT_NE(h.end(removeAbandonedPart(other, record)), Errno::IO);
      bool succeeded = h.get(result.addBranch()) == Errno::OK;
      failures += !succeeded;
      ASSERT_TRUE(h.done(10'000, h.host.idle()));
      bool hasMoved = moves && succeeded;
      ASSERT_EQ(h.contents(hasMoved ? "top/to/f" : "top/from/f"),
                succeeded && !moves ? "new" : "old");
      ASSERT_EQ(h.contents(hasMoved ? "top/to/g" : "top/from/g"), "old");
      ASSERT_TRUE(log.records.empty()) << us;
      ASSERT_EQ(h.end(removeTree(h.tree, h.spot("top"), h.nobody)), Errno::OK);
    }
  }
  EXPECT_GT(failures, 0U);
}

TEST(TreeHistories, ADeepTreeWithAPolicyInsideIsRemoved) {
  TreeHistory h;
  h.nest("top/inner", kTreeDepthMax + 5);
  StoragePolicy single{.replicas = 1};
  ASSERT_EQ(h.get(h.vfs(0).policies().set((*h.spot("top/inner").inode)->ino, single, {}, {})),
            Errno::OK);
  EXPECT_EQ(h.end(removeTree(h.tree, h.spot("top"), h.nobody, kAnyDepth)), Errno::OK);
  EXPECT_FALSE(h.spot("top").inode);
}

TEST(TreeHistories, ARemovalKeepsToItsDepthLimitAndRemovesTheRest) {
  struct Notes final : TreeObserver {
    void done(const std::string& path) override { all += "done " + path + ", "; }
    void failed(const std::string& path, Errno) override { all += "failed " + path + ", "; }
    std::string all;
  } notes;
  TreeHistory h;
  ASSERT_TRUE(h.end(h.tree.makeDirectories("top/a/b/c")).ok());
  ASSERT_EQ(h.end(h.upload("top/a/f", "x")), Errno::OK);
  EXPECT_EQ(h.end(removeTree(h.tree, h.spot("top"), notes, 2)), Errno::NAME_TOO_LONG);
  EXPECT_EQ(std::exchange(notes.all, ""), "done /a/f, failed /a/b, ");
  EXPECT_EQ(h.end(removeTree(h.tree, h.spot("top"), notes, 3)), Errno::OK);
  EXPECT_EQ(notes.all, "done /a/b/c, done /a/b, done /a, done , ");
  EXPECT_EQ(h.end(removeTree(h.tree, h.spot("top"), notes)), Errno::NO_ENT);
}

TEST(TreeHistories, ARemovalAtAnyDepthWorksOnABoundedNumberOfDirectories) {
  struct InProgress final : TreeObserver {
    void begins(const std::string&, const Attr&) override { most = std::max(most, ++now); }
    void done(const std::string&) override { --now; }
    uint32_t now = 0, most = 0;
  } directories;
  TreeHistory h;
  h.nest("top", kTreeDepthMax + 20);
  EXPECT_EQ(h.end(removeTree(h.tree, h.spot("top"), directories, kAnyDepth)), Errno::OK);
  EXPECT_FALSE(h.spot("top").inode);
  EXPECT_LE(directories.most, kTreeDepthMax + 1);  // with the one that is moved up
}

TEST(TreeHistories, ADirectoryIsEmptiedAtAnyDepthAndItsTreeIsWholeInTheTrash) {
  TreeHistory h;
  ASSERT_TRUE(h.get(h.vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
  h.nest("top", kTreeDepthMax + 2);
  auto top = *h.spot("top").inode;
  EXPECT_EQ(h.end(emptyDirectory(h.tree, top)), Errno::OK);
  auto trash = h.get(h.vfs(0).past().deleted({top->ino, "", {}}, false, ""));
  ASSERT_EQ(trash->entries.size(), 1U);
  EXPECT_EQ(trash->entries[0].path, "d");
  EXPECT_EQ(h.get(h.tree.remove(h.spot("top"))), Errno::OK);
}

TEST(TreeHistories, APurgeRemovesOrEmptiesADirectory) {
  TreeHistory h;
  for (auto path : {"top/a/b", "top/c/d"}) ASSERT_TRUE(h.end(h.tree.makeDirectories(path)).ok());
  for (auto path : {"top/f", "top/g", "top/a/b/f"})
    ASSERT_EQ(h.end(h.upload(path, "x")), Errno::OK);
  EXPECT_EQ(h.end(purgeTree(h.tree, h.spot("top/."))), Errno::BUSY);
  for (auto path : {"top/c", "top/g"}) {
    auto spot = h.spot(path);
    EXPECT_EQ(h.end(purgeTree(h.tree, spot)), Errno::OK);
    EXPECT_FALSE(h.spot(path).inode);
    EXPECT_NE(h.end(purgeTree(h.tree, spot)), Errno::OK);
  }
  EXPECT_EQ(h.end(emptyDirectory(h.tree, *h.spot("top").inode)), Errno::OK);
  EXPECT_EQ(h.get(h.tree.remove(h.spot("top"))), Errno::OK);
}

TEST(TreeHistories, OfTwoFilesForOneFreeNameOneIsRefusedOrOverwritten) {
  TreeHistory h;
  for (auto [path, ifTaken] : {std::pair{"f", IfTaken::REFUSE}, {"g", IfTaken::OVERWRITE}}) {
    auto one = h.upload(path, "one", ifTaken), two = h.upload(path, "two", ifTaken);
    std::multiset<Errno> answers = {h.end(kj::mv(one)), h.end(kj::mv(two))};
    EXPECT_EQ(answers,
              std::multiset({Errno::OK, ifTaken == IfTaken::REFUSE ? Errno::EXIST : Errno::OK}));
  }
}

TEST(TreeHistories, AFinishedFileOutlastsAPowerCut) {
  History h({.stores = 2, .clients = 1, .replicas = 2, .delaysNames = true});
  {
    TreeHost host(h.client(0).process->env, h.vfs(0));
    Tree tree(host, {});
    for (auto text : {"old", "new"})
      ASSERT_EQ(h.get<Errno>(uploadTo(tree, "f", text, IfTaken::OVERWRITE)), Errno::OK);
  }
  h.restartAfterPowerCut();
  EXPECT_EQ(h.read(0, h.open(0, "f")), "new");
}

TEST(TreeHistories, NothingAboveTheRootIsReached) {
  TreeHistory h;
  auto home = *h.end(h.tree.makeDirectories("home"));
  ASSERT_EQ(h.end(h.upload("above", "x")), Errno::OK);
  ASSERT_TRUE(h.get(h.vfs(0).symlink(home->ino, "up", "../above", {})).ok());
  auto inner = *h.end(h.tree.below("home"));
  EXPECT_EQ(h.contents("home/up"), "x");
  EXPECT_EQ(h.end(inner.find("up")).err(), Errno::X_DEV);
  EXPECT_EQ(h.end(inner.find("../above")).err(), Errno::NO_ENT);
  EXPECT_EQ(h.end(inner.findAt("above", "../..")).err(), Errno::INVAL);
}

TEST(TreeHistories, AYoungDirectoryComesBackWithoutWhatWasDeletedJustBefore) {
  TreeHistory h;
  ASSERT_TRUE(h.end(h.tree.makeDirectories("d")).ok());
  for (auto path : {"d/early", "d/late"}) ASSERT_EQ(h.end(h.upload(path, path)), Errno::OK);
  for (auto path : {"d/early", "d"})
    ASSERT_EQ(h.end(removeTree(h.tree, h.spot(path), h.nobody)), Errno::OK);
  ASSERT_EQ(h.end(restore(h.tree, "d", {}, h.nobody)), Errno::OK);
  EXPECT_EQ(h.contents("d/late"), "d/late");
  EXPECT_FALSE(h.spot("d/early").inode);
}

TEST(TreeHistories, ADirectoryComesBackWithoutWhatWasDeletedLongBefore) {
  TreeHistory h;
  ASSERT_TRUE(h.get(h.vfs(0).past().keep(kRootInode, {.days = 1}, {})).ok());
  ASSERT_TRUE(h.end(h.tree.makeDirectories("d")).ok());
  for (auto path : {"d/early", "d/late"}) ASSERT_EQ(h.end(h.upload(path, path)), Errno::OK);
  for (auto path : {"d/early", "d"}) {
    h.pass(2000 * kBurstGapSec);
    ASSERT_EQ(h.end(removeTree(h.tree, h.spot(path), h.nobody)), Errno::OK);
  }
  ASSERT_EQ(h.end(restore(h.tree, "d", {.to = "all", .all = true}, h.nobody)), Errno::OK);
  EXPECT_EQ(h.contents("all/early"), "d/early");
  ASSERT_EQ(h.end(restore(h.tree, "d", {}, h.nobody)), Errno::OK);
  EXPECT_EQ(h.contents("d/late"), "d/late");
  EXPECT_FALSE(h.spot("d/early").inode);
}

}  // namespace
}  // namespace dfs
