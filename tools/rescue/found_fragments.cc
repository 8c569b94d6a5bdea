#include "tools/rescue/found_fragments.h"

#include "storaged/coding/block_coder.h"

#include <algorithm>
#include <bit>

namespace dfs {
namespace {

std::optional<FragmentLabel> labelAt(BlockStore& store, BlockId key) {
  std::optional<FragmentLabel> label;
  (void)kj::runCatchingExceptions([&]() {
    KJ_IF_MAYBE(stored, store.find(key)) label = FragmentLabel::decode(stored->label);
  });
  return label;
}

BlockId keyAfter(BlockStore& store, BlockId key) {
  // 0: none. A damaged page of the index throws, and is passed in growing steps.
  constexpr uint64_t kGrowthDivisor = 16;
  for (uint64_t skipped = 0; skipped < UINT64_MAX - key.value;
       skipped += 1 + skipped / kGrowthDivisor) {
    std::vector<BlockId> next;
    auto list = [&]() { next = store.list(BlockId(key.value + skipped), 1); };
    if (kj::runCatchingExceptions(list) == nullptr) return next.empty() ? BlockId() : next[0];
  }
  return {};
}

class ChunkRow {
  // The chunks at one offset of all fragments. Each is read once, and only if it is needed.
 public:
  ChunkRow(const FragmentSet& set, uint32_t offset, kj::WaitScope& scope)
      : set_(set), offset_(offset), scope_(scope) {}

  FragmentData verified(uint8_t position) {  // of a data fragment; empty: it is lost
    auto own = stored(position);
    if (own.size() != 0 && matchesChunks(set_.manifest, position, offset_, own))
      return kj::heapArray(own);
    // Parity has no checksums of chunks, so only the result shows whether a choice was good.
    auto code = set_.manifest.code;
    for (uint32_t choice = 0; choice < (1U << code.width()); ++choice) {
      if (std::popcount(choice) != code.data) continue;
      FragmentPieces pieces;
      for (uint8_t other = 0; other < code.width(); ++other) {
        if ((choice >> other & 1U) != 0 && stored(other).size() != 0) pieces[other] = stored(other);
      }
      if (pieces.size() < code.data) continue;
      auto decoded = decodePiece(code, pieces, position);
      if (matchesChunks(set_.manifest, position, offset_, decoded)) return decoded;
    }
    return nullptr;
  }

  UnitSet salvage(uint8_t position, kj::ArrayPtr<kj::byte> chunk) {
    // Unit by unit, where several fragments are damaged in this row. Returns the good units of `chunk`.
    auto code = set_.manifest.code;
    UnitSet good;
    for (uint32_t at = 0; at < chunk.size(); at += kUnitBytes) {
      std::map<uint8_t, FragmentData> units;
      FragmentPieces pieces;
      for (uint8_t other = 0; other < code.width(); ++other) {
        units[other] = read(other, {offset_ + at, kUnitBytes});
        if (units[other].size() != 0) pieces[other] = units[other];
      }
      if (!pieces.contains(position) && pieces.size() < code.data) continue;
      if (!pieces.contains(position)) units[position] = decodePiece(code, pieces, position);
      std::ranges::copy(units[position], &chunk[at]);
      good.set(at / kUnitBytes);
    }
    bool isWhole = good.count() * kUnitBytes == chunk.size();
    return isWhole && !matchesChunks(set_.manifest, position, offset_, chunk) ? UnitSet() : good;
  }

 private:
  Bytes stored(uint8_t position) {
    if (!chunks_.contains(position))
      chunks_[position] = read(position, {offset_, set_.manifest.chunkBytes()});
    return chunks_[position];
  }

  FragmentData read(uint8_t position, BlockSpan span) {
    auto unreadable = [](kj::Exception&&) -> Outcome<BlockPiece> { return Errno::CORRUPT; };
    for (auto& one : set_.fragments) {
      if (one.position != position) continue;
      auto piece =
          one.store->read(one.key, span.offset, span.bytes).catch_(unreadable).wait(scope_);
      if (piece.ok() && piece->data.size() == span.bytes) return kj::mv(piece->data);
    }
    return nullptr;
  }

  const FragmentSet& set_;
  const uint32_t offset_;
  kj::WaitScope& scope_;
  std::map<uint8_t, FragmentData> chunks_;  // empty: unreadable
};

}  // namespace

DecodedBlock decodeFragments(const FragmentSet& set, kj::WaitScope& scope) {
  auto& manifest = set.manifest;
  DecodedBlock block{std::vector<kj::byte>(manifest.length), ~manifest.filled};
  for (uint32_t offset = 0; offset < manifest.fragmentBytes(); offset += manifest.chunkBytes()) {
    ChunkRow row(set, offset, scope);
    for (uint32_t at = offset; at < manifest.length; at += manifest.fragmentBytes()) {
      auto position = at / manifest.fragmentBytes();
      auto bytes = std::min(manifest.chunkBytes(), manifest.length - at);
      auto good = unitsTouchedBy({at, bytes});
      auto chunk = row.verified(position);
      if (chunk.size() == 0) {
        chunk = kj::heapArray<kj::byte>(manifest.chunkBytes());
        good &= row.salvage(position, chunk) << at / kUnitBytes;
      }
      for (auto run : runsOf(good)) {
        auto from = run.span().offset, end = std::min(run.span().end(), manifest.length);
        std::copy_n(&chunk[from - at], end - from, block.bytes.begin() + from);
      }
      block.good |= good;
    }
  }
  return block;
}

void FoundFragments::add(const Uuid& uuid, BlockStore& store) {
  for (auto key = keyAfter(store, kLastBlock); key != BlockId(); key = keyAfter(store, key)) {
    auto label = labelAt(store, key);
    if (!label) continue;
    ranges_.emplace(label->manifest.block.chain(), KeyRange{uuid, &store, key.chain()});
    key = BlockId(key.chain(), kLastBlock.sequence());
  }
}

std::map<uint64_t, FragmentSet> FoundFragments::setsOf(BlockId block) const {
  std::map<uint64_t, FragmentSet> sets;
  for (auto [at, end] = ranges_.equal_range(block.chain()); at != end; ++at) {
    auto& [holder, store, number] = at->second;
    BlockId key(number, block.sequence());
    auto label = labelAt(*store, key);
    if (!label || label->manifest.block != block) continue;
    auto& set = sets[label->manifest.id()];
    set.fragments.push_back({holder, store, key, label->position, label->sealedIn != 0});
    set.manifest = kj::mv(label->manifest);
  }
  return sets;
}

kj::Maybe<BlockId> FoundFragments::after(BlockId block) const {
  BlockId least;
  for (auto at = ranges_.lower_bound(block.chain()); at != ranges_.end(); ++at) {
    auto& [chain, range] = *at;
    if (least != BlockId() && chain > least.chain()) break;
    auto above = chain == block.chain() ? BlockId(range.number, block.sequence())
                                        : BlockId(BlockId(range.number, 0).value - 1);
    auto key = keyAfter(*range.store, above);
    BlockId next(chain, key.sequence());
    if (key.chain() == range.number && (least == BlockId() || next < least)) least = next;
  }
  if (least == BlockId()) return nullptr;
  return least;
}

}  // namespace dfs
