#pragma once
// The size and free space of one store, as it reports them. A value; in bytes.

#include "common/base/limits.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

struct StoreSpace {
  uint64_t total = 0;
  uint64_t free = 0;
  uint64_t reserve = 0;
  uint32_t sharers = 1;  // The sizes above are the disk's sizes divided by this number.
  uint64_t disk = 0;     // Equal for stores that share their free space. Zero means unknown.

  uint64_t usable() const { return free > reserve ? free - reserve : 0; }
  bool full() const { return usable() < kBlockBytes; }  // A full store gets no new blocks.
  bool operator==(const StoreSpace&) const = default;
};
inline StoreSpace fromWire(schema::Space::Reader r) {
  return {r.getTotal(), r.getFree(), r.getReserve(), kj::max(1U, r.getSharers()), r.getDisk()};
}

}  // namespace dfs
