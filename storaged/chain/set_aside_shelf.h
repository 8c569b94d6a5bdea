#pragma once
// Keeps the versions of blocks that this store has set aside after an outage (C17). Only drop()
// removes them.
//
// PERSISTED: sparse files `set-aside/BLOCK-EPOCH-VERSION`, with the numbers in hexadecimal. Each
// has a checksum of the rest (8 bytes), a bitmap of the lost units, and the block's bytes. A file
// gets its name once it is synced.
//
// Thread: the loop's. Owner: Server; it outlives its tasks.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "storaged/block/block_store.h"

#include <set>

namespace dfs {

struct SetAsideKey {
  BlockId block;
  uint64_t epoch = 0;
  uint64_t version = 0;
  auto operator<=>(const SetAsideKey&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct SetAsideBytes {
  kj::Array<kj::byte> data;
  UnitSet lost = {};  // These units are zeros in `data`.
};

class SetAsideShelf {
 public:
  explicit SetAsideShelf(Disk& disk) : disk_(disk) {}
  KJ_DISALLOW_COPY(SetAsideShelf);

  Task<void> load();  // Throws if the directory cannot be listed.
  const std::set<SetAsideKey>& all() const { return keys_; }

  Task<Errno> put(SetAsideKey key, SetAsideBytes contents);
  // The change is durable after sync(). If other contents have that key already, the new contents
  // get a higher version.
  // Errors: NO_SPACE, IO.
  Task<Errno> drop(SetAsideKey key);
  // The change is durable after sync(). Returns OK if there is no such version.
  Task<Errno> sync();
  Task<Outcome<SetAsideBytes>> get(SetAsideKey key);  // Errors: NO_BLOCK, CORRUPT.

 private:
  Task<Errno> writePartial(Bytes bytes);

  Disk& disk_;
  FifoLock turn_;
  std::set<SetAsideKey> keys_;
};

}  // namespace dfs
