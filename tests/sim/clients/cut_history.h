#pragma once
// A fixture in which servers lose power, and with it exactly what they have written since mark().

#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/history.h"

namespace dfs {

struct CutHistory : CrashRecords, History {
  static constexpr uint32_t kBlock = 16 * kUnitBytes;
  CutHistory()
      : History(
            {.stores = 2, .clients = 2, .replicas = 2, .blockBytes = kBlock, .delaysNames = true}) {
    save(0, "first");  // This gives the mount block ids, so that writes are answered early.
  }

  // mark() copies the machines' disks, and the next power cut puts these copies back.
  void mark(const std::vector<std::string>& machines) {
    pass(1500);
    marked.clear();
    for (auto& name : machines)
      marked.emplace_back(&machineOf(name).disk, machineOf(name).disk.copy());
  }
  void markStores() { mark({storeName(0), storeName(1)}); }
  void markNames() {
    mark({"names"});
    // No sync completes before the power cut.
    machineOf("names").disk.setDelayUs(5, 60, 10'000'000, 10'000'000);
  }
  void stopStores() {
    pass(100);
    for (uint32_t i : {0, 1}) powerCutStore(i);
    for (auto& [disk, copy] : marked) disk->putBack(copy);
  }
  void cutStores() {
    stopStores();
    startAll();
  }
  void cutNames(uint64_t afterMs = 100) {
    if (afterMs != 0) pass(afterMs);
    powerCutNames();
    machineOf("names").disk.setDelayUs(5, 60, 100, 3000);
    for (auto& [disk, copy] : marked) disk->putBack(copy);
    startNames();
  }

  kj::Promise<Outcome<uint32_t>> putting(FileHandle handle, uint64_t offset,
                                         const std::string& text, WriteHow how = {}) {
    return vfs(0).write(handle, offset, kj::heapArray<kj::byte>(asBytes(text)), how, nullptr);
  }
  Errno put(const Vfs::Created& file, uint64_t offset, const std::string& text) {
    return get(putting(file.opened.handle, offset, text)).err();
  }
  Errno append(FileHandle handle, const std::string& text) {
    return get(putting(handle, 0, text, {.append = true})).err();
  }
  Errno sync(const Vfs::Created& file) {
    return get(vfs(0).fsync(file.attr.ino, false, file.opened.handle));
  }
  Errno sync(InodeId ino, FileHandle handle = 0) { return get(vfs(0).fsync(ino, false, handle)); }
  Vfs::Created synced(const char* name, const std::string& text) {
    auto file = makeWritten(name, text);
    EXPECT_EQ(sync(file), Errno::OK);
    return file;
  }
  void resize(const Vfs::Created& file, uint64_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    EXPECT_TRUE(get(vfs(0).setattr(file.attr.ino, set, file.opened.handle, {})).ok());
    EXPECT_EQ(sync(file), Errno::OK);
  }
  std::string runs(uint32_t i, const char* name) {
    // Returns the file's contents run-length encoded, such as "3a 2_" for "aaa\0\0".
    auto handle = open(i, name);
    auto got = get(vfs(i).read(handle, 0, kReadBytesMax));
    get(vfs(i).release(handle));
    if (!got.ok()) return nameOf(got.err()).cStr();
    std::string all;
    for (auto *at = got->begin(), *end = at; at != got->end(); at = end) {
      end = std::find_if(at, got->end(), [at](kj::byte byte) { return byte != *at; });
      all += (all.empty() ? "" : " ") + std::to_string(end - at) + char(*at == 0 ? '_' : *at);
    }
    return all;
  }
  void expectWhole(const Vfs::Created& file, const char* name, const std::string& left) {
    EXPECT_EQ(sync(file), Errno::OK);
    for (uint32_t i : {0, 1}) EXPECT_EQ(runs(i, name), left) << i;
    ASSERT_TRUE(waitHealthy(60'000)) << trouble();
    EXPECT_EQ(fsck(), std::vector<std::string>());
  }

  InodeId directory(const char* name, InodeId parent = kRootInode) {
    return get(vfs(0).mkdir(parent, name, 0755, {}))->ino;
  }
  void cutNamesAndEndSession() {
    // Client 0 reconnects too late to resend its changes. Client 1 may be used afterwards.
    pass(100);
    isolate(clientName(0));
    cutNames(0);
    EXPECT_TRUE(get(vfs(1).getattr(kRootInode)).ok());
    unisolate(clientName(0));
  }
  void renameUnsynced() {
    // Moves a file from the directory `from` to `to`, without the name server syncing the rename.
    from = directory("from"), to = directory("to"), other = directory("other");
    moved = get(vfs(0).mknod(from, "f", schema::Kind::FILE, 0644, 0, {}))->ino;
    directory("fetches inode numbers", other);
    EXPECT_EQ(sync(kRootInode), Errno::OK);
    markNames();
    EXPECT_EQ(get(vfs(0).rename(from, "f", to, "f", 0, {})), Errno::OK);
  }
  void loseRename() {
    renameUnsynced();
    cutNamesAndEndSession();
  }
  void loseWritesToAnotherMount(const Vfs::Created& file, const char* name) {
    // REQUIRES: client 0 has unsynced writes to the file.
    isolate(clientName(0));
    auto handle = open(1, name);
    EXPECT_EQ(write(1, handle, "o"), Errno::OK);
    EXPECT_EQ(get(vfs(1).fsync(file.attr.ino, false)), Errno::OK);
    unisolate(clientName(0));
    pass(20'000);
  }

  std::vector<std::pair<SimDisk*, SimDisk::Copy>> marked;
  InodeId from, to, other, moved;
};

}  // namespace dfs
