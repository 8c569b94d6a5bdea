#include "storaged/cold/stripe_reader.h"

#include "common/base/checksum.h"
#include "common/base/shared_bytes.h"
#include "storaged/coding/block_coder.h"

namespace dfs {
namespace {

constexpr uint64_t kLateFragmentMs = 1'000;  // half of a client's patience

BlockSpan commonPart(BlockSpan a, BlockSpan b) {
  auto from = std::max(a.offset, b.offset);
  return {from, std::max(from, std::min(a.end(), b.end())) - from};
}

BlockSpan chunksAround(const Manifest& manifest, BlockSpan span) {
  auto chunk = manifest.chunkBytes();
  auto from = span.offset / chunk * chunk;
  return {from, (span.end() + chunk - 1) / chunk * chunk - from};
}

BlockPiece withSums(uint32_t offset, kj::Array<kj::byte> data) {
  auto sums = unitSums(offset, data);
  return {kj::mv(data), kj::mv(sums)};
}

}  // namespace

struct StripeReader::Source {
  Manifest manifest;
  uint64_t id;
  uint64_t epoch;
  std::vector<StripeMember> members = {};  // in the order in which they are asked
};

struct StripeReader::Gathered {
  std::map<uint8_t, BlockPiece> pieces;  // by position
  bool lacksAnswer = false, metDamage = false;

  void add(uint8_t position, Outcome<BlockPiece> piece) {
    if (piece.ok()) {
      pieces[position] = kj::mv(*piece);
    } else if (piece.err() != Errno::NO_BLOCK) {
      (piece.err() == Errno::CORRUPT ? metDamage : lacksAnswer) = true;
    }
  }
};

StripeReader::Source StripeReader::sourceOf(Manifest manifest) {
  auto chain = manifest.block.chain();
  Source source{manifest, manifest.id(), keeper_.epochOf(chain)};
  const auto* stripe = keeper_.stripe({chain, manifest.code});
  if (stripe == nullptr) return source;
  source.members = stripe->members;
  std::ranges::stable_sort(source.members, {}, [&](const StripeMember& member) {
    // Data needs no decoding. Among copies the local one is best, and the others share the load.
    uint64_t rank = member.position;
    if (manifest.code.data == 1)
      rank = member.node == keeper_.self() ? 0 : 1 + (source.id / 2 + rank) % manifest.code.width();
    return std::pair(!stripe->isTarget(member), rank);
  });
  return source;
}

Task<Outcome<BlockPiece>> StripeReader::read(Manifest manifest, BlockSpan span) {
  span = commonPart(span, {0, manifest.length});
  if (span.bytes == 0) co_return BlockPiece();
  auto size = manifest.fragmentBytes();
  auto source = sourceOf(kj::mv(manifest));
  kj::Vector<kj::Promise<Outcome<BlockPiece>>> reads;
  for (auto position = span.offset / size; position * size < span.end(); ++position) {
    auto part = commonPart(span, {position * size, size});
    reads.add(readFragment(source, position, {part.offset % size, part.bytes}));
  }
  auto parts = co_await kj::joinPromises(reads.releaseAsArray());
  if (parts.size() == 1) co_return kj::mv(parts[0]);
  BlockPiece whole{sharedBytes(span.bytes),
                   kj::heapArray<uint64_t>(unitsTouched(span.offset, span.bytes))};
  auto* data = whole.data.begin();
  auto* sums = whole.sums.begin();
  for (auto& part : parts) {
    if (!part.ok()) co_return part.err();
    data = std::copy(part->data.begin(), part->data.end(), data);
    sums = std::copy(part->sums.begin(), part->sums.end(), sums);
  }
  co_return kj::mv(whole);
}

Task<Outcome<BlockPiece>> StripeReader::readFragment(Source& source, uint8_t position,
                                                     BlockSpan span) {
  const auto& manifest = source.manifest;
  auto holders = source.members;
  std::erase_if(holders, [&](const StripeMember& member) {
    return (manifest.code.data > 1 && member.position != position) || client_.wasLate(member.node);
  });
  // A late answer may still beat the decoding.
  std::optional<BlockPiece> piece;
  auto direct = kj::Promise<Gathered>(gather(source, holders, span, 1))
                    .then([&](Gathered found) {
                      if (!found.pieces.empty()) piece = kj::mv(found.pieces.begin()->second);
                    })
                    .fork();
  auto patience = direct.addBranch();
  if (!holders.empty() && manifest.code.data > 1)
    patience = patience.exclusiveJoin(client_.untilQuiet(holders[0].node, kLateFragmentMs));
  co_await kj::mv(patience);
  if (piece) co_return kj::mv(*piece);

  BlockBytes bytes{position * manifest.fragmentBytes() + span.offset, sharedBytes(span.bytes)};
  auto answered = direct.addBranch().then([&]() -> kj::Promise<Errno> {
    if (piece) return Errno::OK;
    return kj::NEVER_DONE;
  });
  auto err = co_await answered.exclusiveJoin(assemble(source, chunksAround(manifest, span), bytes));
  if (piece) co_return kj::mv(*piece);
  if (err != Errno::OK) co_return err;
  if (bytes.lost.any()) co_return Errno::CORRUPT;
  co_return withSums(bytes.offset, kj::mv(bytes.data));
}

Task<Outcome<BlockBytes>> StripeReader::readUpTo(Manifest manifest, uint32_t length) {
  auto chunks = chunksAround(manifest, {0, std::min(length, manifest.fragmentBytes())});
  auto source = sourceOf(kj::mv(manifest));
  BlockBytes bytes{0, sharedBytes(length)};
  auto err = co_await assemble(source, chunks, bytes);
  if (err != Errno::OK) co_return err;
  co_return kj::mv(bytes);
}

Task<Errno> StripeReader::assemble(Source& source, BlockSpan chunks, BlockBytes& into) {
  // Fills in what these chunks of all data fragments have of it.
  auto k = source.manifest.code.data;
  auto chunk = source.manifest.chunkBytes();
  auto err = Errno::OK;
  if (chunks.bytes <= kReadBytesMax) {
    auto found = co_await gather(source, source.members, chunks, k);
    // The damage to different fragments may be in different chunks, or units of one.
    if (found.pieces.size() >= k || !found.metDamage || chunks.bytes == kUnitBytes) {
      for (uint8_t position = 0; position < k && err == Errno::OK; ++position)
        err = fillIn(source, found, position, chunks, into);
      co_return err;
    }
  }
  auto step = chunks.bytes > chunk ? chunk : kUnitBytes;
  auto half = chunks.bytes / step / 2 * step;
  kj::Vector<kj::Promise<Errno>> halves;
  halves.add(assemble(source, {chunks.offset, half}, into));
  halves.add(assemble(source, {chunks.offset + half, chunks.bytes - half}, into));
  co_return co_await firstFailure(kj::mv(halves));
}

Errno StripeReader::fillIn(const Source& source, const Gathered& found, uint8_t position,
                           BlockSpan chunks, BlockBytes& into) {
  const auto& manifest = source.manifest;
  auto start = position * manifest.fragmentBytes() + chunks.offset;
  auto part =
      commonPart({start, chunks.bytes}, {into.offset, static_cast<uint32_t>(into.data.size())});
  if (part.bytes == 0) return Errno::OK;
  auto* target = &into.data[part.offset - into.offset];
  FragmentPieces pieces;
  for (const auto& [number, piece] : found.pieces) pieces[number] = piece.data;
  FragmentData decoded;
  if (!pieces.contains(position) && pieces.size() >= manifest.code.data) {
    decoded = decodePiece(manifest.code, pieces, position);
    decodedBytes_ += decoded.size();
    pieces[position] = decoded;
  }
  if (!pieces.contains(position)) {
    auto missing = unitsTouchedBy(part) & manifest.filled;
    if (missing.any() && (found.lacksAnswer || mayBeElsewhere(source))) return Errno::AGAIN;
    into.lost |= missing;
    memset(target, 0, part.bytes);
    return Errno::OK;
  }
  // A part of a chunk has only the checksums of its stores.
  auto isIntact = [&](auto& one) {
    return unitSums(chunks.offset, one.second.data) == one.second.sums;
  };
  bool isPart = chunks.bytes < manifest.chunkBytes();
  if (isPart ? !std::ranges::all_of(found.pieces, isIntact)
             : !matchesChunks(manifest, position, chunks.offset, pieces[position])) {
    KJ_LOG(ERROR, "the fragments of a block do not match its manifest", manifest.block, position);
    return Errno::IO;
  }
  memcpy(target, &pieces[position][part.offset - start], part.bytes);
  return Errno::OK;
}

bool StripeReader::mayBeElsewhere(const Source& source) {
  auto block = source.manifest.block;
  if (keeper_.epochOf(block.chain()) != source.epoch) return true;
  // Restored metadata learns what a store holds only when that registers.
  return keeper_.predatesRestore(block) &&
         std::ranges::any_of(keeper_.view().nodes, [](auto& node) { return !node.second.online; });
}

Task<StripeReader::Gathered> StripeReader::gather(const Source& source,
                                                  std::vector<StripeMember> members, BlockSpan span,
                                                  size_t wanted) {
  // Asks as few of them as it can, until it has that many positions.
  std::ranges::stable_sort(members, {}, [&](auto& member) { return client_.wasLate(member.node); });
  Gathered found;
  std::set<size_t> awaited, timely;  // by their place among the members
  Signal news;
  kj::Vector<kj::Promise<void>> running;
  for (size_t next = 0; found.pieces.size() < wanted;) {
    for (; next < members.size() && found.pieces.size() + timely.size() < wanted; ++next) {
      auto member = members[next];
      if (found.pieces.contains(member.position)) continue;
      FragmentRef ref{source.manifest.block, source.manifest.code, member.position, source.id};
      auto asked = attempt(client_.read({member.node, source.epoch}, ref, span));
      awaited.insert(next);
      timely.insert(next);
      auto answered = asked.then([&, member, next](auto tried) {
        found.add(member.position, kj::mv(tried.value).orDefault(Errno::AGAIN));
        awaited.erase(next);
        timely.erase(next);
        news.wake();
      });
      kj::Promise<void> quiet = client_.untilQuiet(member.node, kLateFragmentMs);
      auto late = quiet.then([&, next]() -> kj::Promise<void> {
        timely.erase(next);
        news.wake();
        return kj::NEVER_DONE;
      });
      running.add(answered.exclusiveJoin(kj::mv(late)).eagerlyEvaluate(nullptr));
    }
    if (awaited.empty()) break;
    co_await news.next();
  }
  co_return kj::mv(found);
}

}  // namespace dfs
