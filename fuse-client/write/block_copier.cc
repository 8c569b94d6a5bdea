#include "fuse-client/write/block_copier.h"

#include "common/base/sparse.h"
#include "common/cluster/moment.h"

namespace dfs {
namespace {

uint32_t nextLostByte(kj::ArrayPtr<const kj::byte> lost, uint32_t from, uint32_t end) {
  for (auto unit = from / kUnitBytes; unit / 8 < lost.size(); ++unit) {
    if ((lost[unit / 8] >> unit % 8 & 1) != 0) return kj::min(unit * kUnitBytes, end);
  }
  return end;
}

}  // namespace

Task<Errno> BlockCopier::copy(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                              std::vector<Written>& writes) {
  auto err = co_await leased.wait(copyData(leased, old, to, holes, writes));
  bool preallocates = holes == Holes::ALL || (holes == Holes::LARGE && !old.shared);
  if (err == Errno::OK && preallocates) err = co_await copyPreallocation(leased, old, to, writes);
  co_return err;
}

Task<Errno> BlockCopier::copyData(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                                  std::vector<Written>& writes) {
  auto view = leased.file().lease().view();
  auto& requests = leased.file().storeRequests();
  auto from = old.block.chain();
  auto holeBytesMin = holes == Holes::ALL && !old.holes.empty() ? kUnitBytes : kCopiedHoleBytesMin;
  kj::Array<kj::byte> filled, lost;
  if (holes != Holes::NONE && old.end > holeBytesMin) {
    auto map = co_await requests.track(from, storage_.reader().filled(old.block, old.end, view));
    if (!leased.valid()) co_return Errno::IO;
    if (map.ok()) filled = kj::mv(*map);
  }
  // nextDataExtent() takes the first unit for data.
  bool skipsFirst = holes == Holes::ALL && filled.size() != 0 && !fromBitmap(filled)[0];
  for (uint32_t at = skipsFirst ? kUnitBytes : 0, lostEnd = 0; at < old.end;) {
    auto limit = nextLostByte(lost, at, old.end);
    if (limit == at) {
      lostEnd = at += kUnitBytes;
      continue;
    }
    auto piece = nextDataExtent(filled, at, limit, holeBytesMin);
    auto data = co_await requests.track(
        from, storage_.reader().read(old.block, piece.offset, piece.bytes, view));
    if (!leased.valid()) co_return Errno::IO;
    if (data.err() == Errno::IO && lost.size() == 0) {
      auto map = co_await requests.track(from, storage_.reader().lostUnits(old.block, view));
      if (!leased.valid() || !map.ok() || map->size() == 0) co_return Errno::IO;
      lost = kj::mv(*map);
      continue;
    }
    // After a restore it may be on a store that comes late (H6).
    bool mayReturn =
        leapOf(old.block.sequence(), kSequenceBits) < leapOf(session_.view().version, kVersionBits);
    if (data.err() == Errno::NO_BLOCK && !mayReturn) break;
    if (!data.ok()) co_return data.err();
    if (data->size() == 0) break;
    auto update = BlockUpdate::write(piece.offset, *data);
    update.block = to;
    update.clearFrom = leased.map().blockBytes();
    update.validEnd = lostEnd;
    auto written = co_await leased.wait(
        requests.track(to.chain(), storage_.writer().write(kj::mv(update), leased.policy())));
    if (!written.ok()) co_return written.err();
    writes.push_back(kj::mv(*written));
    if (data->size() != piece.bytes) break;
    at = piece.offset + piece.bytes;
  }
  co_return Errno::OK;
}

Task<Errno> BlockCopier::copyPreallocation(LeasedFile& leased, FileRow old, BlockId to,
                                           std::vector<Written>& writes) {
  // Lost units count as filled, so they stay lost (B5).
  auto& requests = leased.file().storeRequests();
  auto filled = co_await leased.wait(
      requests.track(old.block.chain(),
                     storage_.reader().filled(old.block, old.end, leased.file().lease().view())));
  if (!filled.ok()) co_return Errno::OK;
  auto runs = runsOf(unitsCoveredBy({0, old.end}) & ~old.holes.units() & ~fromBitmap(*filled));
  for (auto run : runs) {
    BlockUpdate update{.block = to,
                       .clearFrom = leased.map().blockBytes(),
                       .allocate = run.span(),
                       .validEnd = old.end};
    auto written = co_await leased.wait(
        requests.track(to.chain(), storage_.writer().write(kj::mv(update), leased.policy())));
    if (written.err() == Errno::NO_SPACE || written.err() == Errno::AGAIN) co_return written.err();
    if (!written.ok()) break;
    writes.push_back(kj::mv(*written));
  }
  co_return Errno::OK;
}

}  // namespace dfs
