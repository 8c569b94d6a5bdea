// Questions about names and inodes. Each looks at as many records as its answer has, and a bounded
// number beside.

#include "nameserver/meta/queries.h"

#include "common/base/limits.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/preimages.h"
#include "nameserver/meta/snapshots/snapshot_diff.h"
#include "nameserver/meta/snapshots/snapshot_queries.h"

#include <algorithm>

namespace dfs {

using meta::hasPrefix;
using meta::Inode;
using meta::key;
using meta::keyNumber;
using meta::Kind;
using meta::Store;
using meta::Table;

namespace {

constexpr size_t kPathsMax = 64;          // names of one inode that paths() gives
constexpr uint32_t kPathStepsMax = 8192;  // directories that it walks through, for all of them
constexpr uint32_t kReadDirMax = 65536;
constexpr uint32_t kParentsMax = 1024;  // directories from which isBelow() goes up

Outcome<Inode> inodeOf(Store& store, InodeId ino) {
  KJ_IF_MAYBE(inode, store.inode(ino)) {
    return kj::mv(*inode);
  }
  return Errno::STALE;
}

Outcome<Inode> directoryOf(Store& store, InodeId ino) {
  auto inode = inodeOf(store, ino);
  if (inode.ok() && !inode->directory()) return Errno::NOT_DIR;
  return inode;
}

std::string pathOf(Store& store, InodeId directory, std::string name, uint32_t& steps) {
  // Empty if the steps are used up.
  std::vector<std::string> names{kj::mv(name)};
  while (directory != kRootInode) {
    if (steps == 0) return "";
    steps -= 1;
    auto cursor = store.from(Table::LINK, key(directory.value, 0, 0));
    KJ_REQUIRE(cursor->valid() && keyNumber(cursor->key(), 0) == directory.value,
               "a directory without a name", directory);
    InodeId parent(keyNumber(cursor->key(), 1));
    auto cookie = keyNumber(cursor->key(), 2);
    auto value = KJ_REQUIRE_NONNULL(store.get(Table::DIRENT, key(parent.value, cookie)),
                                    "a link without its entry", directory);
    names.push_back(meta::Dirent::decode(value).name);
    directory = parent;
  }
  std::string path;
  for (auto n = names.rbegin(); n != names.rend(); ++n) path += "/" + *n;
  return path;
}

}  // namespace

InodeAttr attrOf(Store& store, const Inode& i) {
  InodeAttr a;
  a.ino = i.ino;
  a.kind = i.kind;
  a.mode = i.mode;
  a.uid = i.uid;
  a.gid = i.gid;
  a.nlink = i.nlink;
  a.rdev = i.rdev;
  a.size = i.size;
  a.allocated = i.allocated;
  a.atime = i.atime;
  a.mtime = i.mtime;
  a.mtimeSet = i.mtimeSet;
  a.ctime = i.ctime;
  a.btime = i.btime;
  a.blockBytes = i.blockBytes;
  a.parent = i.parent;
  a.xattrs = store.hasXattrs(i.ino);
  a.settled = !i.trimming;
  return a;
}

void toWire(const InodeAttr& a, schema::Attr::Builder b) {
  b.setIno(a.ino.value);
  b.setKind(a.kind);
  b.setMode(a.mode);
  b.setUid(a.uid);
  b.setGid(a.gid);
  b.setNlink(a.nlink);
  b.setRdev(a.rdev);
  b.setSize(a.size);
  b.setAllocated(a.allocated);
  toWire(a.atime, b.initAtime());
  toWire(a.mtime, b.initMtime());
  b.setMtimeSet(a.mtimeSet);
  toWire(a.ctime, b.initCtime());
  toWire(a.btime, b.initBtime());
  b.setBlockBytes(a.blockBytes);
  b.setXattrs(a.xattrs);
}

void toWire(const RowInfo& row, schema::Row::Builder b) {
  b.setIndex(row.index);
  b.setBlock(row.block.value);
  b.setEnd(row.end);
  b.setShared(row.shared);
  if (!row.holes.empty()) b.setHoles(row.holes.bytes());
}

RowInfo fromWire(schema::Row::Reader r) {
  return {r.getIndex(), BlockId(r.getBlock()), r.getEnd(), r.getShared(),
          HoleMap::decode(r.getHoles()).below(r.getEnd())};
}

Outcome<InodeAttr> Queries::getattr(InodeId ino) {
  Store store(kv_);
  auto inode = inodeOf(store, ino);
  if (!inode.ok()) return inode.err();
  return attrOf(store, *inode);
}

Outcome<DirEntry> Queries::lookup(InodeId parent, Bytes name) {
  Store store(kv_);
  auto directory = directoryOf(store, parent);
  if (!directory.ok()) return directory.err();
  if (name.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  switch (meta::lastName(name)) {
    case meta::LastName::DOT:
      return DirEntry{".", parent, Kind::DIRECTORY, meta::kCookieDot};
    case meta::LastName::DOT_DOT:
      return DirEntry{"..", directory->parent, Kind::DIRECTORY, meta::kCookieDotDot};
    case meta::LastName::NORMAL:
      break;
  }
  KJ_IF_MAYBE(found, store.findName(parent, name)) {
    return DirEntry{kj::mv(found->entry.name), found->entry.ino, found->entry.kind, found->cookie};
  }
  return Errno::NO_ENT;
}

Outcome<std::vector<DirEntry>> Queries::readdir(InodeId ino, uint64_t cookie, uint32_t entriesMax) {
  Store store(kv_);
  auto directory = directoryOf(store, ino);
  if (!directory.ok()) return directory.err();
  if (directory->nlink == 0) return Errno::NO_ENT;  // removed, and has not even its dots
  std::vector<DirEntry> entries;
  if (cookie == ~uint64_t(0)) return entries;
  auto max = std::min(entriesMax, kReadDirMax);
  auto cursor = store.from(Table::DIRENT, key(ino.value, cookie + 1));
  for (; hasPrefix(*cursor, key(ino.value)) && entries.size() < max; cursor->next()) {
    auto entry = meta::Dirent::decode(cursor->value());
    entries.push_back({kj::mv(entry.name), entry.ino, entry.kind, keyNumber(cursor->key(), 1)});
  }
  return entries;
}

Outcome<std::string> Queries::readlink(InodeId ino) {
  Store store(kv_);
  auto inode = inodeOf(store, ino);
  if (!inode.ok()) return inode.err();
  if (inode->kind != Kind::SYMLINK) return Errno::INVAL;
  return kj::mv(inode->target);
}

Outcome<std::string> Queries::getxattr(InodeId ino, std::string_view name) {
  Store store(kv_);
  KJ_IF_MAYBE(value, store.xattr(ino, name)) {
    return kj::mv(*value);
  }
  return store.inode(ino) == nullptr ? Errno::STALE : Errno::NO_DATA;
}

Outcome<std::vector<std::string>> Queries::listxattr(InodeId ino) {
  Store store(kv_);
  if (store.inode(ino) == nullptr) return Errno::STALE;
  return store.xattrNames(ino);
}

Outcome<std::vector<RowInfo>> Queries::rows(InodeId ino, uint64_t first, uint64_t count,
                                            uint32_t rowsMax) {
  // Dead rows that wait for trim are passed over; they are at most `count`.
  Store store(kv_);
  auto any = store.anyInode(ino);
  if (any == nullptr) return Errno::STALE;
  auto* inode = &KJ_ASSERT_NONNULL(any);
  std::vector<RowInfo> rows;
  if (inode->kind != Kind::FILE) return rows;
  meta::TrimRecord trim;
  if (inode->trimming) trim = KJ_ASSERT_NONNULL(store.trim(ino), "a cut without its trim", ino);
  auto blocks = inode->size / inode->blockBytes + (inode->size % inode->blockBytes != 0 ? 1 : 0);
  auto cursor = store.from(Table::ROW, key(ino.value, first));
  for (; hasPrefix(*cursor, key(ino.value)) && rows.size() < rowsMax; cursor->next()) {
    auto index = keyNumber(cursor->key(), 1);
    if (index - first >= count || index >= blocks) break;
    auto row = meta::RowRecord::decode(cursor->value());
    if (trim.dead(index, row)) continue;
    bool shared = row.shared || meta::isInSnapshot(store, ino, index, row.block);
    rows.push_back({index, row.block, row.end, shared, row.holes});
  }
  return rows;
}

Outcome<std::vector<std::string>> Queries::paths(InodeId ino) {
  Store store(kv_);
  auto inode = inodeOf(store, ino);
  if (!inode.ok()) return inode.err();
  if (ino == kRootInode) return std::vector<std::string>{"/"};
  std::vector<std::string> paths;
  uint32_t steps = kPathStepsMax;
  auto link = store.from(Table::LINK, key(ino.value, 0, 0));
  for (; hasPrefix(*link, key(ino.value)) && paths.size() < kPathsMax; link->next()) {
    InodeId parent(keyNumber(link->key(), 1));
    auto value =
        KJ_REQUIRE_NONNULL(store.get(Table::DIRENT, key(parent.value, keyNumber(link->key(), 2))),
                           "a link without its entry", ino);
    auto path = pathOf(store, parent, meta::Dirent::decode(value).name, steps);
    if (path.empty()) break;
    paths.push_back(kj::mv(path));
  }
  return paths;
}

bool Queries::isBelow(InodeId ino, InodeId directory) {
  Store store(kv_);
  uint64_t parent = 0;
  for (uint32_t i = 0; i < kParentsMax; ++i) {
    auto cursor = store.from(Table::LINK, key(ino.value, parent + 1, 0));
    if (!cursor->valid() || keyNumber(cursor->key(), 0) != ino.value) break;
    parent = keyNumber(cursor->key(), 1);
    if (store.within(InodeId(parent), directory)) return true;
  }
  return false;
}

bool Queries::mayBeBelow(InodeId ino, InodeId directory) {
  auto inode = Store(kv_).inode(ino).orDefault(Inode());
  return (!inode.directory() && inode.nlink > kParentsMax) || isBelow(ino, directory);
}

bool Queries::isOrphan(InodeId ino) {
  return Store(kv_).isOrphan(ino);
}

std::vector<InodeId> Queries::orphans(InodeId above, uint32_t inosMax) {
  std::vector<InodeId> inos;
  for (auto k : Store(kv_).keysAbove(Table::ORPHAN, above.value, inosMax)) inos.emplace_back(k);
  return inos;
}

bool Queries::isUnnamed(InodeId ino) {
  return Store(kv_).isUnnamed(ino);
}

std::set<InodeId> Queries::unheardOf(const std::vector<InodeId>& inos) {
  Store store(kv_);
  std::set<InodeId> unnamed, unheard;
  for (auto ino : inos) {
    if (store.isUnnamed(ino)) unnamed.insert(ino);
  }
  if (unnamed.empty()) return unheard;
  for (auto cursor = store.from(Table::ANSWER, key(0)); cursor->valid(); cursor->next()) {
    auto answer = meta::Answer::decode(cursor->value());
    if (answer.count != 0 && unnamed.count(answer.ino) != 0) unheard.insert(answer.ino);
  }
  return unheard;
}

std::vector<InodeId> Queries::trims(InodeId above, uint32_t inosMax) {
  std::vector<InodeId> inos;
  for (auto k : Store(kv_).keysAbove(Table::TRIM, above.value, inosMax)) inos.emplace_back(k);
  return inos;
}

PastQueries Queries::past() {
  return PastQueries(kv_);
}

PastQueries Queries::past(const Restrictions& restrictions) {
  return PastQueries(kv_, subtree(restrictions));
}

SnapshotQueries Queries::snapshots(const std::optional<Restrictions>& restrictions) {
  return SnapshotQueries(kv_, restrictions);
}

Errno Queries::diff(const std::optional<Restrictions>& restrictions,
                    schema::DiffQuery::Reader query, schema::DiffPage::Builder page) {
  return meta::diffSnapshots(kv_, restrictions, query, page);
}

bool Queries::isSealedFor(InodeId ino, SessionId session) {
  Store store(kv_);
  return meta::isSealedFor(store, ino, session);
}

bool Queries::isClosedTo(InodeId ino, SessionId session) {
  Store store(kv_);
  return meta::isClosedTo(store, ino, session);
}

Store Queries::store() {
  return Store(kv_);
}

Counts Queries::counts() {
  auto c = Store(kv_).counts();
  return {c.inodes, c.orphans, c.reclaimBlocks};
}

}  // namespace dfs
