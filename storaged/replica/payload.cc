#include "storaged/replica/payload.h"

#include "common/base/checksum.h"
#include "common/net/outgoing_message.h"

#include <algorithm>

namespace dfs {
namespace {

BlockSpan spanFromWire(schema::Span::Reader r) {
  return r.getBytes() == 0 ? BlockSpan() : BlockSpan{r.getOffset(), r.getBytes()};
}

void spanToWire(BlockSpan span, schema::Span::Builder b) {
  b.setOffset(span.offset);
  b.setBytes(span.bytes);
}

bool fitsBlock(BlockSpan span) {
  return uint64_t{span.offset} + span.bytes <= kBlockBytes;
}

}  // namespace

uint32_t UpdateShape::end() const {
  return std::max(spans.empty() ? 0 : spans.back().end(), allocate.end());
}

bool UpdateShape::isPlain() const {
  return spans.size() == 1 && !hasBase() && hole.bytes == 0 && allocate.bytes == 0;
}

Errno UpdateShape::check() const {
  if (!block.chain()) return Errno::INVAL;
  if (hasBase() && (base == block || base.chain() != block.chain())) return Errno::INVAL;
  uint64_t bytes = 0, units = 0, previousEnd = 0;
  for (auto span : spans) {
    bytes += span.bytes;
    if (span.bytes == 0 || span.offset < previousEnd || bytes > kWriteBytesMax) return Errno::INVAL;
    if (!fitsBlock(span)) return Errno::TOO_LARGE;
    units += unitsTouched(span.offset, span.bytes);
    previousEnd = span.end();
  }
  if (clearFrom > kBlockBytes || !fitsBlock(hole) || !fitsBlock(allocate)) return Errno::TOO_LARGE;
  bool isEmpty = end() == 0 && (hole.bytes == 0 || clearFrom == 0);
  return isEmpty || units > kUnitsPerWriteMax ? Errno::INVAL : Errno::OK;
}

BlockWrite UpdateShape::toWrite() const {
  BlockWrite write;
  write.block = block;
  write.clearFrom = clearFrom;
  write.spans = spans;
  write.base = base;
  write.hole = hole;
  write.allocate = allocate;
  return write;
}

UpdateShape shapeOf(schema::Update::Reader r, size_t dataBytes, UpdateFields fields) {
  UpdateShape shape;
  shape.block = BlockId(r.getBlock());
  shape.clearFrom = r.getClearFrom();
  if (fields == UpdateFields::ALL) {
    for (auto span : r.getSpans()) {
      if (shape.spans.size() > kUnitsPerWriteMax) break;  // enough for check() to refuse it
      shape.spans.push_back(spanFromWire(span));
    }
    if (shape.clearFrom != 0) shape.base = BlockId(r.getBase());
    shape.hole = spanFromWire(r.getHole());
    shape.allocate = spanFromWire(r.getAllocate());
  }
  if (shape.spans.empty() && dataBytes != 0)
    shape.spans.push_back({r.getOffset(), static_cast<uint32_t>(dataBytes)});
  return shape;
}

void toWire(const UpdateShape& shape, schema::Update::Builder b) {
  b.setBlock(shape.block.value);
  b.setClearFrom(shape.clearFrom);
  if (shape.isPlain()) return b.setOffset(shape.spans[0].offset);
  auto spans = b.initSpans(shape.spans.size());
  for (uint32_t i = 0; i < spans.size(); ++i) spanToWire(shape.spans[i], spans[i]);
  b.setBase(shape.base.value);
  spanToWire(shape.hole, b.initHole());
  spanToWire(shape.allocate, b.initAllocate());
}

Errno Payload::verify() const {
  auto err = check();
  if (err != Errno::OK) return err;
  size_t byte = 0, sum = 0;
  for (auto span : spans) {
    size_t byteEnd = byte + span.bytes, sumEnd = sum + unitsTouched(span.offset, span.bytes);
    if (byteEnd > data.size()) return Errno::INVAL;
    if (sumEnd > sums.size() ||
        !sumsMatch(span.offset, data.slice(byte, byteEnd), sums.slice(sum, sumEnd)))
      return Errno::CORRUPT;
    byte = byteEnd;
    sum = sumEnd;
  }
  if (byte != data.size()) return Errno::INVAL;
  return sum == sums.size() ? Errno::OK : Errno::CORRUPT;
}

BlockWrite Payload::writeAt(BlockVersion at) const {
  auto write = toWrite();
  if (isPlain()) {
    write.offset = spans[0].offset;
    write.spans.clear();
  }
  write.at = at;
  write.data = data;
  write.sums = sums;
  write.request = request;
  write.punch = punch;
  return write;
}

kj::Own<Payload> payloadOf(schema::Update::Reader r, UpdateFields fields, kj::Own<Kept> kept) {
  auto data = r.getData();
  auto p = kj::refcounted<Payload>(shapeOf(r, data.size(), fields));
  p->data = data;
  auto sums = r.getSums();
  p->sums = kj::heapArray<uint64_t>(sums.size());
  for (uint32_t i = 0; i < sums.size(); ++i) p->sums[i] = sums[i];
  p->request = fromWire(r.getRequest());
  p->windowFrom = r.getWindowFrom();
  // Older clients name the row's end only in a write that goes beyond it.
  bool extends = p->clearFrom < p->end();
  p->validEnd = extends ? p->clearFrom : kj::min(r.getValidEnd(), kBlockBytes);
  p->sync = r.getSync();
  p->punch = r.getPunch();
  p->kept = kj::mv(kept);
  return p;
}

void toWire(const Payload& p, schema::Update::Builder b) {
  toWire(p.shape(), b);
  shareData(b, p.data);
  auto sums = b.initSums(p.sums.size());
  for (uint32_t i = 0; i < p.sums.size(); ++i) sums.set(i, p.sums[i]);
  toWire(p.request, b.initRequest());
  b.setWindowFrom(p.windowFrom);
  b.setSync(p.sync);
  b.setPunch(p.punch);
}

}  // namespace dfs
