#pragma once
// Caches the records that were read or written while one log entry is applied, and also the absence
// of records. The commands of an entry ask for the same few again and again: the cluster's settings
// and counts, their session, and their directory and its ancestors.
//
// Thread: the loop's. Owner: a local variable of StateMachine::apply().
// REQUIRES: all writes to the Kv go through the cache while it is in use.
// Invariants:
//   1. Every write reaches the Kv at once, so cursors need not know of the cache, and errors are
//      the Kv's.
//   2. The cache returns what the Kv would return. Returned bytes are valid until the next put() or
//      erase().
//   3. The cache has a fixed size, because each key maps to one slot and large values are left out.

#include "common/base/ids.h"
#include "common/base/kv.h"
#include "nameserver/meta/keys.h"
#include "nameserver/meta/records.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace dfs::meta {

InodeId readFirstParent(KvReader& kv, InodeId ino);
// Returns the directory of the inode's first link in key order, or zero if the inode has no name.

class RecordCache {
 public:
  explicit RecordCache(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(RecordCache);

  kj::Maybe<Bytes> get(Table table, Bytes key);
  void put(Table table, Bytes key, const RecordBytes& value);
  bool erase(Table table, Bytes key);
  InodeId firstParent(InodeId ino);  // Returns the same as readFirstParent().

 private:
  static constexpr unsigned kSlotBits = 8;
  static constexpr size_t kValueBytesMax = 256;

  struct Id {
    uint64_t first = 0, second = 0;
    Table table = Table::META;
    uint8_t numbers = 0;  // How many numbers the key has. Zero stands for a key that is not cached.
    bool operator==(const Id&) const = default;
  };
  struct Slot {
    Id id;
    bool present = false;
    uint64_t lentIn = 0;  // The generation in which `value` was last returned.
    RecordBytes value;
  };
  struct Parent {
    InodeId of, directory;
  };

  static Id idOf(Table table, Bytes key);
  Slot& slotOf(const Id& id);
  Parent& parentSlotOf(InodeId ino) { return parents_[ino.value % parents_.size()]; }
  void keep(const Id& id, const kj::Maybe<Bytes>& value);
  Id beginWrite(Table table, Bytes key);

  Kv& kv_;
  uint64_t generation_ = 1;  // Rises with each write.
  std::array<Slot, size_t{1} << kSlotBits> slots_;
  std::array<Parent, 61> parents_;
};

}  // namespace dfs::meta
