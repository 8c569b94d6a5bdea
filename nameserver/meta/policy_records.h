#pragma once
// The storage policies of directories, and whether the cluster uses classes (J2, J4).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariants:
//   1. Only a directory that has a name, or the root, has a policy of its own.
//   2. A file without a name keeps the policy that it had, and that policy stays in use until the
//      file is reaped.
//   3. Only a directory with a policy of its own has a cold rule.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "nameserver/meta/ancestors.h"

#include <set>

namespace dfs::meta {

inline bool usesClasses(Store& store) {
  return store.has(Table::META, key(MetaKey::USES_CLASSES));
}

inline uint64_t policyCount(Store& store) {  // Counts the directories with a policy of their own.
  return store.number(Table::META, key(MetaKey::POLICY, 0));
}
inline bool hasHadPolicies(Store& store) {
  // As long as this is false, the default policy accepts every chain.
  return store.has(Table::META, key(MetaKey::POLICY, 0));
}

std::vector<StoragePolicy> policiesInUse(Store& store);
// Returns each value once, in ascending order. A command that changes the result raises the view's
// version.

bool isInUse(Store& store, StoragePolicy policy);
// Returns whether policiesInUse() has this policy.

std::optional<StoragePolicy> ownPolicy(Store& store, InodeId directory);
std::vector<InodeId> directoriesWithPolicies(Store& store, InodeId after, size_t max);
// The result is ordered by inode number.

struct NearestPolicy {
  InodeId directory;
  // The directory on which the policy is set. Zero means that the default applies.

  StoragePolicy policy;
};
using PolicyCache = Inherited<NearestPolicy>;
// It is valid until a directory moves or a policy changes.

NearestPolicy nearestPolicy(Store& store, InodeId directory, PolicyCache* cache = nullptr);

StoragePolicy policyOf(Store& store, InodeId ino, PolicyCache* cache = nullptr);
// Returns the policy for a directory's entries, or for a file's new blocks. For a file with several
// names, that is the strongest among policiesOfNames().

std::vector<StoragePolicy> policiesOfNames(Store& store, InodeId ino, PolicyCache* cache = nullptr);
// Returns one policy for each of the first kNamesFollowedMax directories in which the inode has a
// name.

InodeId nextDirectoryOf(Store& store, InodeId ino, InodeId after);
// Returns the next directory above the number `after` in which the inode has a name, or 0 if there
// is none. kNamesFollowedMax does not apply.

PoolId poolOf(Store& store, ChainId chain);
uint8_t replicasOf(Store& store, StoragePolicy policy);
// Returns the replica count that the policy asks for at present, which is never 0.

StoragePolicy strongestOf(Store& store, const std::vector<StoragePolicy>& policies);
// Returns the policy with the most replicas. Ties go to a policy that states its count, and then by
// class: SSDs, hard disks, auto. Returns the default policy if the list is empty.

Errno setOwnPolicy(Store& store, InodeId directory, std::optional<StoragePolicy> policy);
// Fails with NO_SPACE beyond kPoliciesMax. Removing a policy also removes its cold rule.

using ColdRulesInUse = std::set<std::pair<ErasureCode, uint8_t>>;
ColdRulesInUse coldRulesInUse(Store& store);
// Returns the code of each rule, with the replica count of the rule's policy. It reads all rules.
bool hasColdRules(Store& store);
ColdRule ownColdRule(Store& store, InodeId directory);  // Directory 0 is allowed, and has no rule.
ColdRule coldRuleIn(Store& store, InodeId directory);   // Returns the rule of the nearest policy.
void setOwnColdRule(Store& store, InodeId directory, ColdRule rule);

inline uint32_t coldThreshold(const Inode& file) {  // Blocks up to this length keep their replicas.
  return std::min(kSmallFileBytes, file.blockBytes / 16);
}
int64_t coldDueSec(const Inode& file, ColdRule rule);
// Returns the time from which the file is old enough to become cold.

uint32_t coldAboveBytes(Store& store, InodeId file, int64_t nowSec, PolicyCache* cache = nullptr);
// Returns the value for a PlacementRule: the file's coldThreshold() if the file is due under each
// of its names, and otherwise kNeverCold.

bool mayHoldBlocks(Store& store, InodeId ino);  // For a directory, this considers its whole tree.

struct OrphanPolicy {
  InodeId directory;  // The directory in which the file was created or lost its last name.
  StoragePolicy policy;
};
std::optional<OrphanPolicy> orphanPolicy(Store& store, InodeId ino);
// Returns nothing if the file has a name, if no directory had a policy when it became an orphan, or
// if it was removed under the default policy.

void noteOrphanPolicy(Store& store, const Inode& orphan, InodeId directory);
// Call this when the inode has lost its last name in `directory`, or was created there without a
// name. If the orphan is a directory, its own policy is removed.

void eraseOrphanPolicy(Store& store, InodeId ino);

struct CheckedPolicyRecord {
  bool isValid = true;
  uint64_t balance = 0;  // The balances of all records must add up to 0.
};
CheckedPolicyRecord checkPolicyRecord(Store& store, Bytes k);
// `k` may be any key of the table META.

}  // namespace dfs::meta
