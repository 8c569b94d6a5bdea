#include "storaged/block/block_reader.h"

#include "common/base/aligned_bytes.h"
#include "common/base/checksum.h"

#include <algorithm>

namespace dfs::block {
namespace {

UnitRun boundsOf(const UnitSet& units) {
  auto runs = runsOf(units);
  return {runs.front().first, runs.back().end};
}

BlockPiece cutPiece(UnitBuffer buffer, BlockSpan span, const std::vector<uint64_t>& sums) {
  BlockPiece piece;
  piece.sums = kj::heapArray(sums.data(), sums.size());
  std::replace(piece.sums.begin(), piece.sums.end(), uint64_t{0}, zeroUnitSum());
  uint32_t head = span.offset % kUnitBytes, tail = span.end() % kUnitBytes;
  auto data = buffer.bytes.slice(head, head + span.bytes);
  if (head != 0)
    piece.sums.front() = checksum(data.slice(0, kj::min(span.bytes, kUnitBytes - head)));
  if (tail != 0)
    piece.sums.back() = checksum(data.slice(span.bytes - kj::min(span.bytes, tail), span.bytes));
  piece.data = head == 0 && tail == 0 ? kj::mv(buffer.bytes) : kj::heapArray(data.asConst());
  return piece;
}

}  // namespace

UnitBuffer::UnitBuffer(UnitRun units) : run(units), bytes(alignedBytes(units.span().bytes)) {}
UnitBuffer::UnitBuffer(const UnitSet& units) : UnitBuffer(boundsOf(units)) {}

kj::ArrayPtr<kj::byte> UnitBuffer::at(UnitRun units) {
  return bytes.slice((units.first - run.first) * kUnitBytes, (units.end - run.first) * kUnitBytes);
}

Task<Outcome<BlockContents>> BlockReader::read(BlockId block, uint32_t offset, uint32_t bytes) {
  return readStable(block, {offset, bytes}, {}, From::ANYWHERE);
}

Task<Errno> BlockReader::verify(BlockId block, UnitSet skipped) {
  co_await parts_.index.prefetch(block);
  auto record = parts_.index.peek(block).orDefault(BlockRecord());
  if (isCold(block, record)) co_return Errno::OK;  // it is all in the index
  auto length = record.length;
  BlockSpan span{0, kReadBytesMax};
  do {
    auto piece = co_await readStable(block, span, skipped, From::DISK);
    if (!piece.ok()) co_return piece.err();
    span.offset = span.end();
  } while (span.offset < length);
  co_return Errno::OK;
}

Task<Outcome<BlockContents>> BlockReader::readStable(BlockId block, BlockSpan span, UnitSet skipped,
                                                     From source) {
  // If an update and a whole checkpoint overtake a read, it may meet other bytes. Only what is wrong while nothing changes is corrupt.
  if (span.offset >= kBlockBytes) co_return Errno::INVAL;
  auto sumsFrom = source == From::DISK ? BlockIndex::Sums::STORED : BlockIndex::Sums::CACHED;
  for (kj::Maybe<BlockRecord> tried;;) {
    if (parts_.health.failed()) co_return Errno::IO;
    auto found = co_await parts_.index.fetch(block, unitsTouchedBy(span), sumsFrom);
    if (found.record == nullptr) co_return Errno::NO_BLOCK;
    auto& record = KJ_ASSERT_NONNULL(found.record);
    if (isCold(block, record)) co_return BlockContents(ColdBlock());
    KJ_IF_MAYBE(before, tried) {
      if (before->at == record.at && before->layout == record.layout &&
          before->doubtful == record.doubtful)
        co_return Errno::CORRUPT;
    }
    BlockSpan part{span.offset,
                   kj::min(span.bytes, record.length - kj::min(record.length, span.offset))};
    auto units = unitsTouchedBy(part) & ~skipped;
    if (units.none()) co_return BlockContents();
    auto sums = found.sums.get(units);
    UnitBuffer buffer(units);
    auto bad = co_await readUnits(record.layout, units, sums, buffer, source);
    if (!bad.ok()) co_return bad.err();
    if (bad->none() && skipped.any()) co_return BlockContents();
    if (bad->none()) co_return BlockContents(cutPiece(kj::mv(buffer), part, sums));
    tried = kj::mv(found.record);
  }
}

Task<Outcome<UnitSet>> BlockReader::readUnits(Layout layout, UnitSet units,
                                              std::vector<uint64_t> sums, UnitBuffer& into,
                                              From source) {
  auto numbers = unitsIn(units);
  UnitSet stored;
  for (size_t i = 0; i < numbers.size(); ++i) stored[numbers[i]] = occupiesDisk(sums[i]);
  layout.keepOnly(stored);
  auto cached = parts_.writeBack.find(layout);  // now: they may be written back during the reads
  for (auto& [place, bytes] : cached) stored.reset(place.second);
  if (!cached.empty()) layout.keepOnly(stored);

  UnitSet bad;
  auto slots = layout.fullestFirst();
  for (auto slot : slots) {
    // The first fills the gaps between its units too, and the others are copied over it.
    auto here = layout.unitsOf(slot);
    std::optional<UnitBuffer> aside;
    if (slot != slots.front()) aside.emplace(here);
    auto& target = aside ? *aside : into;
    auto all = boundsOf(here);
    auto err = co_await parts_.segments.read(slot, all.span().offset, target.at(all), source);
    if (err == Errno::IO) {
      auto unreadable = co_await findUnreadable(slot, here, target, source);
      bad |= unreadable;
    } else if (err != Errno::OK) {
      co_return parts_.health.fail(err, "reading");
    }
    if (!aside) continue;
    for (auto run : runsOf(here)) std::ranges::copy(aside->at(run), into.at(run).begin());
  }
  for (auto& [place, bytes] : cached) expandUnit(bytes, into.at(place.second).begin());
  for (size_t i = 0; i < numbers.size(); ++i) {
    auto unit = into.at(numbers[i]);
    if (sums[i] == 0) {
      memset(unit.begin(), 0, unit.size());
    } else if (sums[i] == kLostSum || sums[i] == kUnknownSum || checksum(unit) != sums[i]) {
      bad.set(numbers[i]);
    }
  }
  co_return bad;
}

Task<UnitSet> BlockReader::findUnreadable(uint64_t slot, UnitSet units, UnitBuffer& into,
                                          From source) {
  // An unreadable sector makes a bad replica like any other, unless it lies between this block's units.
  auto runs = runsOf(units);
  if (runs.size() == 1) co_return units;
  UnitSet unreadable;
  for (auto run : runs) {
    auto err = co_await parts_.segments.read(slot, run.span().offset, into.at(run), source);
    if (err != Errno::OK) unreadable |= unitRange(run.first, run.end);
  }
  co_return unreadable;
}

}  // namespace dfs::block
