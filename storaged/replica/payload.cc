#include "storaged/replica/payload.h"

#include "common/base/checksum.h"

namespace dfs {

Payload::Payload(schema::Update::Reader r, UpdateFields fields, kj::Own<void> message)
    : BlockUpdate(fromWire(r, fields)),
      sums(kj::heapArrayFromIterable<uint64_t>(r.getSums())),
      request(fromWire(r.getRequest())),
      windowFrom(r.getWindowFrom()),
      kept(kj::mv(message)) {}

Errno Payload::verify() const {
  auto err = checkShape();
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
  auto write = toWrite(*this);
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

BlockWrite toWrite(const BlockUpdate& shape) {
  return {.block = shape.block,
          .at = {},
          .clearFrom = shape.clearFrom,
          .spans = shape.spans,
          .base = shape.base,
          .hole = shape.hole,
          .allocate = shape.allocate};
}

}  // namespace dfs
