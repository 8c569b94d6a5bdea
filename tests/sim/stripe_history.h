#pragma once
// A fixture for tests of cold data. It has one file of a few blocks, and knows that file's
// contents.

#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/policies.h"
#include "tests/sim/cold_admin.h"
#include "tests/sim/fragment_oracle.h"
#include "tests/sim/history.h"
#include "tests/sim/seeds.h"

namespace dfs {

struct StripeHistory : History {
  static constexpr uint32_t kBlock = 128U << 10;

  static SimShape shapeWith(uint32_t stores) {
    return {.stores = stores, .replicas = 2, .blockBytes = kBlock, .replaceAfterMs = 20'000};
  }
  StripeHistory(SimShape shape, uint32_t blocks, uint64_t seed = 7)
      : History(kj::mv(shape), false, seed) {
    quietLog();
    create();
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {0, 0}, {})).ok());
    auto made = make(0, "f");
    file = made.attr.ino;
    get(vfs(0).release(made.opened.handle));
    for (uint64_t at = 0; at < uint64_t{blocks} * this->shape().blockBytes; at += kBlock)
      KJ_REQUIRE(overwrite(at, kBlock) == Errno::OK);
  }
  StripeHistory(uint32_t stores, ErasureCode code, uint32_t blocks = 1)
      : StripeHistory(shapeWith(stores), blocks) {
    makeCold(code);
  }

  Task<Errno> overwriting(uint64_t offset, size_t bytes) {
    std::string text(bytes, 0);
    for (auto& c : text) c = static_cast<char>(world.random.next());
    auto opened = co_await vfs(0).open(file, O_RDWR, {});
    WriteHow how;
    how.durable = true;
    auto data = kj::heapArray(labelToWire(text));
    auto written = co_await vfs(0).write(opened->handle, offset, kj::mv(data), how, nullptr);
    (void)co_await vfs(0).release(opened->handle);
    attempted = expected;
    attempted.replace(offset, bytes, text);
    if (written.ok()) expected = attempted;
    co_return written.err();
  }
  Errno overwrite(uint64_t offset, size_t bytes) { return get<Errno>(overwriting(offset, bytes)); }

  Task<std::string> reading(uint64_t offset, uint64_t end) {
    // Returns the bytes that client 1 reads, or the name of the error.
    auto opened = co_await vfs(1).open(file, O_RDONLY, {});
    std::string text;
    for (; offset < end && text != "io"; offset += kReadBytesMax) {
      auto got = co_await vfs(1).read(opened->handle, offset,
                                      std::min<uint64_t>(end - offset, kReadBytesMax));
      if (!got.ok()) text.clear();
      text += got.ok() ? labelFromWire(*got) : nameOf(got.err()).cStr();
    }
    (void)co_await vfs(1).release(opened->handle);
    co_return text;
  }
  std::string contents() { return get<std::string>(reading(0, expected.size())); }
  bool isIntact() { return contents() == expected; }

  void setRule(ColdRule rule) {
    auto err =
        get(vfs(1).policies().set(kRootInode, StoragePolicy(), std::nullopt, {}, ColdChange{rule}));
    KJ_REQUIRE(err == Errno::OK, nameOf(err));
  }
  void makeCold(ErasureCode code) {  // Converts the file, and lets no further block become cold.
    setRule({code, 0});
    KJ_REQUIRE(eventually([this]() { return oracle().coldBlocks() == blocksOf(file).size(); }),
               oracle().coldBlocks());
    setRule({code, kColdAfterSecDefault});
    KJ_REQUIRE(settles(), oracle().unsettled());
    KJ_REQUIRE(waitHealthy(60'000), trouble());
  }

  FragmentOracle oracle() { return FragmentOracle(*this); }
  bool eventually(const std::function<bool()>& holds, uint64_t ms = 120'000) {
    for (; ms >= 250 && !(leader() && holds()); ms -= 250) pass(250);
    return leader() && holds();
  }
  bool settles() {
    return eventually([this]() { return oracle().unsettled().empty(); });
  }
  void expectClean() {
    EXPECT_TRUE(waitHealthy(180'000)) << trouble();
    EXPECT_TRUE(isIntact());
    for (auto& problem : fsck()) ADD_FAILURE() << problem;
  }

  // These are about the file's first block.
  BlockId block() { return blocksOf(file).at(0).block; }
  std::vector<uint32_t> chainStores() { return storesWith(block()); }
  std::vector<uint32_t> otherHolders() {
    // Returns the stores outside the chain that hold fragments.
    std::vector<uint32_t> stores;
    auto seen = oracle();
    for (const auto& one : seen.blocks().at(block()).fragments) {
      if (std::ranges::count(chainStores(), one.store) == 0) stores.push_back(one.store);
    }
    return stores;
  }

  SimDisk& diskOf(uint32_t store) { return machineOf(storeName(store)).disk; }
  uint64_t dataBytes() {
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < stores(); ++i) bytes += diskOf(i).usedBytes("/segments/");
    return bytes;
  }
  void destroy(const std::vector<uint32_t>& lost) {
    // Destroys the stores' disks, and removes the stores as an administrator would.
    for (auto i : lost) loseDisk(i);
    pass(5000);
    for (auto i : lost)
      EXPECT_EQ(get<Errno>(commands.order(i, schema::Admin::Order::REMOVE, 0, true)), Errno::OK);
  }
  bool reports(const char* healthCode) {
    return get<std::string>(status()).find(healthCode) != std::string::npos;
  }

  InodeId file;
  std::string expected, attempted;
  // The file's contents. `attempted` includes the last write even if that write has failed.
};

}  // namespace dfs
