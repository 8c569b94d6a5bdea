#pragma once
// The tables with their types: what the operations, the queries and the check read and write.
//
// Thread: the loop's. Owner: a local of whoever works on the Kv. It caches which snapshots
// contain an inode, so it must not outlive a command that another Store applies.
// Invariants:
//   1. Values that are returned are copies and outlive the next write.
//   2. Counts are changed by the functions that change what they count, so they cannot drift.
//   3. An inode has XattrSums exactly if it has extended attributes, and no access list that its mode
//      could say.
//   4. A name is a DIRENT and a LINK, a row is a ROW and a BLOCK; both halves are written here.
//   5. Every write keeps directory totals (usage.h) and snapshots (preimages.h) right.

#include "common/base/kv.h"
#include "common/posix/acl.h"
#include "common/posix/xattr.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/keys.h"
#include "nameserver/meta/record_cache.h"
#include "nameserver/meta/records.h"

#include <map>
#include <optional>
#include <string_view>
#include <vector>

namespace dfs::meta {

inline Bytes bytesOf(std::string_view text) {
  return Bytes(reinterpret_cast<const kj::byte*>(text.data()), text.size());
}
inline std::string textOf(Bytes bytes) {
  return std::string(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
}

class Store {
 public:
  explicit Store(Kv& kv) : kv_(kv) {}
  Store(Kv& kv, RecordCache& cache) : kv_(kv), cache_(&cache) {}  // of that Kv; it outlives this

  // --- any table ---
  kj::Maybe<Bytes> get(Table table, Bytes key) {
    return cache_ != nullptr ? cache_->get(table, key) : kv_.get(kvTable(table), key);
  }
  bool has(Table table, Bytes key) { return get(table, key) != nullptr; }
  kj::Own<KvCursor> from(Table table, Bytes key) { return kv_.from(kvTable(table), key); }
  bool hasAny(Table table, Bytes prefix) { return hasPrefix(*from(table, prefix), prefix); }
  template <typename Record> std::optional<Record> find(Table table, Bytes key) {
    KJ_IF_MAYBE(value, get(table, key)) return Record::decode(*value);
    return std::nullopt;
  }
  template <typename Record> Record read(Table table, Bytes key) {  // Record() if it is absent
    return find<Record>(table, key).value_or(Record());
  }
  void put(Table table, Bytes key, const RecordBytes& value);
  bool erase(Table table, Bytes key);
  void eraseIfThere(Table table, Bytes key);  // else it writes nothing
  uint64_t number(Table table, Bytes key);    // as by encodeNumber(); 0 if it is absent
  size_t count(Table table, Bytes prefix, size_t max);
  using SnapshotCache = std::map<std::pair<InodeId, uint64_t>, uint64_t>;
  SnapshotCache& snapshotCache() { return snapshotCache_; }  // of newestContaining()

  std::vector<uint64_t> keysAbove(Table table, uint64_t above, uint32_t max);
  // Of a table with one number as its key: up to max keys greater than `above`, in order.

  // --- the few single records; zeros in an empty store ---
  kj::Maybe<ClusterRecord> cluster();
  bool supports(Feature feature);
  bool isFinalized();
  AppliedRecord applied() { return read<AppliedRecord>(Table::META, key(MetaKey::APPLIED)); }
  CountsRecord counts() { return read<CountsRecord>(Table::META, key(MetaKey::COUNTS)); }
  NextRecord next() { return read<NextRecord>(Table::META, key(MetaKey::NEXT)); }
  HistoryRecord history() { return read<HistoryRecord>(Table::META, key(MetaKey::HISTORY)); }
  PastSums past() { return read<PastSums>(Table::META, key(MetaKey::PAST)); }
  template <typename Record> void putMeta(MetaKey k, const Record& record) {
    put(Table::META, key(k), record.encode());
  }
  template <typename Change> void changeCounts(Change&& change) {
    auto c = counts();
    change(c);
    putMeta(MetaKey::COUNTS, c);
  }
  template <typename Change> void changePast(Change&& change) {
    auto sums = past();
    change(sums);
    putMeta(MetaKey::PAST, sums);
  }
  void moveView();

  // --- inodes ---
  kj::Maybe<Inode> inode(InodeId ino);
  kj::Maybe<Inode> anyInode(InodeId ino);  // also one that only the past has
  void putInode(const Inode& inode);  // one that is there
  void addInode(const Inode& inode);  // one that is not
  void keepInode(Inode inode);        // one that is there goes to the past
  void eraseInode(const Inode& inode);
  void addOrphan(InodeId ino, bool unnamed = false);
  // unnamed: it never had a name, and may still get one.
  void eraseOrphan(InodeId ino);
  void eraseHome(InodeId ino);  // if it has one (subtree.h)
  bool isOrphan(InodeId ino) { return has(Table::ORPHAN, key(ino.value)); }
  bool isUnnamed(InodeId ino);
  kj::Maybe<TrimRecord> trim(InodeId ino);

  // --- names ---
  struct Name {
    uint64_t cookie;
    Dirent entry;
  };
  kj::Maybe<Name> findName(InodeId parent, Bytes name);
  Outcome<uint64_t> freeCookie(InodeId parent, Bytes name);
  // Where a name that is not there would stand. NO_SPACE: 128 names with this hash are there.
  void putName(InodeId parent, uint64_t cookie, const Dirent& entry);
  void eraseName(InodeId parent, uint64_t cookie, InodeId ino);
  InodeId firstParent(InodeId ino) {
    return cache_ != nullptr ? cache_->firstParent(ino) : readFirstParent(kv_, ino);
  }
  bool emptyDirectory(InodeId ino) { return !hasAny(Table::DIRENT, key(ino.value)); }
  bool within(InodeId directory, InodeId ancestor);
  // It is that one, or lies in its tree. REQUIRES: it has not been removed.

  // --- extended attributes ---
  bool hasXattrs(InodeId ino) { return has(Table::XATTR, key(ino.value, kCookieHead)); }
  XattrSums xattrSums(InodeId ino);
  kj::Maybe<std::string> xattr(InodeId ino, std::string_view name);
  Errno putXattr(InodeId ino, std::string_view name, std::string value);
  // In place of the one with that name. NO_SPACE: that would be more than one inode may have; nothing
  // is changed then.
  bool eraseXattr(InodeId ino, std::string_view name);  // false: it is not there
  std::vector<std::string> xattrNames(InodeId ino);     // in order of their keys
  Acl accessAcl(InodeId ino) { return acl(ino, kAccessAclName); }
  Acl defaultAcl(InodeId ino) { return acl(ino, kDefaultAclName); }
  // Empty: it has none.
  Errno putAcl(InodeId ino, std::string_view name, const Acl& acl);
  // An empty one, or an access list that says no more than the mode, is not kept. NO_SPACE, as above.

  // --- rows ---
  kj::Maybe<RowRecord> row(InodeId ino, uint64_t index);
  void putRow(InodeId ino, uint64_t index, const RowRecord& row);
  void eraseRow(InodeId ino, uint64_t index, BlockId block, uint64_t nowMs);
  // The block goes to reclaim, unless another row names it too.
  bool isNamed(BlockId block) { return hasAny(Table::BLOCK, key(block.value)); }
  bool names(BlockId block, InodeId ino, uint64_t index);
  uint32_t usedEnd(BlockId block, InodeId ino, uint64_t index);  // by that row, or in snapshots
  bool severalNames(BlockId block);                              // not counting snapshots
  void share(BlockId block);                                     // before another row names it
  void addReclaim(BlockId block, uint64_t nowMs);
  bool eraseReclaim(BlockId block);

  // --- what was handed out ---
  bool everAllotted(BlockId block);
  bool fromBeforeLeap(BlockId block);
  // Then it may belong to files that only the lost part of the history knew: it is left alone unless a row has named it here.
  kj::Maybe<SessionId> handedOutTo(BlockId block);

 private:
  struct FoundXattr {
    uint64_t cookie;
    XattrRecord record;
  };
  kj::Maybe<FoundXattr> findXattr(InodeId ino, std::string_view name);
  kj::Maybe<uint64_t> freeCookieIn(Table table, InodeId ino, Bytes name);
  void putXattrSums(InodeId ino, const XattrSums& sums);
  Acl acl(InodeId ino, std::string_view name);

  Kv& kv_;
  RecordCache* cache_ = nullptr;
  SnapshotCache snapshotCache_;
};

}  // namespace dfs::meta
