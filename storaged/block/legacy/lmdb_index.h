#pragma once
// The index as formats up to 4 keep it, in LMDB, and its move into the tree (B11).
//
// During the conversion LMDB does not change. All writes go to the tree. A key that the tree lacks
// is looked up in LMDB, unless it is at or below the conversion's position, or in kErasedTable.
//
// The tables of free slots and range digests are always in the tree. In format 4 the tree is never
// committed, so they exist only in memory.
//
// Thread: the loop's. Owner: IndexKv, until the commit that follows endConversion(). The tree
// outlives this object.

#include "storaged/block/format.h"

#include <tuple>

namespace dfs::block {

class LmdbIndex {
 public:
  struct Key {
    KvTable table;
    std::string bytes;
    bool operator==(const Key&) const = default;
    bool operator<(const Key& other) const {
      return std::tie(table, bytes) < std::tie(other.table, other.bytes);
    }
  };

  static bool isBeingConvertedInto(Kv& tree);
  LmdbIndex(kj::Own<Kv> lmdb, Kv& tree);  // Throws with a message for the administrator.
  KJ_DISALLOW_COPY(LmdbIndex);

  IndexStage stage() const { return stage_; }

  Kv& writable(KvTable table);
  // As in Kv, over both LMDB and the tree.
  kj::Maybe<Bytes> get(KvTable table, Bytes key);
  kj::Own<KvCursor> from(KvTable table, Bytes key);
  bool erase(KvTable table, Bytes key);
  std::optional<std::pair<std::string, std::string>> erasedRunsFrom(KvTable table, Bytes key) const;
  // Returns the range of kErasedTable in which a lookup of this key begins, if the lookup needs
  // that table.

  void beginConversion();
  std::optional<Key> nextToConvert();
  void convert(const Key& key);
  // Moves the current value of the key that nextToConvert() has returned to the tree.
  void endConversion();

 private:
  class MergedCursor;
  std::optional<std::string> endOfErasedRun(const std::string& key);
  // Both the key and the result are prefixed with their table.
  bool eraseFromLmdb(KvTable table, Bytes key);
  bool mayBeInLmdb(KvTable table, Bytes key);
  void savePosition();

  kj::Own<Kv> lmdb_;
  Kv& tree_;
  IndexStage stage_ = IndexStage::LMDB;
  Key converted_{kRecordTable, {}};  // The conversion's position.
};

}  // namespace dfs::block
