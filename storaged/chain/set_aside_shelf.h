#pragma once
// Versions of blocks that this store has set aside (C17). They leave only by drop().
//
// PERSISTED: `set-aside/BLOCK-EPOCH-VERSION`, in hexadecimal, sparse: a checksum of the rest (8 bytes),
// a bitmap of the lost units, and the block's bytes. A file gets its name once it is synced.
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
  UnitSet lost = {};  // zeros in `data`
};

class SetAsideShelf {
 public:
  explicit SetAsideShelf(Disk& disk) : disk_(disk) {}
  KJ_DISALLOW_COPY(SetAsideShelf);

  Task<void> load();  // throws if the directory cannot be listed
  const std::set<SetAsideKey>& all() const { return keys_; }

  Task<Errno> put(SetAsideKey key, SetAsideBytes contents);
  // Durable after sync(). If other contents have that key, these get a higher version. NO_SPACE, IO.
  Task<Errno> drop(SetAsideKey key);  // likewise; OK if there is none
  Task<Errno> sync();
  Task<Outcome<SetAsideBytes>> get(SetAsideKey key);  // NO_BLOCK, CORRUPT

 private:
  Task<Errno> writePartial(Bytes bytes);

  Disk& disk_;
  FifoLock turn_;
  std::set<SetAsideKey> keys_;
};

}  // namespace dfs
