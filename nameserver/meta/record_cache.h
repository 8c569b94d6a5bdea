#pragma once
// Records that were read or written while one log entry is applied, and that others are absent. The commands of an entry ask for the
// same few again and again: the cluster's settings and counts, their session, their directory and its ancestors.
//
// Thread: the loop's. Owner: a local of StateMachine::apply(). REQUIRES: all writes to the Kv go through it while it is in use.
// Invariants:
//   1. Every write reaches the Kv at once, so cursors need not know of the cache, and errors are the Kv's.
//   2. Its answers are those that the Kv would give. Bytes that it returns live until the next put() or erase().
//   3. Its size is fixed: each key has one slot, and large values are left out.

#include "common/base/ids.h"
#include "common/base/kv.h"
#include "nameserver/meta/keys.h"
#include "nameserver/meta/records.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace dfs::meta {

InodeId readFirstParent(KvReader& kv, InodeId ino);
// The directory of its first link, in the order of keys; zero if it has no name.

class RecordCache {
 public:
  explicit RecordCache(Kv& kv) : kv_(kv) {}
  KJ_DISALLOW_COPY(RecordCache);

  kj::Maybe<Bytes> get(Table table, Bytes key);
  void put(Table table, Bytes key, const RecordBytes& value);
  bool erase(Table table, Bytes key);
  InodeId firstParent(InodeId ino);  // as readFirstParent()

 private:
  static constexpr unsigned kSlotBits = 8;
  static constexpr size_t kValueBytesMax = 256;

  struct Id {
    uint64_t first = 0, second = 0;
    Table table = Table::META;
    uint8_t numbers = 0;  // of the key; 0: such keys are not cached
    bool operator==(const Id&) const = default;
  };
  struct Slot {
    Id id;
    bool present = false;
    uint64_t lentIn = 0;  // the generation in which `value` was last returned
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
  uint64_t generation_ = 1;  // rises with each write
  std::array<Slot, size_t{1} << kSlotBits> slots_;
  std::array<Parent, 61> parents_;
};

}  // namespace dfs::meta
