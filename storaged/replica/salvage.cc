#include "storaged/replica/salvage.h"

#include "common/base/checksum.h"

#include <algorithm>

namespace dfs {

Task<Outcome<BlockPiece>> salvage(BlockStore& store, BlockId block, uint32_t offset,
                                  uint32_t bytes) {
  if (offset % kUnitBytes != 0) co_return Errno::INVAL;
  auto before = store.find(block).orDefault(StoredBlock());
  auto changed = [&]() { return store.find(block).orDefault(StoredBlock()).at != before.at; };
  auto whole = co_await store.read(block, offset, bytes);
  if (changed()) co_return Errno::AGAIN;
  if (whole.err() != Errno::CORRUPT) co_return kj::mv(whole);

  bytes = std::min(bytes, before.length - std::min(before.length, offset));
  BlockPiece piece{kj::heapArray<kj::byte>(bytes), kj::heapArray<uint64_t>(unitsTouched(0, bytes))};
  for (uint32_t at = 0; at < bytes; at += kUnitBytes) {
    auto size = std::min(kUnitBytes, bytes - at);
    auto unit = co_await store.read(block, offset + at, size);
    if (changed()) co_return Errno::AGAIN;
    if (unit.ok() && unit->data.size() == size) {
      memcpy(&piece.data[at], unit->data.begin(), size);
      piece.sums[at / kUnitBytes] = unit->sums[0];
    } else if (unit.err() == Errno::CORRUPT) {
      memset(&piece.data[at], 0, size);
      piece.sums[at / kUnitBytes] = kLostSum;
    } else {
      co_return Errno::IO;
    }
  }
  co_return kj::mv(piece);
}

UnitSet lostIn(uint32_t offset, kj::ArrayPtr<const uint64_t> sums) {
  UnitSet lost;
  for (size_t i = 0; i < sums.size(); ++i) {
    if (sums[i] == kLostSum) lost.set(offset / kUnitBytes + i);
  }
  return lost;
}

bool sumsMatchOrLost(uint32_t offset, Bytes data, kj::ArrayPtr<const uint64_t> sums) {
  if (data.size() == 0) return sums.size() == 0;
  auto actual = unitSums(offset, data);
  return std::equal(sums.begin(), sums.end(), actual.begin(), actual.end(),
                    [](uint64_t told, uint64_t is) { return told == is || told == kLostSum; });
}

}  // namespace dfs
