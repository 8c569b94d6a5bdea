#include "storaged/block/legacy/converter.h"

namespace dfs::block {
namespace {

constexpr uint32_t kConvertedAtOnce = 256;
constexpr uint64_t kConvertingMsMax = 100;
constexpr uint64_t kRoomForConversionBytes = 1U << 20;
constexpr uint64_t kRoomRetryMs = 5'000;

}  // namespace

Task<void> Converter::awaitRoom() {
  // It may use half of the reserve, since the old index is larger than the new one and its sums.
  while (goesOn() && !parts_.room.fits(kRoomForConversionBytes, UINT64_MAX))
    co_await parts_.env.clock.sleep(kRoomRetryMs);
}

Task<void> Converter::begin() {
  while (goesOn() && !parts_.index.hasTree()) {
    co_await awaitRoom();
    auto err = co_await parts_.kv.createTree();
    if (parts_.health.check(err, "making the new index") == Errno::OK) {
      co_await checkpointer_.beginConversion();
    } else {
      co_await parts_.env.clock.sleep(kRoomRetryMs);
    }
  }
}

Task<bool> Converter::convertNext() {
  auto key = parts_.kv.lmdb().nextToConvert();
  if (!key) co_return false;
  co_await parts_.kv.prefetch(key->table, key->bytes);
  if (key->table == kRecordTable) {
    auto block = blockOfKey(bytesOf(key->bytes));
    while (locks_.isLocked(block)) co_await locks_.nextUnlock();
    if (goesOn()) parts_.index.convert(block);
  }
  if (goesOn()) parts_.kv.lmdb().convert(*key);
  co_return true;
}

Task<void> Converter::run() {
  if (parts_.kv.stage() == IndexStage::TREE) co_return;
  if (!parts_.index.hasTree()) co_await begin();
  auto& clock = parts_.env.clock;
  bool isWorthTelling = parts_.index.blockCount() > 0;
  if (isWorthTelling && goesOn())
    KJ_LOG(INFO, "converting this store to format 5", parts_.index.blocksToConvert());
  for (bool hasMore = true; hasMore && goesOn();) {
    auto beganMs = clock.bootMs();
    for (uint32_t i = 0;
         hasMore && i < kConvertedAtOnce && clock.bootMs() < beganMs + kConvertingMsMax; ++i)
      hasMore = co_await convertNext();
    if (!hasMore) break;
    co_await clock.sleep(1 + clock.bootMs() - beganMs);
    if (parts_.backlog() >= 1) co_await checkpointer_.awaitNext();
    co_await awaitRoom();
  }
  if (!goesOn()) co_return;
  parts_.kv.lmdb().endConversion();
  co_await checkpointer_.awaitNext();
  if (isWorthTelling) KJ_LOG(INFO, "this store has been converted to format 5");
}

}  // namespace dfs::block
