#pragma once
// A store that was closed in format 3, and gets the log and the segment that an older release leaves at a power cut.

#include "storaged/block/legacy/legacy_replay.h"
#include "tests/support/storaged/test_store.h"

namespace dfs::store_test {

struct OlderStore : World {
  static constexpr uint32_t kWrite = 1, kBytes = 6;

  OlderStore() : World(1, 512 << 20, Format::LMDB) {
    EXPECT_EQ(apply(kBlock, 1, 0, std::string(64 << 10, 'a')), Errno::OK);
    stop();
  }
  void stop() {
    store->close().wait(sim.scope);
    store = nullptr;
    auto index = process->env.disk.openKv("index").wait(sim.scope);
    meta =
        block::decodeMeta(KJ_ASSERT_NONNULL(index->get(block::kMetaTable, block::bytesOf("meta"))));
    record = block::stringOf(KJ_ASSERT_NONNULL(
        index->get(block::kRecordTable, block::bytesOf(block::recordKey(kBlock)))));
  }
  void addIntent(uint32_t kind, const std::string& firstUnit) {
    block::Encoder body;
    body.put(meta.sequence + 1).put(meta.sequence).put(meta.sequence).put(kBlock.value);
    body.putBytes(block::bytesOf(record)).put(kind).put(0U).put(kUnitsPerBlock).put(1U);
    body.put(meta.sequence).put(0UL).put(checksum(block::bytesOf(firstUnit)));
    log += block::frame(body.finish() + (kind == kBytes ? firstUnit : ""),
                        block::legacyLogKey(meta.log));
  }
  void crashWith(const std::string& inPlace) {
    put(block::IntentLog::nameOf(meta.log), log);
    put("segments/64k-000000", inPlace);
    powerCut();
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
