// Writes that meet missing or unreadable bytes at the head: these never become zeros (B5).

#include "common/base/checksum.h"
#include "storaged/chain/update.h"

namespace dfs {

Errno Updates::checkExtended(const Payload& payload) {
  if (payload.needsFinalFormat() && !keeper_.isFormatFinal()) return Errno::NOT_SUP;
  bool isPossible = false;
  KJ_IF_MAYBE(stored, store_.find(payload.block)) {
    isPossible = !payload.hasBase() && stored->length >= payload.validEnd;
  } else if (payload.hasBase()) {
    isPossible = bad_.intactVersion(payload.base, payload.clearFrom) != nullptr;
  } else {
    isPossible = payload.validEnd == 0 && payload.end() != 0;
  }
  return isPossible ? Errno::OK : Errno::NOT_SUP;
}

Task<Errno> Updates::takeLonger(BlockId block) {
  auto members = keeper_.view().chain(block.chain())->members;
  for (auto& m : members) {
    if (m.node == keeper_.self() || m.state != MemberState::SERVING) continue;
    auto theirs = co_await forward_.fetch(m.node, block, 0, 1, Fetch::SALVAGE);
    if (theirs.err == Errno::AGAIN) co_return theirs.err;
    auto ours = store_.find(block).orDefault(StoredBlock());
    if (theirs.state.length <= ours.length || older(theirs.state.at, ours.at)) continue;
    auto err = co_await bad_.takeInTurn(m.node, block, ours.at);
    if (err != Errno::OK) co_return err == Errno::NO_SPACE ? err : Errno::CORRUPT;
  }
  co_return Errno::OK;
}

bool Updates::markGap(BlockWrite& write, uint32_t length, uint32_t validEnd) {
  // What is missing behind the write needs no mark: the block stays too short for its row.
  uint32_t gapEnd = kj::min(write.offset, validEnd);
  if (length >= gapEnd) return true;
  write.lostFirst = length / kUnitBytes;
  write.lostEnd = unitsTouched(0, gapEnd);
  // A mark covers a whole unit, so it must cost neither old bytes nor new ones.
  return length % kUnitBytes == 0 && write.lostEnd <= write.offset / kUnitBytes;
}

Task<Errno> Updates::repairAndApply(BlockWrite& write, const Payload& payload) {
  if (!payload.isPlain()) {
    bad_.found(payload.hasBase() ? payload.base : payload.block);
    co_return Errno::NOT_SUP;
  }
  auto validEnd = payload.validEnd;
  auto repaired = co_await bad_.repairInTurn(write.block);
  if (repaired.err != Errno::OK) co_return Errno::CORRUPT;
  // The rest of the row's last unit means nothing, so it need not be readable.
  if (repaired.left.any() && write.offset + write.data.size() == validEnd)
    write.clearFrom = validEnd;
  // The unit in which an earlier truncation ended stays lost.
  auto unit = write.clearFrom / kUnitBytes;
  bool cutInside = write.clearFrom % kUnitBytes != 0 && unit < write.offset / kUnitBytes;
  if (cutInside && repaired.lost && repaired.left[unit]) {
    write.lostFirst = unit;
    write.lostEnd = unit + 1;
  }
  auto err = co_await store_.apply(write);
  co_return err == Errno::CORRUPT&& repaired.left.any() ? Errno::NO_BLOCK : err;
}

}  // namespace dfs
