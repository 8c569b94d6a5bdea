#pragma once
// An update at a store, from its arrival until it is committed. Its bytes lie in the message that
// brought them, which is kept.
//
// Thread: the loop's. Owner: whoever works on the update, by reference counts.

#include "common/cluster/block_update.h"
#include "storaged/block/block_store.h"

#include <kj/array.h>
#include <kj/refcount.h>

namespace dfs {

struct Payload : kj::Refcounted, BlockUpdate {
  explicit Payload(BlockUpdate update) : BlockUpdate(kj::mv(update)) {}
  Payload(schema::Update::Reader r, UpdateFields fields, kj::Own<void> message);  // unchecked

  kj::Array<uint64_t> sums;
  RequestId request;
  uint64_t windowFrom = 0;
  BlockVersion copiedAt;  // of `base`, as the head found it
  kj::Own<void> kept;     // owns `data`

  bool isEmpty() const {  // it only raises the version (Z7)
    return end() == 0 && spans.empty() && hole.bytes == 0 && clearFrom == kBlockBytes && !hasBase();
  }
  Errno verify() const;  // as checkShape(); CORRUPT: the sums do not match
  BlockWrite writeAt(BlockVersion at) const;
};

BlockWrite toWrite(const BlockUpdate& shape);  // without the data, as for BlockStore::reserve

}  // namespace dfs
