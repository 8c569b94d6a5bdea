// A check of the store against itself, in bounded pieces.
//
// Each phase walks one table and asks for each record whether what it names is there and names it
// back. Sums over the records of one inode (its names, its subdirectories, the bytes of its rows)
// and the totals are carried in the cursor, together with the applied index: if commands were
// applied between two pieces a sum that was carried over is not compared, since it may be of two
// states.

#include "common/base/limits.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/history/past.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <array>
#include <iterator>
#include <utility>

namespace dfs {
namespace meta {
namespace {

constexpr uint32_t kRecordsPerStep = 4096;

enum class Phase : uint8_t {
  INODES,
  LINKS,
  DIRENTS,
  ROWS,
  BLOCKS,
  ORPHANS,
  TRIMS,
  XATTRS,
  RECLAIM,
  RANGES,
  OWNED,
  ANSWERS,
  PAST,
  PAST_LINKS,
  EXPIRY,
  SNAPSHOTS,
  POLICIES,
  TOTALS,
  DONE
};
constexpr Table kTableOfPhase[] = {
    Table::INODE, Table::LINK,      Table::DIRENT,  Table::ROW,         Table::BLOCK, Table::ORPHAN,
    Table::TRIM,  Table::XATTR,     Table::RECLAIM, Table::BLOCK_RANGE, Table::OWNED, Table::ANSWER,
    Table::PAST,  Table::PAST_LINK, Table::EXPIRY,  Table::SNAPSHOT,    Table::META};
static_assert(std::size(kTableOfPhase) == static_cast<size_t>(Phase::TOTALS));

struct State {
  Phase phase = Phase::INODES;
  uint64_t applied = 0;
  bool moved = false;  // commands were applied since the check began
  uint64_t inodes = 0, orphans = 0, reclaims = 0;
  uint64_t pastRecords = 0, pastBytes = 0, snapshotBytes = 0;
  uint64_t group = 0;  // the inode that `sum` is of; 0: none
  uint64_t sum = 0;
  Totals below;        // the same for the totals of a directory
  bool mixed = false;  // commands were applied within this group
  std::string after;   // the last key that was looked at

  std::array<uint64_t*, 13> numbers() {  // in the order of a cursor
    return {&applied,
            &inodes,
            &orphans,
            &reclaims,
            &group,
            &sum,
            &pastRecords,
            &pastBytes,
            &snapshotBytes,
            &below.usage.bytes,
            &below.usage.inodes,
            &below.hardLinks,
            &below.extraBytes};
  }
  std::string encode();
  static State decode(Bytes cursor);
};

std::string State::encode() {
  std::string s;
  s.push_back(static_cast<char>(phase));
  s.push_back(static_cast<char>((moved ? 1 : 0) | (mixed ? 2 : 0)));
  for (auto* number : numbers()) s += textOf(key(*number));
  return s + after;
}

State State::decode(Bytes cursor) {
  constexpr size_t fixed = 2 + 13 * 8;
  KJ_REQUIRE(cursor.size() >= fixed && cursor[0] <= static_cast<uint8_t>(Phase::DONE),
             "not a cursor of a check");
  State s;
  s.phase = static_cast<Phase>(cursor[0]);
  s.moved = (cursor[1] & 1) != 0;
  s.mixed = (cursor[1] & 2) != 0;
  size_t i = 0;
  for (auto* number : s.numbers()) *number = keyNumber(cursor.slice(2, fixed), i++);
  s.after = textOf(cursor.slice(fixed, cursor.size()));
  return s;
}

uint64_t packed(const XattrSums& sums) {
  // Into the one number that a cursor carries; within their limits each has room.
  static_assert(kXattrListBytesMax < 1u << 20 && kXattrBytesMax < 1u << 24);
  return uint64_t(sums.count) << 44 | uint64_t(sums.listBytes) << 24 | sums.bytes;
}

class Checker {
 public:
  Checker(Kv& kv, State state) : store_(kv), s_(kj::mv(state)) {
    auto applied = store_.applied().index;
    if (applied == s_.applied) return;
    s_.moved = s_.mixed = true;
    s_.applied = applied;
  }

  CheckStep run();

 private:
  template <typename... Parts> void problem(Parts&&... parts) {
    step_.problems.push_back({kj::str(parts...).cStr(), schema::Admin::Severity::ERROR});
  }
  void begin(uint64_t group) {
    if (s_.group == group) return;
    finish();
    s_.group = group;
    s_.sum = 0;
    s_.below = {};
    s_.mixed = false;
  }
  void finish();
  void compareUsage(InodeId directory, const Totals& found);
  void record(Bytes k, Bytes value);
  void inodeRecord(Bytes k, Bytes value);
  void linkRecord(Bytes k);
  void direntRecord(Bytes k, Bytes value);
  void rowRecord(Bytes k, Bytes value);
  void blockRecord(Bytes k);
  void trimRecord(Bytes k, Bytes value);
  void xattrRecord(Bytes k, Bytes value);
  void reclaimRecord(Bytes k);
  void rangeRecord(Bytes k, Bytes value);
  void ownedRecord(Bytes k);
  void pastRecord(const PastItem& item);
  void totals();

  Store store_;
  State s_;
  CheckStep step_;
};

void Checker::finish() {
  // The sum over the records of one inode is complete.
  if (s_.group == 0 || s_.mixed) return;
  KJ_IF_MAYBE(inode, store_.anyInode(InodeId(s_.group))) {
    if (s_.phase == Phase::LINKS) {
      auto names = inode->directory() ? 1 : inode->nlink;
      if (s_.sum != names) {
        problem("inode ", s_.group, " has ", s_.sum, " names and should have ", names);
      }
    } else if (s_.phase == Phase::DIRENTS && inode->directory()) {
      compareUsage(inode->ino, s_.below);
      if (inode->nlink != 2 + s_.sum) {
        problem("directory ", s_.group, " has ", s_.sum, " subdirectories and a link count of ",
                inode->nlink);
      }
    } else if (s_.phase == Phase::ROWS && s_.sum != inode->allocated) {
      problem("file ", s_.group, " says ", inode->allocated, " bytes, its block list says ",
              s_.sum);
    } else if (s_.phase == Phase::XATTRS && s_.sum != packed(store_.xattrSums(inode->ino))) {
      problem("the extended attributes of inode ", s_.group, " do not match their counters");
    }
  }
}

void Checker::compareUsage(InodeId directory, const Totals& found) {
  auto stored = totalsOf(store_, directory);
  if (std::exchange(stored.extraBytes, found.extraBytes) != found.extraBytes)
    problem("the metadata size of directory ", directory, " differs from that of its entries");
  if (stored == found) return;
  problem("the totals of directory ", directory, " say ", stored.usage.bytes, " bytes, ",
          stored.usage.inodes, " inodes and ", stored.hardLinks, " hard links; its entries have ",
          found.usage.bytes, ", ", found.usage.inodes, " and ", found.hardLinks);
}

void Checker::inodeRecord(Bytes k, Bytes value) {
  InodeId ino(keyNumber(k, 0));
  auto inode = Inode::decode(ino, value);
  if (inode.kept) {
    s_.pastBytes += inode.allocated;
    if (inode.nlink != 0 || !holderOf(store_, ino))
      problem("inode ", ino, " is retained, but no history entry refers to it");
  } else {
    s_.inodes += 1;
    step_.inodes += 1;
  }
  if (store_.isOrphan(ino) != (inode.nlink == 0 && !inode.kept)) {
    problem("inode ", ino, " has ", inode.nlink, " links and ",
            inode.nlink == 0 ? "is no" : "is an", " orphan");
  }
  if (inode.nlink != 0 && store_.has(Table::ORPHAN_HOME, key(ino.value))) {
    problem("inode ", ino, " has links and is recorded as removed");
  }
  if (inode.trimming != store_.has(Table::TRIM, key(ino.value))) {
    problem("inode ", ino, ": its truncation records disagree");
  }
  auto links = store_.from(Table::LINK, key(ino.value, 0, 0));
  bool named = links->valid() && keyNumber(links->key(), 0) == ino.value;
  if (named != (inode.nlink != 0 && ino != kRootInode)) {
    problem("inode ", ino, " has ", inode.nlink, " links and ", named ? "a" : "no", " name");
  }
  if (inode.kind == Kind::FILE) {
    bool any = store_.hasAny(Table::ROW, key(ino.value));
    if (!any && inode.allocated != 0) problem("file ", ino, " has allocated bytes but no blocks");
  }
  if (!inode.directory()) return;
  if (store_.emptyDirectory(ino)) compareUsage(ino, {});
  if (inode.nlink != 0 && inode.nlink != 2 && store_.emptyDirectory(ino)) {
    problem("directory ", ino, " is empty and has a link count of ", inode.nlink);
  }
  if (inode.nlink == 0) {
    if (!store_.emptyDirectory(ino)) problem("directory ", ino, " was removed and is not empty");
    return;
  }
  if (ino == kRootInode) {
    if (inode.parent != kRootInode) problem("the root has a parent");
    return;
  }
  if (named && keyNumber(links->key(), 1) != inode.parent.value) {
    problem("directory ", ino, " is in ", keyNumber(links->key(), 1), " and takes ", inode.parent,
            " for its parent");
  }
}

void Checker::linkRecord(Bytes k) {
  InodeId ino(keyNumber(k, 0));
  auto parent = keyNumber(k, 1);
  auto cookie = keyNumber(k, 2);
  begin(ino.value);
  s_.sum += 1;
  if (!store_.has(Table::INODE, key(ino.value)))
    problem("a name of inode ", ino, ", which is gone");
  KJ_IF_MAYBE(value, store_.get(Table::DIRENT, key(parent, cookie))) {
    if (Dirent::decode(*value).ino != ino) {
      problem("entry ", parent, "/", cookie, " is not of inode ", ino);
    }
  } else {
    problem("inode ", ino, " has a name in ", parent, " that is not there");
  }
}

void Checker::direntRecord(Bytes k, Bytes value) {
  auto parent = keyNumber(k, 0);
  auto cookie = keyNumber(k, 1);
  auto entry = Dirent::decode(value);
  begin(parent);
  if (entry.kind == Kind::DIRECTORY) s_.sum += 1;
  if (cookie / kTiebreaks != nameHash(bytesOf(entry.name))) {
    problem("entry ", parent, "/", cookie, " is stored under the wrong hash");
  }
  if (checkName(bytesOf(entry.name)) != Errno::OK ||
      lastName(bytesOf(entry.name)) != LastName::NORMAL) {
    problem("entry ", parent, "/", cookie, " has an invalid name");
  }
  if (!store_.has(Table::LINK, key(entry.ino.value, parent, cookie))) {
    problem("entry ", parent, "/", cookie, " is not known to its inode ", entry.ino);
  }
  KJ_IF_MAYBE(inode, store_.inode(entry.ino)) {
    if (inode->kind != entry.kind) problem("entry ", parent, "/", cookie, " has a wrong kind");
    s_.below = s_.below + shareOfName(store_, entry.ino, InodeId(parent), cookie);
  } else {
    problem("entry ", parent, "/", cookie, " names inode ", entry.ino, ", which is gone");
  }
  KJ_IF_MAYBE(directory, store_.inode(InodeId(parent))) {
    if (!directory->directory()) problem("inode ", parent, " has entries and is no directory");
  } else {
    problem("an entry of directory ", parent, ", which is gone");
  }
}

void Checker::rowRecord(Bytes k, Bytes value) {
  InodeId ino(keyNumber(k, 0));
  auto index = keyNumber(k, 1);
  auto row = RowRecord::decode(value);
  begin(ino.value);
  s_.sum += row.allocated();
  if (row.holes != row.holes.below(row.end))
    problem("block ", row.block, " of file ", ino, " has holes beyond its end");
  step_.rows += 1;
  if (!store_.names(row.block, ino, index)) {
    problem("block ", row.block, " of file ", ino, " is not recorded as referenced");
  } else if (!row.shared && store_.severalNames(row.block)) {
    problem("block ", row.block, " of file ", ino, " is shared but not marked as shared");
  }
  auto trim = store_.trim(ino);
  KJ_IF_MAYBE(t, trim) {
    if (t->dead(index, row)) {
      if (index < t->next) problem("file ", ino, " still has a truncated block");
      return;
    }
  }
  KJ_IF_MAYBE(file, store_.anyInode(ino)) {
    if (file->kind != Kind::FILE) {
      problem("inode ", ino, " has blocks but is not a file");
    } else if (row.end == 0 || row.end > file->blockBytes ||
               index * file->blockBytes + row.end > file->size) {
      problem("file ", ino, " has a block beyond its size: ", index);
    }
  } else {
    problem("a block of file ", ino, ", which is gone");
  }
}

void Checker::blockRecord(Bytes k) {
  BlockId block(keyNumber(k, 0));
  RecordId id{InodeId(keyNumber(k, 1)), Table::ROW, keyNumber(k, 2)};
  if (auto row = recordIn(store_, isPreimageUse(k) ? keyNumber(k, 3) : kNewest, id)) {
    if (RowRecord::decode(bytesOf(*row)).block != block)
      problem("block ", block, " differs from the one in its file's block list");
  } else {
    problem("block ", block, " is recorded as referenced, but no file refers to it");
  }
  if (store_.has(Table::RECLAIM, key(block.value))) {
    problem("block ", block, " is both referenced and being deleted");
  }
  if (!store_.everAllotted(block)) problem("block ", block, " was never allocated");
}

void Checker::trimRecord(Bytes k, Bytes value) {
  InodeId ino(keyNumber(k, 0));
  auto trim = TrimRecord::decode(value);
  if (trim.freed == store_.has(Table::INODE, key(ino.value))) {
    problem("inode ", ino, ": its truncation record is invalid");
  }
}

void Checker::xattrRecord(Bytes k, Bytes value) {
  InodeId ino(keyNumber(k, 0));
  auto cookie = keyNumber(k, 1);
  begin(ino.value);
  auto inode = store_.anyInode(ino);
  if (inode == nullptr) {
    bool dying = false;
    KJ_IF_MAYBE(trim, store_.trim(ino)) dying = trim->freed;
    if (!dying) problem("an extended attribute of inode ", ino, ", which is gone");
  }
  if (cookie == kCookieHead) return;
  auto record = XattrRecord::decode(value);
  XattrSums one;
  one.add(record);
  s_.sum += packed(one);
  if (cookie / kTiebreaks != nameHash(bytesOf(record.name))) {
    problem("an extended attribute of inode ", ino, " is stored under the wrong hash");
  }
  auto space = xattrSpace(record.name);
  if (!space.ok() || record.value.size() > kXattrValueBytesMax) {
    problem("inode ", ino, " has an invalid extended attribute");
    return;
  }
  bool access = *space == XattrSpace::ACCESS_ACL;
  if (!access && *space != XattrSpace::DEFAULT_ACL) return;
  auto acl = Acl::parse(bytesOf(record.value));
  KJ_IF_MAYBE(i, inode) {
    bool right = acl.ok() && !acl->empty() && (access || i->directory()) &&
                 (!access || (acl->toMode(i->mode) == i->mode && !acl->minimal()));
    if (!right) problem("inode ", ino, " has an ACL that does not match its mode");
  }
}

void Checker::reclaimRecord(Bytes k) {
  BlockId block(keyNumber(k, 0));
  s_.reclaims += 1;
  if (!store_.everAllotted(block))
    problem("block ", block, " is being deleted but was never allocated");
}

void Checker::rangeRecord(Bytes k, Bytes value) {
  auto last = keyNumber(k, 0);
  auto range = RangeRecord::decode(value);
  auto owned = key(range.session.value, static_cast<uint64_t>(RangeKind::BLOCKS), last);
  if (!store_.has(Table::OWNED, owned)) problem("range ", last, " is not known to its session");
  if (range.first > last || !store_.everAllotted(BlockId(last))) problem("range ", last, " is odd");
}

void Checker::ownedRecord(Bytes k) {
  auto session = key(keyNumber(k, 0));
  bool inodes = keyNumber(k, 1) == static_cast<uint64_t>(RangeKind::INODES);
  auto last = key(keyNumber(k, 2));
  if (!store_.has(inodes ? Table::INODE_RANGE : Table::BLOCK_RANGE, last)) {
    problem("session ", keyNumber(k, 0), " owns a range that is not there");
  }
  bool known = keyNumber(k, 0) == 0 || store_.has(Table::SESSION, session) ||
               store_.has(Table::ENDED, session);
  if (!known) problem("a range of session ", keyNumber(k, 0), ", which is forgotten");
}

void Checker::pastRecord(const PastItem& item) {
  // Records of the other two tables that belong to none show in the totals.
  bool whole = store_.has(Table::PAST_LINK, key(item.ino.value, ~item.until)) &&
               store_.has(Table::EXPIRY, key(item.queue.value, item.until, item.ino.value));
  if (!whole) problem("a history entry of ", item.of, " lacks a part");
  if (!store_.has(Table::INODE, key(item.ino.value)))
    problem("the history refers to inode ", item.ino, ", which is gone");
}

void Checker::record(Bytes k, Bytes value) {
  switch (s_.phase) {
    case Phase::INODES:
      return inodeRecord(k, value);
    case Phase::LINKS:
      return linkRecord(k);
    case Phase::DIRENTS:
      return direntRecord(k, value);
    case Phase::ROWS:
      return rowRecord(k, value);
    case Phase::BLOCKS:
      return blockRecord(k);
    case Phase::ORPHANS:
      s_.orphans += 1;
      if (!store_.has(Table::INODE, k)) problem("orphan ", keyNumber(k, 0), " is gone");
      return;
    case Phase::TRIMS:
      return trimRecord(k, value);
    case Phase::XATTRS:
      return xattrRecord(k, value);
    case Phase::RECLAIM:
      return reclaimRecord(k);
    case Phase::RANGES:
      return rangeRecord(k, value);
    case Phase::OWNED:
      return ownedRecord(k);
    case Phase::ANSWERS:
      if (!store_.has(Table::SESSION, key(keyNumber(k, 0)))) {
        problem("an answer for session ", keyNumber(k, 0), ", which has ended");
      }
      return;
    case Phase::PAST:
      pastRecord(PastItem::decode(k, value));
      [[fallthrough]];
    case Phase::PAST_LINKS:
    case Phase::EXPIRY:
      s_.pastRecords += 1;
      return;
    case Phase::SNAPSHOTS: {
      auto checked = checkSnapshotRecord(store_, k);
      if (!checked.whole) problem("a record of a snapshot lacks a part");
      s_.snapshotBytes += checked.heldBytes;
      return;
    }
    case Phase::POLICIES: {
      auto checked = checkPolicyRecord(store_, k);
      if (!checked.isValid) problem("the storage policy of inode ", keyNumber(k, 1), " is invalid");
      s_.sum += checked.balance;
      return;
    }
    case Phase::TOTALS:
    case Phase::DONE:
      break;
  }
  KJ_FAIL_ASSERT("a phase without records");
}

void Checker::totals() {
  if (s_.moved) return;
  auto past = store_.past();
  if (3 * past.entries != s_.pastRecords || past.bytes != s_.pastBytes)
    problem("the history does not match its counters");
  if (snapshotSums(store_).heldBytes != s_.snapshotBytes)
    problem("the snapshots do not match their counters");
  if (s_.sum != 0) problem("the storage policies do not match their counters");
  auto c = store_.counts();
  if (c.inodes != s_.inodes) problem(s_.inodes, " inodes are there, ", c.inodes, " counted");
  if (c.orphans != s_.orphans) problem(s_.orphans, " orphans are there, ", c.orphans, " counted");
  if (c.reclaimBlocks != s_.reclaims) {
    problem(s_.reclaims, " blocks wait for reclaim, ", c.reclaimBlocks, " counted");
  }
}

CheckStep Checker::run() {
  uint32_t left = kRecordsPerStep;
  while (s_.phase < Phase::TOTALS) {
    auto start = s_.after + std::string(s_.after.empty() ? 0 : 1, '\0');
    if (start.empty() && s_.phase == Phase::POLICIES) {
      start = textOf(key(MetaKey::POLICY));
      s_.sum = 0;
    }
    if (start.empty()) start.assign(1, '\0');
    auto cursor = store_.from(kTableOfPhase[static_cast<size_t>(s_.phase)], bytesOf(start));
    for (; cursor->valid() && left > 0; cursor->next(), --left) {
      record(cursor->key(), cursor->value());
      s_.after = textOf(cursor->key());
    }
    if (cursor->valid()) {
      step_.next = s_.encode();
      return kj::mv(step_);
    }
    finish();
    s_.group = 0;
    s_.after.clear();
    s_.phase = static_cast<Phase>(static_cast<uint8_t>(s_.phase) + 1);
  }
  totals();
  return kj::mv(step_);
}

}  // namespace
}  // namespace meta

CheckStep check(Kv& kv, Bytes cursor) {
  meta::State state;
  if (cursor.size() == 0) {
    state.applied = meta::Store(kv).applied().index;
  } else {
    state = meta::State::decode(cursor);
  }
  return meta::Checker(kv, kj::mv(state)).run();
}

}  // namespace dfs
