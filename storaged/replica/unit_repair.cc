#include "storaged/replica/unit_repair.h"

#include "common/base/checksum.h"
#include "storaged/replica/whole_block.h"

#include <algorithm>

namespace dfs {

struct UnitRepair::Image {
  explicit Image(BlockId id) : block(id) {}

  BlockId block;
  StoredBlock state;
  kj::Array<kj::byte> data;        // whole units
  std::vector<uint64_t> expected;  // sums; kLostSum: unknown
  UnitSet missing;
  BlockLayout layout;

  void offer(uint32_t unit, Bytes bytes, bool sameVersion) {
    auto into = data.slice(unit * kUnitBytes, (unit + 1) * kUnitBytes);
    memset(into.begin(), 0, kUnitBytes);
    memcpy(into.begin(), bytes.begin(), std::min<size_t>(bytes.size(), kUnitBytes));
    if (sameVersion || checksum(into) == expected[unit]) missing.reset(unit);
  }
};

Task<FetchedPiece> UnitRepair::pieceOf(NodeId node, BlockId block, uint32_t offset,
                                       uint32_t bytes) {
  if (node != keeper_.self())
    co_return co_await client_.fetch(node, block, offset, bytes, Fetch::SALVAGE);
  FetchedPiece piece;
  piece.state = store_.find(block).orDefault(StoredBlock());
  if (isCold(block, piece.state)) co_return kj::mv(piece);  // as another member answers
  auto read = co_await salvage(store_, block, offset, bytes);
  piece.err = read.err();
  if (!read.ok()) co_return kj::mv(piece);
  piece.state = store_.find(block).orDefault(StoredBlock());
  piece.expected = co_await store_.sums(block, offset / kUnitBytes, read->sums.size());
  if (store_.find(block).orDefault(StoredBlock()).at != piece.state.at) piece.err = Errno::AGAIN;
  piece.layout.allocated = store_.allocated(block);
  piece.data = kj::mv(read->data);
  piece.sums = kj::mv(read->sums);
  co_return kj::mv(piece);
}

Task<Errno> UnitRepair::load(Image& image, NodeId from) {
  for (uint32_t offset = 0; offset == 0 || offset < image.state.length; offset += kReadBytesMax) {
    auto piece = co_await pieceOf(from, image.block, offset, kReadBytesMax);
    if (piece.err != Errno::OK) co_return piece.err;
    if (offset == 0) {
      image.state = piece.state;
      if (isCold(image.block, image.state)) break;
      image.layout = kj::mv(piece.layout);
      image.data = kj::heapArray<kj::byte>(unitsTouched(0, piece.state.length) * kUnitBytes);
    }
    auto wanted = std::min(kReadBytesMax, image.state.length - offset);
    if (piece.state.at != image.state.at || piece.data.size() != wanted) co_return Errno::STALE;
    std::copy(piece.data.begin(), piece.data.end(), image.data.begin() + offset);
    piece.expected.resize(piece.sums.size(), kLostSum);
    image.expected.insert(image.expected.end(), piece.expected.begin(), piece.expected.end());
    image.missing |= lostIn(offset, piece.sums);
  }
  co_return Errno::OK;
}

Task<Errno> UnitRepair::completeFrom(Image& image, NodeId node) {
  constexpr uint32_t kUnitsAtOnce = kReadBytesMax / kUnitBytes;
  for (uint32_t first = 0, end = 0; first < kUnitsPerBlock; first = std::max(end, first + 1)) {
    end = first;
    while (end < kUnitsPerBlock && end - first < kUnitsAtOnce && image.missing[end]) ++end;
    if (end == first) continue;
    auto offset = first * kUnitBytes;
    auto bytes = std::min(end * kUnitBytes, image.state.length) - offset;
    auto piece = co_await pieceOf(node, image.block, offset, bytes);
    if (piece.err == Errno::NO_BLOCK || isCold(image.block, piece.state)) break;
    if (piece.err != Errno::OK) co_return Errno::AGAIN;
    bool same =
        piece.state.at == image.state.at && piece.state.committed && piece.data.size() == bytes;
    for (uint32_t i = 0; i < piece.sums.size(); ++i) {
      if (piece.sums[i] != kLostSum)
        image.offer(first + i, piece.data.slice(i * kUnitBytes, piece.data.size()), same);
    }
  }
  co_return Errno::OK;
}

Task<Repaired> UnitRepair::complete(Image& image, NodeId except) {
  std::vector<ChainMember> members;
  if (auto chain = keeper_.view().chain(image.block.chain())) members = chain->members;
  Repaired result;
  bool allOnline = true;
  for (auto& m : members) {
    if (m.node == except) continue;
    auto node = keeper_.view().node(m.node);
    if (node == nullptr || !node->online) {
      allOnline = false;
      continue;
    }
    auto err = co_await completeFrom(image, m.node);
    if (err != Errno::OK) result.err = err;
  }
  if (image.missing.none()) co_return Repaired();
  result.left = image.missing;
  auto givenUp = lostIn(0, kj::arrayPtr(image.expected.data(), image.expected.size()));
  result.lost = (allOnline && result.err == Errno::OK) || (result.left & ~givenUp).none();
  co_return result;
}

Task<Errno> UnitRepair::install(Image& image) {
  auto err = co_await installWhole(store_, image.block, image.state, image.data, image.missing,
                                   image.layout);
  if (err != Errno::OK) co_return err;
  co_return co_await store_.sync();
}

Task<Repaired> UnitRepair::rebuild(BlockId block) {
  auto turn = co_await memory_.alone();
  Image image(block);
  auto err = co_await load(image, keeper_.self());
  if (err != Errno::OK) co_return Repaired{err};
  auto before = image.missing;
  auto result = co_await complete(image, keeper_.self());
  // Also if nothing was missing: the page cache may hold what the disk no longer has.
  if (result.left.none() || (result.lost && result.left != before)) err = co_await install(image);
  co_return err == Errno::OK ? result : Repaired{err, result.left};
}

Task<Repaired> UnitRepair::take(NodeId from, BlockId block, BlockVersion atLeast) {
  auto turn = co_await memory_.alone();
  Image image(block);
  auto err = co_await load(image, from);
  if (err != Errno::OK) co_return Repaired{err};
  if (older(image.state.at, atLeast)) co_return Repaired{Errno::STALE};
  auto result = co_await complete(image, from);
  image.state.committed = true;
  if (result.err == Errno::OK) result.err = co_await install(image);
  co_return result;
}

}  // namespace dfs
