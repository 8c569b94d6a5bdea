#include "storaged/service/block_checksums.h"

#include "common/base/checksum.h"
#include "storaged/block/format.h"

#include <algorithm>

namespace dfs {
namespace {

using Range = schema::StorageDaemon::Range::Reader;

struct Checksums {
  std::vector<uint64_t> sums;
  std::vector<kj::byte> units = {};  // as in the reply

  void add(uint64_t sum, uint32_t bytes) {
    sums.push_back(sum);
    units.push_back(static_cast<kj::byte>(bytes / kUnitBytes));
  }
};

bool areValid(capnp::List<schema::StorageDaemon::Range>::Reader ranges) {
  if (ranges.size() > kChecksumRangesMax) return false;
  uint64_t total = 0;
  for (auto range : ranges) {
    uint64_t bytes = range.getBytes();
    total += bytes;
    if (bytes == 0 || range.getOffset() % kUnitBytes != 0 ||
        range.getOffset() + bytes > kBlockBytes || !BlockId(range.getBlock()).chain())
      return false;
  }
  return total <= kBlockBytes;
}

Task<Outcome<Checksums>> ofReplica(BlockStore& store, BlockId block, BlockSpan span,
                                   uint32_t length) {
  auto sums =
      co_await store.sums(block, span.offset / kUnitBytes, unitsTouched(span.offset, span.bytes));
  std::ranges::replace(sums, uint64_t{0}, block::zeroUnitSum());
  if (auto tail = span.end() % kUnitBytes; tail != 0 && span.end() < length) {
    auto piece = co_await store.read(block, span.end() - tail, tail);
    if (!piece.ok()) co_return Errno::AGAIN;
    sums.back() = paddedChecksum(piece->data, kUnitBytes);
  }
  co_return Checksums{kj::mv(sums)};
}

Task<Outcome<Checksums>> ofColdBlock(StripeReader& reader, Manifest manifest, BlockSpan span) {
  Checksums all;
  auto chunk = manifest.chunkBytes();
  for (auto at = span.offset; at < span.end();) {
    auto chunkEnd = std::min((at / chunk + 1) * chunk, manifest.length);
    BlockSpan part{at, std::min(chunkEnd, span.end()) - at};
    at = part.end();
    if (part.offset % chunk == 0 && at == chunkEnd) {
      all.add(manifest.chunkSums.at(part.offset / chunk), chunk);
      continue;
    }
    auto piece = co_await reader.read(manifest, part);
    if (!piece.ok()) co_return Errno::AGAIN;
    for (auto sum : paddedUnitSums(piece->data)) all.add(sum, kUnitBytes);
  }
  co_return kj::mv(all);
}

Task<Outcome<Checksums>> checksumsOf(AccessParts* parts, RequestContext sender, Range range) {
  BlockId block(range.getBlock());
  BlockSpan span{range.getOffset(), range.getBytes()};
  sender.epoch = range.getEpoch();
  if (auto err = parts->keeper.admits(sender, block.chain()); err != Errno::OK) co_return err;
  if (parts->locks.updated(block)) co_return Errno::AGAIN;
  auto lock = co_await parts->locks.forRead(block);
  co_await parts->store.prefetch(block);
  auto stored = parts->store.find(block).orDefault(StoredBlock());
  if (stored.length < span.end()) co_return Errno::NO_BLOCK;
  if (stored.doubtful || parts->store.unsynced(block) ||
      awaitsManifest(parts->keeper, parts->store, block))
    co_return Errno::AGAIN;
  Outcome<Checksums> found = Errno::AGAIN;
  if (auto manifest = manifestOf(parts->store, block)) {
    lock = nullptr;  // no update waits for a stripe
    found = co_await ofColdBlock(parts->cold.reader, kj::mv(*manifest), span);
  } else {
    found = co_await ofReplica(parts->store, block, span, stored.length);
  }
  if (auto err = parts->keeper.admits(sender, block.chain()); err != Errno::OK)
    co_return err;  // C4
  co_return kj::mv(found);
}

}  // namespace

Task<void> answerChecksums(AccessParts* parts, ChecksumsCall context) {
  auto sender = fromWire(context.getParams().getAt());
  auto ranges = context.getParams().getRanges();
  auto refusal = co_await parts->keeper.caughtUp(sender);
  if (refusal != Errno::OK || !areValid(ranges)) {
    ++parts->counts.refused;
    co_return;
  }
  auto lookups = kj::heapArrayBuilder<kj::Promise<Outcome<Checksums>>>(ranges.size());
  for (auto range : ranges) lookups.add(checksumsOf(parts, sender, range));
  auto found = co_await kj::joinPromises(lookups.finish());
  auto results = context.getResults().initResults(ranges.size());
  for (uint32_t i = 0; i < results.size(); ++i) {
    results[i].setErr(found[i].err());
    if (!found[i].ok()) continue;
    const auto& [sums, units] = *found[i];
    results[i].setSums(kj::arrayPtr(sums.data(), sums.size()));
    if (!units.empty()) results[i].setUnits(kj::arrayPtr(units.data(), units.size()));
  }
}

}  // namespace dfs
