#include "storaged/replica/block_layout.h"

namespace dfs {
namespace {

constexpr uint32_t kSkippedHoleBytesMin = 128U << 10;  // fewer cost less than another call
constexpr size_t kExactPiecesMax = 64;
constexpr size_t kOffersMax = 3 * kUnitsPerBlock;

}  // namespace

kj::Promise<BlockLayout> layoutOf(BlockStore& store, BlockId block) {
  return store.sharing(block).then([&store, block](std::vector<SharedUnits> sharing) {
    return BlockLayout{kj::mv(sharing), store.allocated(block)};
  });
}

BlockLayout layoutFromWire(BlockId block, uint32_t length,
                           capnp::List<schema::SharedUnits>::Reader sharing, Bytes allocated) {
  auto inside = unitRange(0, unitsUpTo(length));
  BlockLayout layout{{}, fromBitmap(allocated) & inside};
  if (sharing.size() > kOffersMax) return layout;
  for (auto one : sharing) {
    BlockId other(one.getOther());
    auto units = fromBitmap(one.getUnits());
    if (other != block && other.chain() == block.chain() && units.any() && (units & ~inside).none())
      layout.sharing.push_back({other, {one.getEpoch(), one.getVersion()}, units, one.getDigest()});
  }
  return layout;
}

void toWire(const std::vector<SharedUnits>& sharing, capnp::List<schema::SharedUnits>::Builder to) {
  for (uint32_t i = 0; i < to.size(); ++i) {
    to[i].setOther(sharing[i].other.value);
    to[i].setEpoch(sharing[i].at.epoch);
    to[i].setVersion(sharing[i].at.version);
    to[i].setUnits(toBitmap(sharing[i].units));
    to[i].setDigest(sharing[i].digest);
  }
}

DataExtent nextPieceToCopy(const UnitSet& filled, const UnitSet& shared, uint32_t from,
                           uint32_t length) {
  auto wanted = filled & ~shared;
  bool isExact = shared.any() && runsOf(wanted).size() <= kExactPiecesMax;
  return nextDataExtent(toBitmap(wanted), from, length,
                        isExact ? kUnitBytes : kSkippedHoleBytesMin);
}

}  // namespace dfs
