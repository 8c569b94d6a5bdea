#include "nameserver/meta/subtree.h"

#include "common/base/limits.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/history/past_rights.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace meta {
namespace {

bool isGatewayState(Store& store, const Inode& directory) {
  if (directory.parent != kRootInode || directory.ino == kRootInode) return false;
  auto name = placeOf(store, directory.ino);
  return name && name->name == kGatewayStateName;
}

InodeId nextParent(Store& store, InodeId ino, InodeId after) {
  // Of the directories with a name of the inode; 0: there is no further one.
  auto link = store.from(Table::LINK, key(ino.value, after.value + 1, 0));
  bool found = link->valid() && keyNumber(link->key(), 0) == ino.value;
  return found ? InodeId(keyNumber(link->key(), 1)) : InodeId();
}

std::optional<PastItem> versionEntry(Store& store, const Inode& inode) {
  auto entry = inode.kept ? holderOf(store, inode.ino) : std::nullopt;
  return entry && entry->cookie == kCookieHead ? entry : std::nullopt;
}

uint32_t modeOfKept(Store& store, const Inode& kept) {
  // Less what is denied today (P5).
  auto version = versionEntry(store, kept);
  auto name = placeOf(store, version ? version->of : kept.ino);
  return name ? modeInThePast(store, *name, kept, UINT64_MAX, kRootInode).value_or(0) : 0;
}

bool mayReadKept(Store& store, const Rights& user, const Inode& removed, InodeId top) {
  auto last = holderOf(store, removed.ino);
  auto name = last->cookie == kCookieHead ? placeOf(store, last->of) : last;
  if (!name) return false;
  auto at = std::max(last->until - 1, name->since);
  return OldDataAccess(store, user, top, top).mayRead(*name, removed, at);
}

}  // namespace

RecordBytes HomeRecord::encode() const {
  return Writer().u64(directory.value).u64(subtree.value).done();
}

HomeRecord HomeRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(HomeRecord{.directory = InodeId(r.u64()), .subtree = InodeId(r.u64())});
}

void noteHome(Store& store, InodeId orphan, InodeId directory) {
  if (!store.from(Table::SUBTREE, key(0))->valid()) return;
  auto subtree = kRootInode;
  for (auto at : Ancestors(store, directory)) {
    subtree = at;
    if (store.has(Table::SUBTREE, key(at.value)) || isGatewayState(store, heldInode(store, at)))
      break;
  }
  store.put(Table::ORPHAN_HOME, key(orphan.value), HomeRecord{directory, subtree}.encode());
}

}  // namespace meta

Subtree Queries::subtree(const Restrictions& restrictions) {
  return Subtree(kv_, restrictions);
}

Subtree::Subtree(Kv& kv, Restrictions restrictions)
    : store_(kv),
      restrictions_(kj::mv(restrictions)),
      top_(restrictions_.subtree ? restrictions_.subtree : kRootInode) {}

// --- where an inode lies ---

Errno Subtree::reach(InodeId ino) {
  auto place = Place::OUTSIDE;
  KJ_IF_MAYBE(inode, store_.anyInode(ino)) place = locate(*inode);
  if (place == Place::OUTSIDE) return Errno::STALE;
  return place == Place::REACHABLE ? Errno::OK : Errno::ACCESS;
}

bool Subtree::hides(InodeId directory, Bytes name) const {
  if (directory == top_ && meta::lastName(name) == meta::LastName::DOT_DOT) return true;
  return directory == kRootInode && name == meta::bytesOf(meta::kGatewayStateName);
}

Subtree::Place Subtree::locate(const meta::Inode& inode) {
  if (inode.ino == top_) return Place::REACHABLE;
  if (inode.ino == kRootInode || meta::isGatewayState(store_, inode)) return Place::OUTSIDE;
  auto best = Place::OUTSIDE;
  if (auto version = meta::versionEntry(store_, inode)) {
    // A file that is moved in does not bring its older contents along.
    for (auto parent : meta::parentsAt(store_, version->of, version->until - 1))
      best = std::max(best, placeBelow(parent));
    return best;
  }
  if (inode.directory() || inode.nlink == 0) {
    auto parent = lastParent(inode);
    return placeIn(placeBelow(parent.directory), parent, inode);
  }
  for (auto parent = meta::nextParent(store_, inode.ino, InodeId());
       parent && best != Place::REACHABLE; parent = meta::nextParent(store_, inode.ino, parent))
    best = std::max(best, placeBelow(parent));
  return best;
}

Subtree::Place Subtree::placeBelow(InodeId directory) {
  std::vector<std::pair<meta::Inode, Parent>> way;
  auto place = Place::OUTSIDE;
  for (auto at = directory; at; at = way.back().second.directory) {
    if (auto known = below_.find(at); known != below_.end()) {
      place = known->second;
      break;
    }
    auto found = store_.anyInode(at);
    if (found == nullptr) break;
    auto& inode = KJ_ASSERT_NONNULL(found);
    if (at == top_) place = Place::REACHABLE;
    bool isLast = at == top_ || at == kRootInode || meta::isGatewayState(store_, inode);
    way.emplace_back(inode, isLast ? Parent() : lastParent(inode));
  }
  for (auto step = way.rbegin(); step != way.rend(); ++step) {
    auto& [inode, parent] = *step;
    place = placeIn(place, parent, inode);
    if (place == Place::REACHABLE && !permits(inode, meta::kMaySearch)) place = Place::UNREACHABLE;
    below_[inode.ino] = place;
  }
  return place;
}

Subtree::Place Subtree::placeIn(Place below, Parent parent, const meta::Inode& inode) const {
  // Nobody knows any more who could search the directories that are gone.
  bool isUnknown = parent.isAncestor && restrictions_.fixedUser && restrictions_.uid != 0 &&
                   restrictions_.uid != inode.uid;
  return isUnknown ? std::min(below, Place::UNREACHABLE) : below;
}

Subtree::Parent Subtree::lastParent(const meta::Inode& inode) {
  if (inode.nlink != 0) return {inode.parent};
  if (auto home =
          store_.find<meta::HomeRecord>(meta::Table::ORPHAN_HOME, meta::key(inode.ino.value))) {
    if (store_.anyInode(home->directory) == nullptr) return {home->subtree, true};
    return {home->directory};
  }
  // It was removed before the cluster had a restricted machine.
  if (inode.directory()) return {inode.parent};
  auto last = meta::holderOf(store_, inode.ino);
  return {last && last->ending != schema::Ending::MOVED ? last->of : InodeId()};
}

std::string Subtree::path(InodeId ino) {
  if (ino == top_) return "/";
  for (auto link = store_.from(meta::Table::LINK, meta::key(ino.value, 0, 0));
       link->valid() && meta::keyNumber(link->key(), 0) == ino.value; link->next()) {
    InodeId at(meta::keyNumber(link->key(), 1));
    if (placeBelow(at) != Place::REACHABLE) continue;
    auto entry =
        store_.get(meta::Table::DIRENT, meta::key(at.value, meta::keyNumber(link->key(), 2)));
    auto path = "/" + meta::Dirent::decode(KJ_ASSERT_NONNULL(entry)).name;
    while (at != top_) {
      auto name = meta::placeOf(store_, at).value();
      path.insert(0, "/" + name.name);
      at = name.of;
    }
    return path;
  }
  return "";
}

// --- permissions ---

std::optional<Rights> Subtree::fixedUser() const {
  if (!restrictions_.fixedUser) return std::nullopt;
  return Rights{restrictions_.uid, restrictions_.gid, {}, 0};
}

bool Subtree::permits(meta::Inode inode, uint32_t want) {
  constexpr uint32_t kOwnerMayRead = 0400;
  if (!restrictions_.fixedUser) return true;
  bool isOthersOldFile = inode.kept && !inode.directory() && inode.uid != restrictions_.uid;
  if (isOthersOldFile && !meta::mayReadKept(store_, *fixedUser(), inode, top_)) return false;
  auto mode = inode.mode;
  if (inode.kept) inode.mode = meta::modeOfKept(store_, inode);
  bool wasGivenAway = (mode & ~inode.mode & kOwnerMayRead) != 0;
  if (inode.uid == restrictions_.uid && !wasGivenAway) return true;
  meta::Caller user{{restrictions_.uid, restrictions_.gid, {}, 0}, store_};
  return user.may(inode, want);
}

bool Subtree::permits(InodeId ino, uint32_t want) {
  if (!restrictions_.fixedUser) return true;
  KJ_IF_MAYBE(inode, store_.anyInode(ino)) return permits(kj::mv(*inode), want);
  return false;
}

bool Subtree::maySearch(InodeId ino) {
  return permits(ino, meta::kMaySearch);
}

bool Subtree::mayRead(InodeId ino) {
  if (permits(ino, meta::kMayRead)) return true;
  // The past withholds only the right to read, so the right to execute must not undo that.
  KJ_IF_MAYBE(inode, store_.inode(ino)) {
    return inode->kind == schema::Kind::FILE && permits(*inode, meta::kMaySearch);
  }
  return false;
}

bool Subtree::mayWrite(InodeId ino) {
  return permits(ino, meta::kMayWrite);
}

bool Subtree::isDirectory(InodeId ino) {
  KJ_IF_MAYBE(inode, store_.anyInode(ino)) return inode->directory();
  return false;
}

bool Subtree::isPrivileged(InodeId ino) {
  using schema::Kind;
  KJ_IF_MAYBE(inode, store_.inode(ino)) {
    if (inode->kind == Kind::BLOCK_DEVICE) return true;
    if (inode->kind == Kind::CHAR_DEVICE) return inode->rdev != 0;  // 0:0 is a whiteout
    if (inode->kind != Kind::FILE) return false;
    return (inode->mode & kSetIdBits) != 0 || store_.xattr(ino, kCapabilityName) != nullptr;
  }
  return false;
}

// --- blocks ---

BlockRight Subtree::blockRight(BlockId block, SessionId session,
                               kj::FunctionParam<bool(InodeId)> holdsLease) {
  using namespace meta;
  if (!store_.isNamed(block)) {
    // One that waits to be deleted may last have belonged to a file outside.
    bool isOwn = store_.handedOutTo(block).orDefault(SessionId()) == session &&
                 !store_.has(Table::RECLAIM, key(block.value));
    return isOwn ? BlockRight{kBlockBytes, true} : BlockRight();
  }
  BlockRight right;
  for (auto use = store_.from(Table::BLOCK, key(block.value));
       use->valid() && keyNumber(use->key(), 0) == block.value; use->next()) {
    if (isPreimageUse(use->key())) continue;
    InodeId ino(keyNumber(use->key(), 1));
    auto index = keyNumber(use->key(), 2);
    auto row = store_.row(ino, index).orDefault(RowRecord());
    auto found = store_.anyInode(ino);
    if (row.end <= right.readableBytes || found == nullptr) continue;
    auto& file = KJ_ASSERT_NONNULL(found);
    if (deadRow(store_, file, index, row)) continue;
    bool isHeld = !file.kept && holdsLease(ino);
    if (isHeld && !row.shared && !isInSnapshot(store_, ino, index, block))
      return {kBlockBytes, true};
    if (isHeld || (locate(file) == Place::REACHABLE && mayRead(ino))) right.readableBytes = row.end;
    if (right.readableBytes == file.blockBytes) break;
  }
  return right;
}

}  // namespace dfs
