// What goes into the past, and the rules that say so (P1, P2).

#include "common/posix/file_time.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/history/history_gaps.h"
#include "nameserver/meta/history/past_thin.h"
#include "nameserver/meta/history/permission_saving.h"
#include "nameserver/meta/operations.h"

namespace dfs::meta {
namespace {

using schema::Ending;

uint64_t timeOf(Context& c) {
  // 0: the cluster has no past.
  if (c.pastTime != 0) return c.pastTime;
  auto sums = c.store.past();
  if (sums.rules == 0) return 0;
  c.pastTime = sums.last = std::max(sums.last + 1, nanosOf(c.now));
  c.store.putMeta(MetaKey::PAST, sums);
  return c.pastTime;
}

bool hasStood(Context& c, const Rule& rule, uint64_t since) {
  auto now = timeOf(c);
  // The clock was set back since, so the age is unknown.
  if (farAhead(timeOfNanos(since), timeOfNanos(now)) &&
      c.store.supports(Feature::HISTORY_AGE_CLOCK))
    return rule.days != 0;
  return rule.isLongLived(trusted(c.store.past(), since), now);
}

bool isFree(Store& store, const PastItem& item) {
  // A time comes twice only where a clock was set back.
  if (store.past().corrected == 0) return true;
  return !store.has(Table::PAST, key(item.of.value, item.cookie, item.until)) &&
         !store.has(Table::PAST_LINK, key(item.ino.value, ~item.until));
}

bool hasGrace(Context& c) {
  return graceNanos(c.store) != 0 && c.store.past().rules != 0;
}

uint32_t processOf(Context& c) {
  // Across all clients.
  if (c.process == 0 || graceNanos(c.store) == 0) return 0;
  return static_cast<uint32_t>(checksum(key(c.client.value, c.process))) | 1;
}

void putInGrace(PastItem& item) {
  item.shortLived = true;
  item.queue.value += kGraceQueue;
}

bool isWorthKeeping(Context& c, const Rule& rule, const PastItem& item, const Inode& named,
                    const Inode* successor) {
  // With a grace period, what depends on other entries is decided at its end.
  if (hasStood(c, rule, item.since)) return true;
  bool lastName = item.ending != Ending::MOVED && (named.directory() || named.nlink == 1);
  if (lastName && hasStood(c, rule, nanosOf(named.btime))) return true;  // under another name
  bool decidesNow = rule.days == 0 || graceNanos(c.store) == 0;
  if (named.directory())
    return decidesNow && lastName && firstPast(c.store, named.ino);  // it leads to these
  // A restore must not cost what was saved a moment ago.
  bool isSetBack = successor != nullptr && successor->mtimeSet && successor->mtime < named.mtime;
  return (isSetBack && rule.days != 0) || (decidesNow && continuesDocument(c.store, rule, item));
}

bool hasRoomForRule(Context& c) {
  // Beyond the shared limit there is a reserve for each user's first few rules, and one for root.
  constexpr uint32_t kPerUserMax = 256, kPerUserReserved = 16;
  auto rules = c.store.past().rules;
  if (!hasGrace(c)) return rules < kKeepRulesMax;
  if (c.caller.uid == 0) return rules < 3 * kKeepRulesMax;
  uint32_t own = 0;
  for (auto directory : c.store.keysAbove(Table::KEEP, 0, rules))
    own += heldInode(c.store, InodeId(directory)).uid == c.caller.uid;
  return own < kPerUserMax && rules < (own < kPerUserReserved ? 2 : 1) * kKeepRulesMax;
}

void raiseFormat(Store& store) {
  auto cluster = KJ_ASSERT_NONNULL(store.cluster());
  cluster.hasPast = true;
  cluster.hasGrace = graceNanos(store) != 0;
  store.putMeta(MetaKey::CLUSTER, cluster);
}

Inode takeContents(Context& c, Inode& file, const std::vector<IndexedRow>& rows, InodeId ino) {
  // A new inode as the file is now, to which its rows move.
  Inode version = file;
  version.ino = ino;
  version.nlink = 0;
  version.trimming = false;
  version.allocated = 0;
  for (auto& [index, row] : rows) {
    if (deadRow(c.store, file, index, row)) continue;
    c.store.putRow(ino, index, row);
    c.store.eraseRow(file.ino, index, row.block, c.nowMs());
    version.allocated += row.allocated();
  }
  file.allocated -= version.allocated;
  for (auto& name : c.store.xattrNames(file.ino)) {
    auto value = KJ_ASSERT_NONNULL(c.store.xattr(file.ino, name));
    KJ_ASSERT(c.store.putXattr(ino, name, kj::mv(value)) == Errno::OK);
  }
  useInodeNumber(c.store, ino);
  c.store.addInode(version);
  return version;
}

bool leavesEnforced(Store& store, schema::SetKeeping::Reader r) {
  using Enforcement = schema::SetKeeping::Enforcement;
  if (r.getInherit() || !store.supports(Feature::ENFORCED_RETENTION)) return false;
  if (r.getEnforcement() != Enforcement::UNCHANGED) return r.getEnforcement() == Enforcement::ON;
  return isEnforced(store, InodeId(r.getDirectory()));
}

bool maySetRule(Context& c, schema::SetKeeping::Reader r, const Inode& directory) {
  if (leavesEnforced(c.store, r)) return r.getAdmin();
  if (isEnforced(c.store, directory.ino) ? !r.getAdmin() : !c.caller.owns(directory)) return false;
  auto enforcer = enforcerAbove(c.store, directory.ino);
  return !enforcer || r.getInherit() ||
         !keepsMore({r.getDays(), r.getMinAge()}, ruleOf(c.store, enforcer));
}

uint64_t wholeSinceNow(Context& c, InodeId directory) {
  return ruleOf(c.store, directory).days == 0 ? timeOf(c) : wholeSinceByRules(c.store, directory);
}

uint64_t enforcedGapEnd(Context& c, InodeId directory) {
  // No rule below an enforced one keeps more, so this holds for all of them.
  auto enforcer = enforcerOf(c.store, directory);
  return enforcer ? wholeSinceNow(c, enforcer) : 0;
}

}  // namespace

Outcome<bool> checkKeeping(Context& c, schema::SetKeeping::Reader r) {
  auto directory = searchDirectory(c, InodeId(r.getDirectory()));
  if (!directory.ok()) return directory.err();
  if (r.getDays() > kKeepDaysMax || (r.getInherit() && directory->ino == kRootInode))
    return Errno::INVAL;
  auto rules = c.store.past().rules;
  if (!maySetRule(c, r, *directory)) return Errno::PERM;
  if (rules == 0 && !c.caller.owns(heldInode(c.store, kRootInode))) return Errno::PERM;
  bool isNew = !r.getInherit() && !c.store.has(Table::KEEP, key(r.getDirectory()));
  if (isNew && !hasRoomForRule(c)) return Errno::NO_SPACE;
  return rules != 0 || (isNew && r.getDays() != 0) || leavesEnforced(c.store, r);
}

uint64_t historyTime(Context& c) {
  return timeOf(c);
}

void keepHistoryGapAtMove(Context& c, const Inode& directory, InodeId to) {
  if (directory.parent == to || isEnforced(c.store, directory.ino)) return;
  bool leaves = enforcerOf(c.store, directory.parent) != enforcerOf(c.store, to);
  auto end = leaves ? enforcedGapEnd(c, directory.parent) : 0;
  if (end != 0 || historyGapEnd(c.store, directory.ino) != 0 || historyGapEnd(c.store, to) != 0)
    recordHistoryGap(c.store, directory.ino, end);
}

void beginName(Context& c, InodeId directory, uint64_t cookie, Dirent entry) {
  if (entry.since == 0) entry.since = timeOf(c);
  if (entry.since != 0) entry.process = processOf(c);
  c.store.putName(directory, cookie, entry);
}

uint64_t endName(Context& c, InodeId directory, uint64_t cookie, const Inode& named, Ending how,
                 const Inode* successor) {
  auto entry =
      Dirent::decode(KJ_ASSERT_NONNULL(c.store.get(Table::DIRENT, key(directory.value, cookie))));
  savePermissionsAtNameEnd(c, directory, entry);
  c.store.eraseName(directory, cookie, named.ino);
  auto now = timeOf(c);
  if (now == 0) return 0;
  auto rule = ruleOf(c.store, directory);
  auto since = trusted(c.store.past(), entry.since);
  PastItem item{{named.ino, kj::mv(entry.name), since, how, c.caller.uid, rule.directory},
                directory,
                cookie,
                now};
  item.process = processOf(c);
  item.temporary =
      item.process != 0 && item.process == entry.process && now - since < kOneActionNanos;
  if (!isWorthKeeping(c, rule, item, named, successor)) {
    if (rule.days == 0) return 0;
    if (graceNanos(c.store) == 0) return named.directory() ? 0 : since;
    putInGrace(item);
  }
  if (isFree(c.store, item)) addPast(c.store, item);
  return 0;
}

void keepContents(Context& c, Inode& file) {
  auto now = timeOf(c);
  if (now == 0) return;
  auto rule = ruleOfContents(c.store, file.ino);
  auto since = trusted(c.store.past(), file.contentsSince);
  bool isShort =
      rule.days != 0 && !hasStood(c, rule, since != 0 ? file.contentsSince : nanosOf(file.btime));
  if (isShort && (!hasGrace(c) || file.size == 0 || file.nlink == 0)) return;
  file.contentsSince = now;
  auto ino = checkInodeNumber(c, InodeId());
  if (rule.days == 0 || !ino.ok()) return;
  auto rows = rowsIn(c.store, file.ino, 0, UINT64_MAX, kVersionRowsMax + 1);
  PastItem item{{*ino, "", since, Ending::OVERWRITTEN, c.caller.uid, rule.directory},
                file.ino,
                kCookieHead,
                now};
  if (rows.size() > kVersionRowsMax || !isFree(c.store, item)) return;
  if (isShort) putInGrace(item);
  c.store.keepInode(takeContents(c, file, rows, *ino));
  addPast(c.store, item);
}

void noteTouch(Context& c, Inode& inode) {
  if (inode.kind == Kind::FILE && hasGrace(c)) inode.touched = nanosOf(c.now);
}

void noteChown(Context& c, Inode& inode, uint32_t uid) {
  if (inode.uid != uid && inode.uid != 0 && hasGrace(c)) inode.formerUid = inode.uid;
}

void setGrace(Store& store, uint32_t graceSec) {
  if (graceSec == 0) return;
  store.put(Table::META, key(MetaKey::GRACE), encodeNumber(graceSec));
  if (store.past().rules != 0) raiseFormat(store);
}

void beginPast(Context& c, uint32_t days, uint32_t minAgeSec) {
  raiseFormat(c.store);
  putRule(c.store, {{days, minAgeSec, nanosOf(c.now)}, kRootInode});
  timeOf(c);
}

Errno applySetKeeping(Context& c, schema::SetKeeping::Reader r) {
  auto changes = checkKeeping(c, r);
  if (!changes.ok() || !*changes) return changes.err();
  InodeId directory(r.getDirectory());
  if (isEnforced(c.store, directory) || leavesEnforced(c.store, r))
    recordHistoryGap(c.store, directory, enforcedGapEnd(c, directory));
  if (r.getInherit()) {
    eraseRule(c.store, directory);
    return Errno::OK;
  }
  if (c.store.past().rules == 0) beginPast(c, 0, kKeepMinAgeSec);
  auto wholeSince = wholeSinceNow(c, directory);
  putRule(c.store, {{r.getDays(), r.getMinAge(), wholeSince}, directory});
  setEnforced(c.store, directory, leavesEnforced(c.store, r));
  return Errno::OK;
}

}  // namespace dfs::meta
