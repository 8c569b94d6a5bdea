// The permission rule for old data, and the permissions that are saved for it (P5, P7).

#include "nameserver/meta/features.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_past_world.h"

#include <kj/encoding.h>

namespace dfs {
namespace {

constexpr uint32_t kAlice = 5, kBob = 6;

struct PrivacyWorld : PastWorld {
  // Alice makes all changes.
  explicit PrivacyWorld(uint32_t format = kNameStoreFormat, uint32_t days = 7)
      : PastWorld(days, 60, format) {
    watch = false;
    beginGrace();
    chmod(kTop, 0777);
    uid = gid = kAlice;
  }
  meta::OldView snapshot(uint64_t directory = kTop) {
    auto fill = [&](auto d) {
      d.initChangeSnapshots().setDirectory(directory);
      d.getChangeSnapshots().setAdmin(true);
      d.getChangeSnapshots().initCreate().setName(bytesOf("s" + std::to_string(index)));
    };
    return {.snapshot = run(fill).count};
  }
  void removeSnapshots() {
    auto store = q.store();
    while (auto id = meta::newestSnapshot(store, meta::kNewest)) {
      run([id](auto d) {
        d.initChangeSnapshots().setRemove(id);
        d.getChangeSnapshots().setAdmin(true);
      });
      run([](auto d) { d.setCollectSnapshots(); });
    }
  }
  meta::OldView moment() { return {.at = pass(61)}; }
  void purgeAll() {
    pass(1);
    purge("");
  }
  bool reads(uint32_t user, meta::OldView view, uint64_t directory, const std::string& name,
             uint64_t entered = kTop) {
    Rights rights{user, user, {}, 0};
    InodeId in(directory), root(entered);
    if (view.snapshot != 0) {
      return q.snapshots({}).lookup(view.snapshot, in, bytesOf(name)).ok() &&
             q.snapshots({}).mayOpen(view.snapshot, in, bytesOf(name), rights, root);
    }
    auto found = q.past().lookupAt(in, bytesOf(name), view.at, root);
    return found.ok() && (user != kBob || (found->attr.mode & meta::kMayRead) != 0) &&
           q.past().mayOpen(in, bytesOf(name), view.at, rights, root);
  }
  size_t saved(meta::SnapshotKey section) {
    return q.store().count(meta::Table::SNAPSHOT, meta::key(section), SIZE_MAX);
  }
};

TEST(OldData, MovingADirectoryOutOfAClosedOneOpensNothing) {
  for (auto format :
       {firstFormatWith(Feature::SNAPSHOTS), firstFormatWith(Feature::SAVED_PERMISSIONS)}) {
    PrivacyWorld w(format);
    auto home = w.mkdir(kTop, "home", 0700).ino, paper = w.mkdir(home, "paper").ino;
    w.file(paper, "f", 1);
    auto views = {w.snapshot(), w.snapshot(paper), w.moment()};
    w.unlink(paper, "f");
    for (auto view : views) EXPECT_TRUE(w.reads(kBob, view, paper, "f", paper)) << "bind mount";
    w.rename(home, "paper", kTop, "paper");
    auto expectPrivate = [&]() {
      for (auto view : views) {
        EXPECT_TRUE(w.reads(kAlice, view, paper, "f", paper));
        EXPECT_FALSE(w.reads(kBob, view, paper, "f", paper));
        EXPECT_FALSE(w.reads(kBob, view, paper, "", paper));
      }
    };
    expectPrivate();
    w.raise(firstFormatWith(Feature::SAVED_PERMISSIONS));
    w.chmod(home, 0755);
    w.rename(kTop, "paper", home, "paper");
    expectPrivate();
    w.chmod(home, 0700);  // Bob has kept his working directory
    expectPrivate();
  }
}

TEST(OldData, OpeningADirectoryDoesNotOpenWhatWasDeletedWhileItWasClosed) {
  PrivacyWorld w;
  auto d = w.mkdir(kTop, "d").ino, appended = w.file(d, "appended", 1);
  w.file(d, "public", 1);
  auto open = w.moment();
  w.unlink(d, "public");
  w.chmod(d, 0700);
  w.fill(appended, 2);
  w.unlink(d, "appended");
  w.chmod(d, 0755);
  EXPECT_TRUE(w.reads(kBob, open, d, "public"));
  for (int toggles : {0, 600}) {
    for (int i = 0; i < toggles; ++i) w.chmod(d, i % 2 == 0 ? 0750 : 0755);
    EXPECT_FALSE(w.reads(kBob, open, d, "appended"));
    EXPECT_TRUE(w.reads(kAlice, open, d, "appended"));
  }
  auto store = w.q.store();
  EXPECT_EQ(loadPermissions(store, meta::SnapshotKey::FORMER_PERMISSIONS, d)->list.size(), 128U);
  w.uid = kBob;
  EXPECT_EQ(w.trash(), Names{"d/public"});
  EXPECT_EQ(w.log("d/appended"), "");
}

TEST(OldData, AFreedFileKeepsItsLastPermissionsOrBelowFormat8IsItsOwners) {
  for (auto format :
       {firstFormatWith(Feature::SNAPSHOTS), firstFormatWith(Feature::SAVED_PERMISSIONS)}) {
    PrivacyWorld w(format);
    auto hidden = w.mkdir(kTop, "hidden", 0700).ino;
    for (auto name : {"closed", "moved", "edited", "public"}) w.file(kTop, name, 1);
    auto view = w.snapshot();
    w.save("edited", 2);
    w.rename(kTop, "edited", kTop, "renamed");
    for (auto name : {"closed", "renamed"}) w.chmod(w.at(kTop, name), 0600);
    w.rename(kTop, "moved", hidden, "moved");
    w.unlink(hidden, "moved");
    w.rmdir(kTop, "hidden");
    for (auto name : {"closed", "renamed", "public"}) w.unlink(kTop, name);
    w.purgeAll();
    for (auto name : {"closed", "moved", "edited"}) {
      EXPECT_FALSE(w.reads(kBob, view, kTop, name)) << name;
      EXPECT_TRUE(w.reads(kAlice, view, kTop, name)) << name;
    }
    bool saves = format == firstFormatWith(Feature::SAVED_PERMISSIONS);
    EXPECT_EQ(w.reads(kBob, view, kTop, "public"), saves);
    EXPECT_EQ(w.saved(meta::SnapshotKey::LAST_PERMISSIONS) != 0, saves);
  }
}

struct RandomPrivacyWorld : PrivacyWorld {
  explicit RandomPrivacyWorld(uint64_t seed)
      : PrivacyWorld(kNameStoreFormat, seed % 5 == 0 ? 0 : 7),
        random(seed),
        descends(seed % 3 * 35) {}

  std::string name() { return names[random.below(names.size())]; }
  uint64_t directory() {
    auto found = kTop;
    for (uint64_t next = 0; random.chance(descends) && (next = at(found, subdirectory())) != 0;)
      found = next;
    return found;
  }
  std::string subdirectory() { return random.chance(50) ? "x" : "y"; }
  void change() {
    auto here = directory(), there = random.chance(50) ? here : directory();
    auto a = name(), b = name(), x = subdirectory(), y = subdirectory();
    bool closes = random.chance(50);
    std::function<void()> changes[] = {[&] { file(here, a, 1); },
                                       [&] {
                                         file(here, "new", 1);
                                         rename(here, "new", here, a);
                                       },
                                       [&] { directories.insert(mkdir(here, x).ino); },
                                       [&] { link(at(here, a), there, b); },
                                       [&] { rename(here, a, there, b); },
                                       [&] { rename(here, x, there, y); },
                                       [&] { overwrite(at(here, a), 2); },
                                       [&] { chmod(at(here, a), closes ? 0600 : 0644); },
                                       [&] { chmod(at(here, x), closes ? 0700 : 0755); }};
    changes[random.below(std::size(changes))]();
  }
  void removeSomething() {
    auto here = directory();
    auto what = random.below(10);
    if (what < 5) unlink(here, name());
    if (what == 5) {
      auto x = subdirectory();
      for (auto& one : names) unlink(at(here, x), one);
      rmdir(here, x);
    }
    if (what == 6) purge(random.chance(50) ? name() : subdirectory());
    if (what == 7) purge("");
    pass(what == 8 ? 2 * kHour : what == 9 ? 4 * kDay : 1);
  }
  std::map<std::string, bool> bobsAccess() {
    std::map<std::string, bool> all;
    for (size_t view = 0; view < views.size(); ++view) {
      for (auto in : directories) {
        for (auto& one : names) {
          if (!reads(0, views[view], in, one)) continue;
          std::string what = kj::str("view ", view, ": ", in, "/", one.c_str()).cStr();
          EXPECT_TRUE(reads(kAlice, views[view], in, one)) << what;
          all[what + contentsOf(views[view], in, one)] = reads(kBob, views[view], in, one);
        }
      }
    }
    return all;
  }
  std::string contentsOf(meta::OldView view, uint64_t in, const std::string& one) {
    // After thinning, a time shows the next version.
    if (view.snapshot != 0) return "";
    auto found = q.past().lookupAt(InodeId(in), bytesOf(one), view.at, kRootInode);
    return " of " + std::to_string(found->attr.ino.value);
  }

  SimRandom random;
  const uint32_t descends;  // percent
  const Names names{"a", "b", "a~"};
  std::set<uint64_t> directories{kTop};
  std::vector<meta::OldView> views;
};

TEST(OldData, DeletingPurgingAndExpiryNeverWidenAccess) {
  // --gtest_random_seed=N starts at another seed.
  uint64_t first = testing::GTEST_FLAG(random_seed) != 0 ? testing::GTEST_FLAG(random_seed) : 450;
  for (auto seed = first; seed < first + 40; ++seed) {
    SCOPED_TRACE(seed);
    RandomPrivacyWorld w(seed);
    for (int round = 0; round < 6; ++round) {
      for (int i = 0; i < 20; ++i) w.change();
      auto before = w.bobsAccess();
      for (int i = 0; i < 4; ++i) w.removeSomething();
      for (auto& [what, reads] : w.bobsAccess())
        EXPECT_FALSE(reads && !before.emplace(what, true).first->second) << what;
      w.views.push_back(round % 2 == 0 ? w.snapshot() : w.moment());
    }
    EXPECT_EQ(w.problems(), "");
    w.removeSnapshots();
    w.pass(8 * kDay);
    EXPECT_EQ(w.saved(meta::SnapshotKey::LAST_PERMISSIONS), 0U);
    EXPECT_EQ(w.saved(meta::SnapshotKey::PATH_PERMISSIONS), 0U);
  }
}

TEST(OldData, SavedPermissionsKeepTheirBytes) {
  meta::SavedPermissions saved{
      1, 2, {{InodeId(3), schema::Kind::FILE, 0600, 4, 5, 6, {}, true, false, 7, 8}}};
  auto bytes = saved.encode();
  Bytes value(bytes.data(), bytes.size());
  EXPECT_STREQ(kj::encodeHex(value).cStr(),
               "01010000000000000002000000000000000300000000000000018001040000000500000006000000"
               "0000010007000000000000000800000000000000");
  EXPECT_EQ(meta::SavedPermissions::decode(value).encode(), bytes);
}

}  // namespace
}  // namespace dfs
