#pragma once
// The tables of the past (docs/design/history.md): what names stood for and files contained, and the rules of how long that is kept.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Times are nanoseconds since 1970 by the cluster's clock. Each command has a later one than the command before (P3), and an entry
// stands for [since, until).
// Invariants:
//   1. An entry is a PAST, a PAST_LINK, an EXPIRY and perhaps a REMOVAL; all are written here.
//   2. The inode that an entry holds is there. A kept inode has an entry, no name, and is no orphan.
//   3. The directory or file that an entry is of may be gone: then nobody finds it, and it expires.

#include "nameserver/meta/history/enforced_rules.h"
#include "nameserver/meta/store.h"

#include <kj/function.h>

#include <optional>

namespace dfs::meta {

inline constexpr uint64_t kNanosPerSec = 1'000'000'000;
inline constexpr uint64_t kOneActionNanos = 60 * kNanosPerSec;
// Steps further apart than this do not belong to one save or one removal.
inline constexpr uint64_t kGraceQueue = uint64_t(1) << 63;
// Added to the directory of a rule: the queue of its short-lived entries.

struct PastItem : PastRecord {
  // An entry with its key.
  InodeId of;           // the directory, or the file
  uint64_t cookie = 0;  // kCookieHead: contents
  uint64_t until = 0;   // 0: no entry, but a name that stands

  bool inGrace() const { return queue.value >= kGraceQueue; }
  static PastItem decode(Bytes key, Bytes value);
  static PastItem standing(InodeId directory, uint64_t cookie, Dirent entry);
};

inline uint64_t endOf(const PastItem& item) {
  return item.until == 0 ? UINT64_MAX : item.until;
}

void addPast(Store& store, const PastItem& item);
void erasePast(Store& store, const PastItem& item);  // its inode is the caller's matter

std::optional<PastItem> firstPast(Store& store, InodeId of, uint64_t cookie = 0,
                                  uint64_t until = 0);
// Of that directory or file, at or behind that key.
std::optional<PastItem> holderOf(Store& store, InodeId ino, uint64_t until = UINT64_MAX);
// The newest entry that holds the inode and has ended by then.
std::optional<PastItem> placeOf(Store& store, InodeId ino);
// A name of the inode, or else the last that it had.
std::optional<PastItem> successorOf(Store& store, const PastItem& item);
// What had that name next, or has it now. Of contents: the next old version.
void eachOfName(Store& store, InodeId directory, const std::string& name,
                kj::FunctionParam<void(const PastItem&)> visit);
// Oldest first, what has it now included.
Inode heldInode(Store& store, InodeId ino);  // REQUIRES: a name or an entry holds it

inline uint64_t trusted(const PastSums& sums, uint64_t since) {
  // In place of what a wrong clock gave: when that was noticed.
  return since > sums.last ? sums.corrected : since;
}

struct Rule : KeepRecord {
  InodeId directory;  // that has it

  bool isLongLived(uint64_t since, uint64_t until) const {
    return days != 0 && until - since >= minAgeSec * kNanosPerSec;
  }
};
Rule ruleOf(Store& store, InodeId directory, EnforcerCache* cache = nullptr);
// Its own, or the nearest above; the root's if it is gone. Of 0 days in a cluster without a past.
// If that keeps more than an enforced rule above it, the enforced one (P9).
uint64_t wholeSinceByRules(Store& store, InodeId directory);  // also by the rule that is overridden
Rule ruleOfContents(Store& store, InodeId file);
void putRule(Store& store, const Rule& rule);
void eraseRule(Store& store, InodeId directory);  // there or not

uint64_t graceNanos(Store& store);
// 0 while the log of a release without a grace period is applied: its rules hold then.
bool expiryIsDue(Store& store, uint64_t now);  // an `expire` of that time would do something
bool expiryIsPlausible(Store& store, uint64_t now, uint64_t steadyNanos);
// False: an entry is long overdue, and the clock has not been steady for as long as it is kept (P8).
uint64_t completeSince(Store& store, InodeId directory);
// The end of the newest entry in its tree that was chosen to expire early (P4); 0: none.

}  // namespace dfs::meta
