#pragma once
// A fixture for scripted tests of file blocks: random contents, truncation, and space on the
// stores.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/history.h"

namespace dfs {

struct BlockHistory : History {
  static constexpr uint32_t kBlock = 256U << 10;
  using File = Vfs::Created;

  explicit BlockHistory(uint32_t nameServers = 1)
      : History({.replicas = 2, .blockBytes = kBlock, .nameservers = nameServers}) {}

  std::string put(const File& file, uint64_t offset, size_t bytes, bool durable = true) {
    // Writes random bytes through client 0, and returns them.
    std::string text(bytes, 0);
    for (auto& c : text) c = static_cast<char>(world.random.next());
    auto data = kj::heapArray(reinterpret_cast<const kj::byte*>(text.data()), bytes);
    WriteHow how;
    how.durable = durable;
    EXPECT_TRUE(get(vfs(0).write(file.opened.handle, offset, kj::mv(data), how, nullptr)).ok());
    return text;
  }
  void resize(const File& file, uint64_t size) {
    SetAttr set{.size = true, .to = {.size = size}};
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, file.opened.handle, {})).ok());
  }
  static std::string textOf(Outcome<kj::Array<kj::byte>> got) {
    return got.ok() ? std::string(got->begin(), got->end()) : nameOf(got.err()).cStr();
  }
  std::string contents(InodeId ino, uint64_t from = 0) {
    // Reads the file through client 1.
    auto handle = get(vfs(1).open(ino, O_RDONLY, {}))->handle;
    auto text = textOf(get(vfs(1).read(handle, from, 2 * kBlock)));
    get(vfs(1).release(handle));
    return text;
  }
  uint64_t snapshot(const char* name, InodeId directory = kRootInode) {
    return get(vfs(1).snapshots().create(directory, name, {}))->id;
  }
  void removeSnapshot(uint64_t id) { EXPECT_EQ(get(vfs(1).snapshots().remove(id, {})), Errno::OK); }
  InodeId inSnapshot(const char* snapshot, const char* name, InodeId directory = kRootInode) {
    auto top = get(vfs(1).past().directoryAt(directory, snapshot));
    return get(vfs(1).lookup(top->ino, name))->ino;
  }
  uint64_t unitsOnDisk() {
    // Returns the number of data units on the fuller of the two stores.
    return std::max(machineOf("store1").disk.usedBytes("/segments/"),
                    machineOf("store2").disk.usedBytes("/segments/")) /
           kUnitBytes;
  }
  bool shrinksTo(uint64_t units, uint64_t ms = 15'000) {
    for (; ms >= 500 && unitsOnDisk() > units; ms -= 500) pass(500);
    return unitsOnDisk() == units;
  }
};

}  // namespace dfs
