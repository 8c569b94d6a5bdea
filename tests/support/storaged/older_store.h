#pragma once
// A store that was closed in format 3. Tests give it the log and the segment that an older release
// would leave after a power cut.

#include "storaged/block/legacy/legacy_replay.h"
#include "tests/support/storaged/test_store.h"

namespace dfs::store_test {

struct OlderStore : World {
  static constexpr uint32_t kWrite = 1, kBytes = 6;

  OlderStore() : World(1, 512 << 20, Format::LMDB) {
    EXPECT_EQ(apply(kBlock, 1, 0, std::string(64 << 10, 'a')), Errno::OK);
    closeInFormat3();
  }
  void closeInFormat3() {
    // REQUIRES: the store was opened with KEEP_LMDB, and each block lies in one slot of its own.
    using namespace block;
    auto blocks = store->list(BlockId(), UINT32_MAX);
    store->close().wait(sim.scope);
    store = nullptr;
    keepsLmdb = false;
    auto index = process->env.disk.openKv("index").wait(sim.scope);
    for (auto id : blocks) {
      auto key = recordKey(id);
      auto old = decodeRecord(KJ_ASSERT_NONNULL(index->get(kRecordTable, bytesOf(key))));
      KJ_REQUIRE(old.layout.slots.size() == 1 && !old.shared && !old.preallocated);
      old.exact = false;
      auto bytes = encode(old);
      index->put(kRecordTable, bytesOf(key), bytesOf(bytes));
      if (id == kBlock) record = bytes;
    }
    meta = decodeMeta(KJ_ASSERT_NONNULL(index->get(kMetaTable, bytesOf("meta"))));
    auto shortMeta = Encoder().put(meta.log).put(meta.sequence).put(kSingleSlotFormat).finish();
    index->put(kMetaTable, bytesOf("meta"), bytesOf(shortMeta));
    for (const auto* key : {"usage", "rollbacks"}) index->erase(kMetaTable, bytesOf(key));
    ASSERT_EQ(index->commit().wait(sim.scope), Errno::OK);
  }
  void addIntent(uint32_t kind, const std::string& firstUnit) {
    block::Encoder body;
    body.put(meta.sequence + 1).put(meta.sequence).put(meta.sequence).put(kBlock.value);
    body.putBytes(block::bytesOf(record)).put(kind).put(0U).put(kUnitsPerBlock).put(1U);
    body.put(meta.sequence).put(0UL).put(checksum(block::bytesOf(firstUnit)));
    log += block::frame(body.finish() + (kind == kBytes ? firstUnit : ""),
                        block::legacyLogKey(meta.log));
  }
  void cutPowerWith(const std::string& inPlace) {
    put(block::IntentLog::nameOf(meta.log), log);
    put("segments/64k-000000", inPlace);
    powerCut();
  }
  void crashWith(const std::string& inPlace) {
    cutPowerWith(inPlace);
    open();
  }
  void put(kj::StringPtr name, const std::string& text) {
    auto file = process->env.disk.open(name, OpenMode::MUST_EXIST).wait(sim.scope);
    ASSERT_EQ((*file)->writeAndSync(0, block::bytesOf(text)).wait(sim.scope), Errno::OK);
  }
  bool isDoubtful() { return store->find(kBlock).orDefault(StoredBlock()).doubtful; }

  block::Meta meta;
  std::string record, log;
};

}  // namespace dfs::store_test
