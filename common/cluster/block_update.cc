#include "common/cluster/block_update.h"

#include "common/base/checksum.h"
#include "common/net/outgoing_message.h"

namespace dfs {
namespace {

BlockSpan spanFromWire(schema::Span::Reader r) {
  return r.getBytes() == 0 ? BlockSpan() : BlockSpan{r.getOffset(), r.getBytes()};
}

void spanToWire(BlockSpan span, schema::Span::Builder b) {
  b.setOffset(span.offset);
  b.setBytes(span.bytes);
}

void spansToWire(const std::vector<BlockSpan>& spans, schema::Update::Builder b) {
  auto list = b.initSpans(spans.size());
  for (uint32_t i = 0; i < list.size(); ++i) spanToWire(spans[i], list[i]);
}

bool fitsBlock(BlockSpan span) {
  return uint64_t{span.offset} + span.bytes <= kBlockBytes;
}

}  // namespace

Errno BlockUpdate::checkShape() const {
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

BlockUpdate shapeFromWire(schema::Update::Reader r, size_t dataBytes, UpdateFields fields) {
  BlockUpdate shape{.block = BlockId(r.getBlock()), .clearFrom = r.getClearFrom()};
  if (fields == UpdateFields::ALL) {
    for (auto span : r.getSpans()) {
      if (shape.spans.size() > kUnitsPerWriteMax) break;  // enough for checkShape() to refuse it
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

BlockUpdate fromWire(schema::Update::Reader r, UpdateFields fields) {
  auto data = r.getData();
  auto update = shapeFromWire(r, data.size(), fields);
  update.data = data;
  // A write that goes beyond the row's end names that end in clearFrom.
  bool extends = update.clearFrom < update.end();
  update.validEnd = extends ? update.clearFrom : kj::min(r.getValidEnd(), kBlockBytes);
  update.sync = r.getSync();
  update.punch = r.getPunch();
  update.background = r.getBackground();
  return update;
}

void shapeToWire(const BlockUpdate& update, schema::Update::Builder b) {
  b.setBlock(update.block.value);
  b.setClearFrom(update.clearFrom);
  if (update.isPlain()) return b.setOffset(update.spans[0].offset);
  spansToWire(update.spans, b);
  b.setBase(update.base.value);
  spanToWire(update.hole, b.initHole());
  spanToWire(update.allocate, b.initAllocate());
}

void toWire(const BlockUpdate& update, kj::ArrayPtr<const uint64_t> sums, RequestId request,
            uint64_t windowFrom, UpdateHop hop, schema::Update::Builder b) {
  if (hop == UpdateHop::TO_SUCCESSOR) shapeToWire(update, b);
  shareData(b, update.data);
  b.setSums(sums);
  toWire(request, b.initRequest());
  b.setWindowFrom(windowFrom);
  b.setSync(update.sync);
  b.setPunch(update.punch);
  if (hop == UpdateHop::TO_SUCCESSOR) return;
  // A client leaves out empty spans, and a list of one.
  b.setBlock(update.block.value);
  b.setClearFrom(update.clearFrom);
  b.setValidEnd(update.validEnd);
  b.setBackground(update.background);
  b.setBase(update.base.value);
  if (update.hole.bytes != 0) spanToWire(update.hole, b.initHole());
  if (update.allocate.bytes != 0) spanToWire(update.allocate, b.initAllocate());
  if (update.spans.size() == 1) b.setOffset(update.spans[0].offset);
  if (update.spans.size() > 1) spansToWire(update.spans, b);
}

}  // namespace dfs
