// See store.h.

#include "nameserver/meta/store.h"

#include "common/base/limits.h"
#include "common/cluster/moment.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs::meta {
namespace {

std::vector<std::pair<InodeId, uint64_t>> rowsNaming(Store& store, BlockId block, size_t max) {
  std::vector<std::pair<InodeId, uint64_t>> rows;
  auto prefix = key(block.value);
  for (auto use = store.from(Table::BLOCK, prefix); rows.size() < max && hasPrefix(*use, prefix);
       use->next()) {
    auto k = use->key();
    if (!isPreimageUse(k)) rows.emplace_back(InodeId(keyNumber(k, 1)), keyNumber(k, 2));
  }
  return rows;
}

}  // namespace

void Store::put(Table table, Bytes key, const RecordBytes& value) {
  Bytes bytes(value.data(), value.size());
  preserve(*this, table, key, bytes);
  if (cache_ != nullptr) return cache_->put(table, key, value);
  kv_.put(kvTable(table), key, bytes);
}

bool Store::erase(Table table, Bytes key) {
  preserve(*this, table, key, nullptr);
  return cache_ != nullptr ? cache_->erase(table, key) : kv_.erase(kvTable(table), key);
}

void Store::eraseIfThere(Table table, Bytes key) {
  if (has(table, key)) erase(table, key);
}

uint64_t Store::number(Table table, Bytes key) {
  KJ_IF_MAYBE(value, get(table, key)) return decodeNumber(*value);
  return 0;
}

size_t Store::count(Table table, Bytes prefix, size_t max) {
  size_t found = 0;
  for (auto at = from(table, prefix); hasPrefix(*at, prefix) && ++found < max;) at->next();
  return found;
}

std::vector<uint64_t> Store::keysAbove(Table table, uint64_t above, uint32_t max) {
  std::vector<uint64_t> keys;
  if (above == ~uint64_t(0)) return keys;
  auto cursor = from(table, key(above + 1));
  for (; cursor->valid() && keys.size() < max; cursor->next()) {
    keys.push_back(keyNumber(cursor->key(), 0));
  }
  return keys;
}

kj::Maybe<ClusterRecord> Store::cluster() {
  KJ_IF_MAYBE(value, get(Table::META, key(MetaKey::CLUSTER))) {
    return ClusterRecord::decode(*value);
  }
  return nullptr;
}

bool Store::isFinalized() {
  return dfs::isFinalized(cluster().orDefault(ClusterRecord()).format());
}

bool Store::supports(Feature feature) {
  return dfs::supports(cluster().orDefault(ClusterRecord()).format(), feature);
}

void Store::moveView() {
  auto n = next();
  n.view += 1;
  putMeta(MetaKey::NEXT, n);
}

// --- inodes ---

kj::Maybe<Inode> Store::inode(InodeId ino) {
  auto found = anyInode(ino);
  KJ_IF_MAYBE(one, found) {
    if (one->kept) found = nullptr;
  }
  return found;
}

kj::Maybe<Inode> Store::anyInode(InodeId ino) {
  KJ_IF_MAYBE(value, get(Table::INODE, key(ino.value))) {
    return Inode::decode(ino, *value);
  }
  return nullptr;
}

void Store::putInode(const Inode& inode) {
  countGrowth(*this, inode);
  put(Table::INODE, key(inode.ino.value), inode.encode());
}

void Store::addInode(const Inode& inode) {
  KJ_ASSERT(!has(Table::INODE, key(inode.ino.value)), "an inode number is used twice", inode.ino);
  putInode(inode);
  if (inode.kind == Kind::SYMLINK) countAttributes(*this, inode.ino);
  changeCounts([](CountsRecord& c) { c.inodes += 1; });
}

void Store::keepInode(Inode inode) {
  inode.kept = true;
  putInode(inode);
  changeCounts([](CountsRecord& c) { c.inodes -= 1; });
  changePast([&](PastSums& sums) { sums.bytes += inode.allocated; });
}

void Store::eraseInode(const Inode& inode) {
  KJ_ASSERT(erase(Table::INODE, key(inode.ino.value)), "an inode is freed twice", inode.ino);
  eraseHome(inode.ino);
  eraseIfThere(Table::USAGE, key(UsageKey::EXTRAS, inode.ino.value));
  eraseIfThere(Table::META, key(MetaKey::DATA_VERSION, inode.ino.value));
  if (inode.directory()) {
    eraseIfThere(Table::META, key(MetaKey::COMPLETE_SINCE, inode.ino.value));
    eraseIfThere(Table::META, key(MetaKey::HISTORY_GAP, inode.ino.value));
  }
  if (inode.kept) return changePast([&](PastSums& sums) { sums.bytes -= inode.allocated; });
  changeCounts([](CountsRecord& c) { c.inodes -= 1; });
}

void Store::addOrphan(InodeId ino, bool unnamed) {
  put(Table::ORPHAN, key(ino.value), unnamed ? encodeUnnamedMark() : encodeMark());
  changeCounts([](CountsRecord& c) { c.orphans += 1; });
}

void Store::eraseOrphan(InodeId ino) {
  KJ_ASSERT(erase(Table::ORPHAN, key(ino.value)), "not an orphan", ino);
  eraseIfThere(Table::USAGE, key(UsageKey::ORPHAN, ino.value));
  changeCounts([](CountsRecord& c) { c.orphans -= 1; });
}

void Store::eraseHome(InodeId ino) {
  eraseIfThere(Table::ORPHAN_HOME, key(ino.value));
}

bool Store::isUnnamed(InodeId ino) {
  KJ_IF_MAYBE(value, get(Table::ORPHAN, key(ino.value))) {
    return isUnnamedMark(*value);
  }
  return false;
}

kj::Maybe<TrimRecord> Store::trim(InodeId ino) {
  KJ_IF_MAYBE(value, get(Table::TRIM, key(ino.value))) {
    return TrimRecord::decode(*value);
  }
  return nullptr;
}

// --- names ---

kj::Maybe<Store::Name> Store::findName(InodeId parent, Bytes name) {
  auto first = firstCookie(name);
  auto start = key(parent.value, first);
  static_assert(256 % kTiebreaks == 0);  // so the cookies of one hash differ in the last byte only
  Bytes prefix(start.bytes, sizeof start.bytes - 1);
  for (auto cursor = from(Table::DIRENT, start); hasPrefix(*cursor, prefix); cursor->next()) {
    auto cookie = keyNumber(cursor->key(), 1);
    if (cookie >= first + kTiebreaks) break;
    auto entry = Dirent::decode(cursor->value());
    if (bytesOf(entry.name) == name) return Name{cookie, kj::mv(entry)};
  }
  return nullptr;
}

kj::Maybe<uint64_t> Store::freeCookieIn(Table table, InodeId ino, Bytes name) {
  auto first = firstCookie(name);
  auto wanted = first;
  for (auto at = from(table, key(ino.value, first)); hasPrefix(*at, key(ino.value, wanted));
       at->next())
    wanted += 1;
  if (wanted == first + kTiebreaks) return nullptr;
  return wanted;
}

Outcome<uint64_t> Store::freeCookie(InodeId parent, Bytes name) {
  KJ_IF_MAYBE(cookie, freeCookieIn(Table::DIRENT, parent, name)) {
    return *cookie;
  }
  return Errno::NO_SPACE;
}

void Store::putName(InodeId parent, uint64_t cookie, const Dirent& entry) {
  put(Table::DIRENT, key(parent.value, cookie), entry.encode());
  auto link = key(entry.ino.value, parent.value, cookie);
  if (!has(Table::LINK, link)) countName(*this, entry.ino, parent, true);
  put(Table::LINK, link, encodeMark());
}

void Store::eraseName(InodeId parent, uint64_t cookie, InodeId ino) {
  KJ_ASSERT(erase(Table::DIRENT, key(parent.value, cookie)), "no such entry", parent, cookie);
  KJ_ASSERT(erase(Table::LINK, key(ino.value, parent.value, cookie)), "an entry without its link",
            parent, cookie, ino);
  countName(*this, ino, parent, false);
}

bool Store::within(InodeId directory, InodeId ancestor) {
  // The tree has no cycles, so the walk ends at the root.
  while (true) {
    if (directory == ancestor) return true;
    if (directory == kRootInode) return false;
    directory = KJ_ASSERT_NONNULL(inode(directory), "a directory without its parent").parent;
  }
}

// --- extended attributes ---

XattrSums Store::xattrSums(InodeId ino) {
  return read<XattrSums>(Table::XATTR, key(ino.value, kCookieHead));
}

void Store::putXattrSums(InodeId ino, const XattrSums& sums) {
  if (sums.count != 0) return put(Table::XATTR, key(ino.value, kCookieHead), sums.encode());
  KJ_ASSERT(sums == XattrSums(), "no attributes, and yet bytes of them", ino);
  erase(Table::XATTR, key(ino.value, kCookieHead));  // there or not
}

kj::Maybe<Store::FoundXattr> Store::findXattr(InodeId ino, std::string_view name) {
  if (!hasXattrs(ino)) return nullptr;  // as most
  auto first = firstCookie(bytesOf(name));
  auto cursor = from(Table::XATTR, key(ino.value, first));
  for (; hasPrefix(*cursor, key(ino.value)); cursor->next()) {
    auto cookie = keyNumber(cursor->key(), 1);
    if (cookie >= first + kTiebreaks) break;
    auto record = XattrRecord::decode(cursor->value());
    if (record.name == name) return FoundXattr{cookie, kj::mv(record)};
  }
  return nullptr;
}

kj::Maybe<std::string> Store::xattr(InodeId ino, std::string_view name) {
  KJ_IF_MAYBE(found, findXattr(ino, name)) {
    return kj::mv(found->record.value);
  }
  return nullptr;
}

Errno Store::putXattr(InodeId ino, std::string_view name, std::string value) {
  XattrRecord record{std::string(name), kj::mv(value)};
  auto sums = xattrSums(ino);
  auto old = findXattr(ino, name);
  kj::Maybe<uint64_t> cookie;
  KJ_IF_MAYBE(o, old) {
    sums.take(o->record);
    cookie = o->cookie;
  } else {
    cookie = freeCookieIn(Table::XATTR, ino, bytesOf(name));
  }
  sums.add(record);
  if (sums.listBytes > kXattrListBytesMax || sums.bytes > kXattrBytesMax) return Errno::NO_SPACE;
  KJ_IF_MAYBE(where, cookie) {
    put(Table::XATTR, key(ino.value, *where), record.encode());
    putXattrSums(ino, sums);
    countAttributes(*this, ino);
    return Errno::OK;
  }
  return Errno::NO_SPACE;
}

bool Store::eraseXattr(InodeId ino, std::string_view name) {
  KJ_IF_MAYBE(old, findXattr(ino, name)) {
    auto sums = xattrSums(ino);
    sums.take(old->record);
    KJ_ASSERT(erase(Table::XATTR, key(ino.value, old->cookie)), "an attribute went away", ino);
    putXattrSums(ino, sums);
    countAttributes(*this, ino);
    return true;
  }
  return false;
}

std::vector<std::string> Store::xattrNames(InodeId ino) {
  std::vector<std::string> names;
  auto cursor = from(Table::XATTR, key(ino.value, kCookieHead + 1));
  for (; cursor->valid() && keyNumber(cursor->key(), 0) == ino.value; cursor->next()) {
    names.push_back(XattrRecord::decode(cursor->value()).name);
  }
  return names;
}

Acl Store::acl(InodeId ino, std::string_view name) {
  KJ_IF_MAYBE(value, xattr(ino, name)) {
    auto acl = Acl::parse(bytesOf(*value));
    KJ_ASSERT(acl.ok(), "an invalid list of access rights", ino, nameOf(acl.err()));
    return kj::mv(*acl);
  }
  return Acl();
}

Errno Store::putAcl(InodeId ino, std::string_view name, const Acl& acl) {
  if (acl.empty() || (name == kAccessAclName && acl.minimal())) {
    eraseXattr(ino, name);  // there or not
    return Errno::OK;
  }
  auto bytes = acl.encode();
  return putXattr(ino, name, textOf(Bytes(bytes.data(), bytes.size())));
}

// --- rows ---

kj::Maybe<RowRecord> Store::row(InodeId ino, uint64_t index) {
  KJ_IF_MAYBE(value, get(Table::ROW, key(ino.value, index))) {
    return RowRecord::decode(*value);
  }
  return nullptr;
}

void Store::putRow(InodeId ino, uint64_t index, const RowRecord& row) {
  countRow(*this, ino, index, row.end);
  put(Table::ROW, key(ino.value, index), row.encode());
  put(Table::BLOCK, key(row.block.value, ino.value, index), encodeMark());
}

void Store::eraseRow(InodeId ino, uint64_t index, BlockId block, uint64_t nowMs) {
  countRow(*this, ino, index, 0);
  KJ_ASSERT(erase(Table::ROW, key(ino.value, index)), "no such row", ino, index);
  KJ_ASSERT(erase(Table::BLOCK, key(block.value, ino.value, index)), "a row's block is not known",
            ino, index, block);
  if (!isNamed(block)) addReclaim(block, nowMs);
}

bool Store::names(BlockId block, InodeId ino, uint64_t index) {
  return has(Table::BLOCK, key(block.value, ino.value, index));
}

uint32_t Store::usedEnd(BlockId block, InodeId ino, uint64_t index) {
  auto current = row(ino, index).orDefault(RowRecord());
  return kj::max(current.block == block ? current.end : 0, preservedEnd(*this, block, ino, index));
}

bool Store::severalNames(BlockId block) {
  return rowsNaming(*this, block, 2).size() == 2;
}

void Store::share(BlockId block) {
  // If it has several rows, all are shared already.
  for (auto [ino, index] : rowsNaming(*this, block, 1)) {
    auto record = KJ_ASSERT_NONNULL(row(ino, index), "a block's row is not there");
    if (!std::exchange(record.shared, true)) putRow(ino, index, record);
  }
}

void Store::addReclaim(BlockId block, uint64_t nowMs) {
  put(Table::RECLAIM, key(block.value), encodeNumber(nowMs));
  changeCounts([](CountsRecord& c) { c.reclaimBlocks += 1; });
}

bool Store::eraseReclaim(BlockId block) {
  if (!erase(Table::RECLAIM, key(block.value))) return false;
  changeCounts([](CountsRecord& c) { c.reclaimBlocks -= 1; });
  return true;
}

// --- what was handed out ---

bool Store::everAllotted(BlockId block) {
  return block.sequence() >= 1 &&
         block.sequence() < number(Table::SEQUENCE, key(block.chain().value));
}

bool Store::fromBeforeLeap(BlockId block) {
  return leapOf(block.sequence(), kSequenceBits) < history().leap;
}

kj::Maybe<SessionId> Store::handedOutTo(BlockId block) {
  auto cursor = from(Table::BLOCK_RANGE, key(block.value));
  if (!cursor->valid()) return nullptr;
  auto range = RangeRecord::decode(cursor->value());
  if (range.first > block.value) return nullptr;
  return range.session;
}

}  // namespace dfs::meta
