#pragma once
// Mounts without a kernel, against the fake cluster, for tests of the client.
//
// Thread: the test's. Owner: the test.

#include "fuse-client/vfs/vfs.h"
#include "tests/support/client/fake_cluster.h"

#include <gtest/gtest.h>

#include <fcntl.h>

namespace dfs::fake {

struct Kernel final : public KernelCaches {
  // Answers drops when told to, and remembers them.
  kj::Promise<void> dropPages(InodeId, uint64_t, uint64_t) override {
    ++drops;
    if (!hold) return kj::READY_NOW;
    return held.next();
  }
  kj::Promise<void> storePages(InodeId, uint64_t offset, kj::Array<kj::byte> data) override {
    size = kj::max(size, offset + data.size());
    stored += std::string(reinterpret_cast<char*>(data.begin()), data.size());
    return kj::READY_NOW;
  }
  kj::Promise<void> dropUnlockedPages(InodeId, uint64_t, uint64_t) override {
    ++drops;
    return kj::READY_NOW;
  }
  kj::Promise<std::optional<uint64_t>> cachedSize(InodeId) override { return std::optional(size); }
  kj::Promise<bool> offerAttributes(InodeId, uint64_t to, kj::Maybe<Attr> others) override {
    if (isInCall) return false;
    size = to;
    KJ_IF_MAYBE(attr, others) offeredMode = attr->mode;
    return holdOffers ? held.next().then([]() { return true; }) : true;
  }
  void withdrawOffers(InodeId) override { ++withdrawals; }
  kj::Promise<kj::Own<InodeHold>> lockInode(InodeId) override {
    auto free = isInCall ? callReturned.next() : kj::READY_NOW;
    return free.then([]() { return kj::heap<InodeHold>(); });
  }
  kj::Promise<void> raiseSize(InodeId, uint64_t to) override {
    size = kj::max(size, to);
    ++raises;
    if (!hold) return kj::READY_NOW;
    return held.next();
  }
  bool storedZeros() const { return stored.find_first_not_of('\0') == std::string::npos; }
  uint64_t drops = 0;
  uint64_t raises = 0;
  uint64_t size = 0;
  std::string stored;
  bool hold = false;
  Signal held;
  bool holdOffers = false;  // once accepted
  uint32_t withdrawals = 0;
  uint32_t offeredMode = 0;
  bool isInCall = false;  // a thread that has the inode lock, and keeps the size unstable
  Signal callReturned;
};

struct Mount {
  Mount(SimWorld& w, const char* name) : world(w), process(w.machine(name).process("/data")) {
    VfsOptions options;
    options.nameservers = {"servers:7000"};
    options.host = name;
    vfs = newVfs(process->env, options);
    vfs->setKernel(kernel);
    w.wait(vfs->attach());
  }

  Vfs::Created create(const char* name, int flags = O_RDWR) {
    auto made = world.wait(vfs->create(kRootInode, name, 0644, flags | O_CREAT, {}));
    EXPECT_EQ(made.err(), Errno::OK);
    return *made;
  }
  FileHandle open(const char* name) {
    auto attr = world.wait(vfs->lookup(kRootInode, name));
    EXPECT_EQ(attr.err(), Errno::OK);
    return world.wait(vfs->open(attr->ino, O_RDWR, {}))->handle;
  }
  kj::Promise<Outcome<uint32_t>> writing(FileHandle h, uint64_t at, std::string text,
                                         bool append = false) {
    auto data = kj::heapArray<kj::byte>(text.size());
    memcpy(data.begin(), text.data(), text.size());
    return vfs->write(h, at, kj::mv(data), {.append = append, .tid = 1}, nullptr);
  }
  Errno write(FileHandle h, uint64_t at, std::string text) {
    return world.wait(writing(h, at, kj::mv(text))).err();
  }
  Outcome<std::string> read(FileHandle h, uint64_t at, uint32_t bytes) {
    auto got = world.wait(vfs->read(h, at, bytes, {.cached = true, .tid = 1}));
    if (!got.ok()) return got.err();
    return std::string(reinterpret_cast<char*>(got->begin()), got->size());
  }

  SimWorld& world;
  kj::Own<SimProcess> process;
  Kernel kernel;
  kj::Own<Vfs> vfs;
};

struct World {
  SimWorld world{1};
  Cluster cluster{world};
  Mount a{world, "a"};
};

struct EarlyWorld : World {
  // A file of one byte, written so that the client knows of the room; then writes are held up.
  EarlyWorld() {
    cluster.roomy = true;
    made = a.create("f");
    EXPECT_EQ(a.write(made.opened.handle, 0, "0"), Errno::OK);
    cluster.holdWrites = true;
  }
  void go() {
    cluster.holdWrites = false;
    cluster.writesGo.wake();
  }
  template <typename T> bool waits(kj::Promise<T>& promise) {
    world.pass(500);
    return !promise.poll(world.scope);
  }
  FileHandle handle() { return made.opened.handle; }
  Vfs::Created made;
};

}  // namespace dfs::fake
