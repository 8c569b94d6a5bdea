#include "storaged/block/block_edit.h"

#include "common/base/checksum.h"

#include <cstring>

namespace dfs::block {
namespace {

bool isInBlock(BlockSpan span) {
  return span.offset <= kBlockBytes && span.bytes <= kBlockBytes - span.offset;
}

BlockSpan partInUnit(BlockSpan span, uint32_t unit) {
  auto from = kj::max(span.offset, unit * kUnitBytes);
  auto to = kj::min(span.end(), (unit + 1) * kUnitBytes);
  return {from, to - kj::min(from, to)};
}

}  // namespace

BlockEdit::BlockEdit(const BlockWrite& write, uint32_t oldLength)
    : write_(write),
      spans_(write.spans),
      oldLength_(oldLength),
      length_(kj::min(oldLength, write.clearFrom)),
      lost_(unitRange(write.lostFirst, write.lostEnd)) {
  if (spans_.empty() && write.data.size() > 0)
    spans_.push_back({write.offset, static_cast<uint32_t>(write.data.size())});
  KJ_REQUIRE(isInBlock(write.hole) && isInBlock(write.allocate));
  auto old = unitRange(0, unitsUpTo(oldLength));
  cleared_ = old & (unitRange(unitsUpTo(length_), kUnitsPerBlock) | unitsCoveredBy(write.hole));
  auto zeroed = unitsTouchedBy({length_, oldLength - length_}) | unitsTouchedBy(write.hole);
  UnitSet covered;
  uint32_t end = 0;
  for (auto span : spans_) {
    KJ_REQUIRE(isInBlock(span) && span.bytes > 0 && span.offset >= end);
    touched_ |= unitsTouchedBy(span);
    covered |= unitsCoveredBy(span);
    end = span.end();
  }
  KJ_REQUIRE(touched_.count() <= kUnitsPerWriteMax);
  partial_ = (touched_ | (zeroed & old & ~cleared_ & ~lost_)) & ~covered;
  length_ = kj::max(length_, end);
  if (write.allocate.bytes > 0) length_ = kj::max(length_, write.allocate.end());
}

bool BlockEdit::onlyShrinks() const {
  if (write_.allocate.bytes > 0 || write_.base.value != 0) return false;
  return spans_.empty() || (touched_.count() == 1 && write_.clearFrom == spans_.back().end() &&
                            write_.clearFrom < oldLength_);
}

bool BlockEdit::keepsBytesOf(uint32_t unit) const {
  auto kept = unit * kUnitBytes;
  auto skip = [&](BlockSpan span) {
    if (span.offset <= kept) kept = kj::max(kept, span.end());
  };
  skip(write_.hole);
  for (auto span : spans_) {
    skip(span);
    skip(write_.hole);
  }
  return kept < kj::min(write_.clearFrom, (unit + 1) * kUnitBytes);
}

void BlockEdit::merge(uint32_t unit, kj::Array<kj::byte> old) {
  auto clearFrom = kj::min(write_.clearFrom, kBlockBytes);
  for (auto span : {write_.hole, BlockSpan{clearFrom, kBlockBytes - clearFrom}}) {
    auto part = partInUnit(span, unit);
    memset(old.begin() + part.offset % kUnitBytes, 0, part.bytes);
  }
  const auto* data = write_.data.begin();
  for (auto span : spans_) {
    auto part = partInUnit(span, unit);
    if (part.bytes > 0)
      memcpy(old.begin() + part.offset % kUnitBytes, data + (part.offset - span.offset),
             part.bytes);
    data += span.bytes;
  }
  units_.add(unit, old, checksum(old));
  units_.keep(kj::mv(old));
}

NewUnits BlockEdit::finish() {
  size_t data = 0, sums = 0;
  for (auto span : spans_) {
    auto count = unitsTouched(span.offset, span.bytes);
    KJ_REQUIRE(data + span.bytes <= write_.data.size() && sums + count <= write_.sums.size());
    for (auto unit = unitsUpTo(span.offset); unit < span.end() / kUnitBytes; ++unit) {
      auto from = data + unit * kUnitBytes - span.offset;
      units_.add(unit, write_.data.slice(from, from + kUnitBytes),
                 write_.sums[sums + unit - span.offset / kUnitBytes]);
    }
    data += span.bytes;
    sums += count;
  }
  auto punched = unitsTouchedBy(write_.hole) & ~touched_;
  if (write_.punch) punched |= touched_;
  if (punched.any()) punched &= units_.zeros();
  cleared_ |= punched;
  units_.remove(punched);
  return kj::mv(units_);
}

}  // namespace dfs::block
