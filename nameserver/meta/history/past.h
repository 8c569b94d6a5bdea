#pragma once
// The tables of history (`past`; see docs/design/history.md): what names referred to, what files
// contained, and the retention rules that say how long this is kept.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Times are nanoseconds since 1970 by the cluster's clock. Each command has a later time than the
// command before (P3), and an entry covers the interval [since, until).
// Invariants:
//   1. An entry consists of records in PAST, PAST_LINK, EXPIRY and perhaps REMOVAL. All of them are
//      written here.
//   2. The inode that an entry references exists. A retained (`kept`) inode has an entry, has no
//      name, and is not an orphan.
//   3. The directory or file to which an entry belongs may be gone. No query finds the entry then,
//      and it expires.

#include "nameserver/meta/history/enforced_rules.h"
#include "nameserver/meta/store.h"

#include <kj/function.h>

#include <optional>

namespace dfs::meta {

inline constexpr uint64_t kNanosPerSec = 1'000'000'000;
inline constexpr uint64_t kOneActionNanos = 60 * kNanosPerSec;
// Steps further apart than this do not belong to one save or one removal.
inline constexpr uint64_t kGraceQueue = uint64_t(1) << 63;
// Added to the inode number of a rule's directory, this gives the queue of the rule's short-lived
// entries.

struct PastItem : PastRecord {
  // An entry with its key.
  InodeId of;           // The directory of a name, or the file of old contents.
  uint64_t cookie = 0;  // kCookieHead marks an entry for old contents.
  uint64_t until = 0;   // Zero means that this is a current name, not a history entry.

  bool inGrace() const { return queue.value >= kGraceQueue; }
  static PastItem decode(Bytes key, Bytes value);
  static PastItem standing(InodeId directory, uint64_t cookie, Dirent entry);
};

inline uint64_t endOf(const PastItem& item) {
  return item.until == 0 ? UINT64_MAX : item.until;
}

void addPast(Store& store, const PastItem& item);
void erasePast(Store& store, const PastItem& item);  // The caller must deal with the entry's inode.

std::optional<PastItem> firstPast(Store& store, InodeId of, uint64_t cookie = 0,
                                  uint64_t until = 0);
// Returns the first entry of the directory or file `of` at or after that key.
std::optional<PastItem> holderOf(Store& store, InodeId ino, uint64_t until = UINT64_MAX);
// Returns the newest entry that references the inode and has ended by `until`.
std::optional<PastItem> placeOf(Store& store, InodeId ino);
// Returns a current name of the inode, or else the last name that it had.
std::optional<PastItem> successorOf(Store& store, const PastItem& item);
// Returns the next entry for the same name, or else the current binding of that name. For an entry
// of old contents, returns the next old version.

void eachOfName(Store& store, InodeId directory, const std::string& name,
                kj::FunctionParam<void(const PastItem&)> visit);
// Visits the entries for that name, oldest first, and then its current binding.
Inode heldInode(Store& store, InodeId ino);  // REQUIRES: a name or an entry references the inode.

inline uint64_t trusted(const PastSums& sums, uint64_t since) {
  // Replaces a time that a wrong clock had put in the future by the time when that was noticed.
  return since > sums.last ? sums.corrected : since;
}

struct Rule : KeepRecord {
  InodeId directory;  // The directory on which the rule is set.

  bool isLongLived(uint64_t since, uint64_t until) const {
    return days != 0 && until - since >= minAgeSec * kNanosPerSec;
  }
};
Rule ruleOf(Store& store, InodeId directory, EnforcerCache* cache = nullptr);
// Returns the directory's own rule, or else the nearest one above it. A directory that is gone gets
// the root's rule, and in a cluster without history the rule has 0 days. If that rule keeps more
// than an enforced rule above it, returns the enforced rule instead (P9).

uint64_t wholeSinceByRules(Store& store, InodeId directory);
// Returns the later `wholeSince` of the rule that applies and of the rule that it overrides, if
// any.

Rule ruleOfContents(Store& store, InodeId file);
void putRule(Store& store, const Rule& rule);
void eraseRule(Store& store, InodeId directory);  // Does nothing if there is no such rule.

uint64_t graceNanos(Store& store);
// Returns 0 while the log of a release without a grace period is applied, so that the rules of that
// release hold.

bool expiryIsDue(Store& store, uint64_t now);
// Returns whether an `expire` command with that time would do anything.

bool expiryIsPlausible(Store& store, uint64_t now, uint64_t steadyNanos);
// Returns false if an entry is long overdue, and the clock has not been steady for as long as that
// entry's retention (P8).

uint64_t completeSince(Store& store, InodeId directory);
// Returns the end of the newest entry in the directory's tree that was chosen to expire early (P4),
// or 0 if there is none.

}  // namespace dfs::meta
