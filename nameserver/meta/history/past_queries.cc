// A tree at one time: the names that stood then, and for each file the contents that it had.

#include "nameserver/meta/history/past_queries.h"

#include "common/posix/file_time.h"
#include "nameserver/meta/history/history_gaps.h"
#include "nameserver/meta/history/past_rights.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/preimages.h"
#include "nameserver/meta/walk_budget.h"

namespace dfs {
namespace meta {
namespace {

constexpr uint32_t kCookiesPerListing = 4096;  // that are looked at, whether they stood then or not

uint64_t nextCookie(Store& store, InodeId directory, uint64_t first) {
  // Of today or of the past; UINT64_MAX: none.
  uint64_t least = UINT64_MAX;
  for (auto table : {Table::DIRENT, Table::PAST}) {
    auto cursor = store.from(table, key(directory.value, first));
    if (cursor->valid() && keyNumber(cursor->key(), 0) == directory.value)
      least = std::min(least, keyNumber(cursor->key(), 1));
  }
  return least;
}

std::optional<PastItem> entryAt(Store& store, InodeId of, uint64_t cookie, uint64_t at) {
  auto item = firstPast(store, of, cookie, at + 1);
  if (!item || item->cookie != cookie || item->since > at) return std::nullopt;
  return item;
}

std::optional<PastItem> nameAt(Store& store, InodeId directory, uint64_t cookie, uint64_t at) {
  KJ_IF_MAYBE(value, store.get(Table::DIRENT, key(directory.value, cookie))) {
    auto entry = Dirent::decode(*value);
    if (trusted(store.past(), entry.since) <= at)
      return PastItem::standing(directory, cookie, kj::mv(entry));
  }
  return entryAt(store, directory, cookie, at);
}

std::optional<PastItem> nameAt(Store& store, InodeId directory, Bytes name, uint64_t at) {
  auto first = firstCookie(name);
  for (auto cookie = first; cookie < first + kTiebreaks;
       cookie = nextCookie(store, directory, cookie + 1)) {
    auto stood = nameAt(store, directory, cookie, at);
    if (stood && bytesOf(stood->name) == name) return stood;
  }
  return std::nullopt;
}

Outcome<PastInode> inodeAt(Store& store, const PastItem& name, uint64_t at, InodeId root) {
  auto inode = heldInode(store, name.ino);
  if (trusted(store.past(), inode.contentsSince) > at) {
    auto version = entryAt(store, name.ino, kCookieHead, at);
    if (!version) return Errno::NO_ENT;
    inode = heldInode(store, version->ino);
  }
  auto mode = modeInThePast(store, name, inode, at, root ? root : name.of);
  if (!mode) return Errno::NO_ENT;
  inode.mode = *mode;
  return PastInode{attrOf(store, inode), inode.kept, inode.target};
}

Outcome<Inode> anyDirectory(Store& store, InodeId ino) {
  KJ_IF_MAYBE(inode, store.anyInode(ino)) {
    if (!inode->directory()) return Errno::NOT_DIR;
    return kj::mv(*inode);
  }
  return Errno::STALE;
}

}  // namespace
}  // namespace meta

bool PastQueries::shows(const meta::PastItem& name, Outcome<PastInode>& inode) {
  if (!inode.ok() || !shows(inode->attr.ino)) return false;
  return !within_ || !within_->hides(name.of, meta::bytesOf(name.name));
}

Outcome<meta::Rule> PastQueries::rule(InodeId directory) {
  if (!shows(directory)) return Errno::STALE;
  auto inode = meta::anyDirectory(store_, directory);
  if (!inode.ok()) return inode.err();
  auto found = meta::ruleOf(store_, directory);
  found.wholeSince =
      std::max({meta::trusted(sums(), meta::wholeSinceByRules(store_, directory)),
                meta::trusted(sums(), nanosOf(inode->btime)),
                meta::completeSince(store_, directory), meta::historyGapEnd(store_, directory)});
  if (sums().rules == 0) found.minAgeSec = kKeepMinAgeSec;
  return found;
}

Outcome<bool> PastQueries::wouldChange(schema::Credentials::Reader by,
                                       schema::SetKeeping::Reader set) {
  if (by.totalSize().wordCount * sizeof(capnp::word) > kEntryBytesMax / 2) return Errno::INVAL;
  if (!shows(InodeId(set.getDirectory()))) return Errno::STALE;
  // The first rule changes the format of the whole cluster.
  if (sums().rules == 0 && !shows(kRootInode)) return Errno::PERM;
  meta::Context c{store_, {rightsOf(by), store_}, {}, {}};
  return meta::checkKeeping(c, set);
}

Outcome<PastInode> PastQueries::lookupAt(InodeId directory, Bytes name, uint64_t at, InodeId root) {
  if (!shows(directory)) return Errno::STALE;
  auto parent = meta::anyDirectory(store_, directory);
  if (!parent.ok()) return parent.err();
  if (name.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  if (name.size() == 0) {
    // People name whole seconds.
    auto holds = *rule(directory);
    bool reaches =
        holds.days != 0 && at / meta::kNanosPerSec >= holds.wholeSince / meta::kNanosPerSec;
    bool isSnapDirectory = at == INT64_MAX && meta::newestContaining(store_, directory) != 0;
    if (!reaches && !isSnapDirectory) return Errno::NO_ENT;
    return PastInode{attrOf(store_, *parent), parent->kept, ""};
  }
  if (!fixedUserMayOpen(directory, "", at)) return Errno::ACCESS;
  auto stood = meta::nameAt(store_, directory, name, at);
  if (!stood) return Errno::NO_ENT;
  auto inode = meta::inodeAt(store_, *stood, at, root);
  if (!shows(*stood, inode)) return Errno::NO_ENT;
  return inode;
}

bool PastQueries::mayOpen(InodeId directory, Bytes name, uint64_t at, const Rights& user,
                          InodeId root) {
  auto parent = meta::anyDirectory(store_, directory);
  if (!parent.ok() || !shows(directory)) return true;
  meta::OldDataAccess access(store_, user, root ? root : directory,
                             within_ ? within_->top() : InodeId());
  if (name.size() == 0) return access.mayEnter({.at = at}, directory);
  if (meta::lastName(name) == meta::LastName::DOT)
    return access.couldAccess({.at = at}, directory, meta::kMayRead, parent->uid == user.uid);
  auto stood = meta::nameAt(store_, directory, name, at);
  if (!stood) return true;
  auto inode = meta::inodeAt(store_, *stood, at, root);
  if (!shows(*stood, inode)) return true;
  return access.mayRead(*stood, meta::heldInode(store_, inode->attr.ino), at);
}

bool PastQueries::fixedUserMayOpen(InodeId directory, std::string_view name, uint64_t at) {
  auto user = within_ ? within_->fixedUser() : std::nullopt;
  return !user || mayOpen(directory, meta::bytesOf(name), at, *user, within_->top());
}

Outcome<PastListing> PastQueries::readdirAt(InodeId directory, uint64_t at, uint64_t cookie,
                                            uint32_t entriesMax, InodeId root) {
  if (!shows(directory)) return Errno::STALE;
  auto parent = meta::anyDirectory(store_, directory);
  if (!parent.ok()) return parent.err();
  if (!fixedUserMayOpen(directory, ".", at)) return Errno::ACCESS;
  PastListing listing;
  meta::WalkBudget budget;
  for (uint32_t i = 0; i < meta::kCookiesPerListing && listing.entries.size() < entriesMax; ++i) {
    if (cookie != UINT64_MAX) cookie = meta::nextCookie(store_, directory, cookie + 1);
    if (cookie == UINT64_MAX) return listing;
    auto stood = meta::nameAt(store_, directory, cookie, at);
    if (!stood) continue;
    auto inode = meta::inodeAt(store_, *stood, at, root);
    if (shows(*stood, inode)) listing.entries.push_back({stood->name, cookie, kj::mv(*inode)});
    if (stood->until != 0) budget.spend(store_, directory);
    if (budget.isSpent()) break;
  }
  listing.next = cookie;
  return listing;
}

std::vector<meta::XattrRecord> PastQueries::xattrs(const PastInode& inode) {
  std::vector<meta::XattrRecord> all;
  auto ino = inode.attr.ino;
  for (auto& name : store_.xattrNames(ino)) {
    if (name == kAccessAclName) {
      auto acl = store_.accessAcl(ino);
      acl.chmod(inode.attr.mode);
      auto bytes = acl.encode();
      all.push_back({name, {bytes.begin(), bytes.end()}});
    } else if (name != kCapabilityName) {  // as set-id bits
      all.push_back({name, KJ_ASSERT_NONNULL(store_.xattr(ino, name))});
    }
  }
  return all;
}

}  // namespace dfs
