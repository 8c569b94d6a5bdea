// How often the disks of a cluster are synced for what programs do: each sync is some milliseconds, so none may come back unseen.

#include "tests/sim/history.h"

namespace dfs {
namespace {

struct Costs : History {
  Costs() : History({.stores = 2, .clients = 1, .replicas = 2, .delaysNames = true}) { pass(10'000); }
  struct Syncs {
    uint64_t names, store1, store2;
    bool operator==(const Syncs&) const = default;
  };
  Syncs syncs() {
    auto of = [this](const std::string& name) { return machineOf(name).disk.syncCount(); };
    return {of("names"), of(storeName(0)), of(storeName(1))};
  }
  template <typename Deed> Syncs of(Deed deed) {
    auto before = syncs();
    deed();
    auto after = syncs();
    return {after.names - before.names, after.store1 - before.store1, after.store2 - before.store2};
  }
  void makeMany(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      auto made = make(0, ("f" + std::to_string(i)).c_str());
      ASSERT_EQ(write(0, made.opened.handle, std::string(4096, 'x')), Errno::OK);
      ASSERT_EQ(get(vfs(0).release(made.opened.handle)), Errno::OK);
    }
  }
  Errno sync(InodeId ino) { return get(vfs(0).fsync(ino, false)); }
};

std::ostream& operator<<(std::ostream& out, const Costs::Syncs& s) {
  return out << s.names << " of the name server, " << s.store1 << " and " << s.store2 << " of the stores";
}

using Syncs = Costs::Syncs;

TEST(SyncCosts, AFileThatIsSynced) {
  Costs c;
  auto text = std::string(5000, 'a');
  c.makeWritten("first", text);  // the stores make the files that such ones lie in
  c.pass(40'000);
  auto made = c.makeWritten("f", text);
  EXPECT_EQ(c.of([&] { EXPECT_EQ(c.sync(made.attr.ino), Errno::OK); }), (Syncs{1, 1, 1})) << "a new one";
  EXPECT_EQ(c.of([&] { EXPECT_EQ(c.sync(made.attr.ino), Errno::OK); }), (Syncs{0, 0, 0})) << "synced already";
  auto longer = c.of([&] {
    EXPECT_EQ(c.get(c.vfs(0).write(made.opened.handle, 8192, kj::heapArray<kj::byte>(4096), {}, nullptr)).err(), Errno::OK);
    EXPECT_EQ(c.sync(made.attr.ino), Errno::OK);
  });
  EXPECT_EQ(longer, (Syncs{1, 1, 1})) << "grown by what lies in a unit of its own";
  auto over = c.of([&] {
    EXPECT_EQ(c.write(0, made.opened.handle, "two"), Errno::OK);
    EXPECT_EQ(c.get(c.vfs(0).fsync(made.attr.ino, true)), Errno::OK);
  });
  EXPECT_EQ(over, (Syncs{0, 1, 1}))
      << "written over, as databases do: intent and bytes are synced together (B3)";
}

TEST(SyncCosts, ManyFilesAreSavedTogether) {
  Costs c;
  auto spent = c.of([&] {
    c.makeMany(500);
    c.pass(10'000);
  });
  EXPECT_LE(spent.names, 250u);
  EXPECT_LE(spent.store1, 250u);
  EXPECT_LE(spent.store2, 250u);
}

}  // namespace
}  // namespace dfs
