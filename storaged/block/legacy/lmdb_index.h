#pragma once
// The index as formats up to 4 keep it, in LMDB, and its move into the tree (B11).
//
// During the conversion LMDB no longer changes. All writes go to the tree, and a key that the tree lacks is looked up in LMDB unless it is
// at or below the conversion's position, or in kErasedTable.
//
// The tables of free slots and range digests are always the tree's. In format 4 it is never committed, so they are in memory.
//
// Thread: the loop's. Owner: IndexKv, until the commit that follows endConversion(). The tree outlives it.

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
  LmdbIndex(kj::Own<Kv> lmdb, Kv& tree);  // throws with a sentence
  KJ_DISALLOW_COPY(LmdbIndex);

  IndexStage stage() const { return stage_; }

  Kv& writable(KvTable table);
  // As in Kv, over both.
  kj::Maybe<Bytes> get(KvTable table, Bytes key);
  kj::Own<KvCursor> from(KvTable table, Bytes key);
  bool erase(KvTable table, Bytes key);
  std::optional<std::pair<std::string, std::string>> erasedRunsFrom(KvTable table, Bytes key) const;
  // The range of kErasedTable in which a lookup of this key begins, if it needs that table.

  void beginConversion();
  std::optional<Key> nextToConvert();
  void convert(const Key& key);  // that one: its current value moves to the tree
  void endConversion();

 private:
  class MergedCursor;
  std::optional<std::string> endOfErasedRun(const std::string& key);  // both with their table
  bool eraseFromLmdb(KvTable table, Bytes key);
  bool mayBeInLmdb(KvTable table, Bytes key);
  void savePosition();

  kj::Own<Kv> lmdb_;
  Kv& tree_;
  IndexStage stage_ = IndexStage::LMDB;
  Key converted_{kRecordTable, {}};  // the conversion's position
};

}  // namespace dfs::block
