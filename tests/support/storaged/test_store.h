#pragma once
// A store on a simulated machine, for tests.

#include "common/base/checksum.h"
#include "common/cluster/versions.h"
#include "storaged/block/block_store.h"
#include "tests/sim/world/world.h"

#include <gtest/gtest.h>

#include <kj/debug.h>
#include <kj/vector.h>

#include <cstring>
#include <map>
#include <set>
#include <string>

namespace dfs::store_test {

enum class Format { LMDB, TREE };  // These are the store formats 4 and 5.

inline void writeOlderIdentity(SimWorld& sim, Env& env, StoreIdentity identity) {
  // If the index directory lacks the tree's files, writeIdentity() writes the version of formats 1
  // to 4.
  ASSERT_EQ(sim.wait(env.disk.makeDirectory("index")), Errno::OK);
  sim.wait(writeIdentity(env, identity));
}

struct World {
  // One store on one simulated machine, which a test can open, kill, or subject to a power cut.
  explicit World(uint64_t seed, uint64_t capacity = uint64_t(1) << 29, Format format = Format::TREE)
      : sim(seed), keepsLmdb(format == Format::LMDB) {
    const StoreIdentity identity{{1, 2}, {3, 4}};
    machine().disk.setCapacity(capacity);
    process = machine().process("/store");
    if (keepsLmdb) {
      writeOlderIdentity(sim, process->env, identity);
    } else {
      writeIdentity(process->env, identity).wait(sim.scope);
    }
    process->env.disk.syncDirectory("").wait(sim.scope);
    open();
    EXPECT_EQ(store->condition().format, keepsLmdb ? kIntentLogFormat : kStoreFormat);
  }

  void upgrade() {  // The store restarts as a daemon would, and begins to convert.
    keepsLmdb = false;
    kill();
    open();
  }
  void awaitConversion() {
    while (store->condition().format != kStoreFormat) sim.pass(100);
    sim.pass(100);
  }
  void scrub() {
    for (bool first = true; store->scrubIndex(first).wait(sim.scope);) first = false;
    for (auto block : store->list(BlockId(), UINT32_MAX)) store->tidy(block).wait(sim.scope);
  }

  SimMachine& machine() { return sim.machine("m"); }
  void open() { open(keepsLmdb ? StoreUse::KEEP_LMDB : StoreUse::SERVICE); }
  void open(StoreUse use) {
    if (process.get() == nullptr) process = machine().process("/store");
    store = openBlockStore(process->env, use).wait(sim.scope);
  }
  void kill() {
    store = nullptr;
    process = nullptr;
  }
  void powerCut() {
    kill();
    machine().disk.powerCut();
  }

  kj::Promise<Errno> applyLater(BlockId block, uint64_t version, uint32_t offset,
                                const std::string& text, uint32_t clearFrom = kBlockBytes,
                                uint64_t sequence = 0) {
    BlockWrite write{block, {1, version}, offset};
    write.request = {77, sequence == 0 ? version : sequence};
    write.clearFrom = clearFrom;
    return applyLater(write, text);
  }
  kj::Promise<Errno> applyLater(BlockWrite write, const std::string& text) {
    auto data =
        kj::heapArray<kj::byte>(reinterpret_cast<const kj::byte*>(text.data()), text.size());
    kj::Vector<uint64_t> sums;
    if (write.spans.empty() && !text.empty()) sums.addAll(unitSums(write.offset, data));
    size_t at = 0;
    for (auto span : write.spans) {
      sums.addAll(unitSums(span.offset, data.slice(at, at + span.bytes)));
      at += span.bytes;
    }
    write.data = data;
    write.sums = sums.asPtr();
    auto applied = store->apply(write);
    return applied.attach(kj::mv(data), kj::mv(sums));
  }
  Errno apply(BlockId block, uint64_t version, uint32_t offset, const std::string& text,
              uint32_t clearFrom = kBlockBytes) {
    return applyLater(block, version, offset, text, clearFrom).wait(sim.scope);
  }
  uint64_t unitsOnDisk() { return machine().disk.usedBytes("/segments/") / kUnitBytes; }
  Errno sync() { return store->sync().wait(sim.scope); }

  Outcome<std::string> read(BlockId block, uint32_t offset, uint32_t bytes) {
    auto piece = store->read(block, offset, bytes).wait(sim.scope);
    if (!piece.ok()) return piece.err();
    if (piece->data.size() > 0) {
      EXPECT_TRUE(sumsMatch(offset, piece->data, piece->sums.asPtr()));
    }
    return std::string(reinterpret_cast<char*>(piece->data.begin()), piece->data.size());
  }
  std::string all(BlockId block) {
    std::string text;
    for (uint32_t at = 0; at < kBlockBytes; at += kReadBytesMax) {
      auto part = read(block, at, kReadBytesMax);
      if (!part.ok()) return kj::str("error ", nameOf(part.err())).cStr();
      text += *part;
    }
    return text;
  }

  SimWorld sim;
  bool keepsLmdb;  // While it is set, open() stands in for a release that writes format 4.
  kj::Own<SimProcess> process;
  kj::Own<BlockStore> store;
};

const BlockId kBlock(ChainId(5), 9);

}  // namespace dfs::store_test
