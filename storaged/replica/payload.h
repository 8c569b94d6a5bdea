#pragma once
// The bytes of one update, from its arrival until it is committed: they lie in the message that
// brought them, which is kept.
//
// Thread: the loop's. Owner: whoever works on the update, by reference counts.

#include "common/base/ids.h"
#include "common/base/kv.h"
#include "common/base/limits.h"
#include "storaged/block/block_store.h"

#include <rpc-schema/storage.capnp.h>

#include <kj/array.h>
#include <kj/refcount.h>

namespace dfs {

struct Kept {
  virtual ~Kept() noexcept(false) {}
};
template <typename T> struct KeptOf final : Kept {
  explicit KeptOf(T v) : value(kj::mv(v)) {}
  T value;
};
template <typename T> kj::Own<Kept> keep(T value) {
  return kj::heap<KeptOf<T>>(kj::mv(value));
}

enum class UpdateFields { PLAIN, ALL };  // that count in a call; the others are ignored

struct UpdateShape {
  // What an update does to its block, without the bytes. As in schema::Update.
  BlockId block;
  std::vector<BlockSpan> spans;  // of the data, also if there is only one
  uint32_t clearFrom = kBlockBytes;
  BlockId base = {};
  BlockSpan hole = {}, allocate = {};

  uint32_t end() const;  // the block is at least so long afterwards
  bool isPlain() const;  // one span and nothing else, which daemons of any release understand
  bool hasBase() const { return base != BlockId(); }
  bool needsFinalFormat() const { return hasBase() || allocate.bytes != 0; }
  Errno check() const;  // INVAL, TOO_LARGE
  BlockWrite toWrite() const;
};

struct Payload : kj::Refcounted, UpdateShape {
  explicit Payload(UpdateShape shape) : UpdateShape(kj::mv(shape)) {}

  Bytes data;  // in `kept`
  kj::Array<uint64_t> sums;
  RequestId request;
  uint64_t windowFrom = 0;
  uint32_t validEnd = 0;  // only at the head
  BlockVersion copiedAt;  // of `base`, as the head found it
  bool sync = false;
  bool punch = false;
  bool syncedAfter = false;  // as the successor has answered
  kj::Own<Kept> kept;

  const UpdateShape& shape() const { return *this; }
  Errno verify() const;  // as check(); CORRUPT: the sums do not match
  BlockWrite writeAt(BlockVersion at) const;
};

UpdateShape shapeOf(schema::Update::Reader r, size_t dataBytes, UpdateFields fields);
kj::Own<Payload> payloadOf(schema::Update::Reader r, UpdateFields fields, kj::Own<Kept> kept);
// Both are unchecked.
void toWire(const UpdateShape& shape, schema::Update::Builder b);
void toWire(const Payload& p, schema::Update::Builder b);

}  // namespace dfs
