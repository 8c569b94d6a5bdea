#pragma once
// The storage policies of directories, and whether the cluster uses classes (J2, J4).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariants:
//   1. Only a directory that has a name, or the root, has a policy of its own.
//   2. A file without a name keeps the policy that it had, and that stays in use until the file is reaped.
//   3. Only a directory with a policy of its own has a cold rule.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "nameserver/meta/ancestors.h"

#include <set>

namespace dfs::meta {

inline bool usesClasses(Store& store) {
  return store.has(Table::META, key(MetaKey::USES_CLASSES));
}

inline uint64_t policyCount(Store& store) {  // of directories with their own
  return store.number(Table::META, key(MetaKey::POLICY, 0));
}
inline bool hasHadPolicies(Store& store) {  // otherwise the default accepts every chain
  return store.has(Table::META, key(MetaKey::POLICY, 0));
}

std::vector<StoragePolicy> policiesInUse(Store& store);
// Each value once, in ascending order. A command that changes the result moves the view.
bool isInUse(Store& store, StoragePolicy policy);  // one of these

std::optional<StoragePolicy> ownPolicy(Store& store, InodeId directory);
std::vector<InodeId> directoriesWithPolicies(Store& store, InodeId after, size_t max);  // in order

struct NearestPolicy {
  InodeId directory;  // that has it; 0: none has, and the default applies
  StoragePolicy policy;
};
using PolicyCache = Inherited<NearestPolicy>;  // valid until a directory moves or a policy changes
NearestPolicy nearestPolicy(Store& store, InodeId directory, PolicyCache* cache = nullptr);

StoragePolicy policyOf(Store& store, InodeId ino, PolicyCache* cache = nullptr);
// Of a directory's entries, or of a file's new blocks: the strongest among policiesOfNames().
std::vector<StoragePolicy> policiesOfNames(Store& store, InodeId ino, PolicyCache* cache = nullptr);
// One for each of the first kNamesFollowedMax directories in which it has a name.
InodeId nextDirectoryOf(Store& store, InodeId ino, InodeId after);  // of all these; 0: no further one

PoolId poolOf(Store& store, ChainId chain);
uint8_t replicasOf(Store& store, StoragePolicy policy);  // that it asks for now; never 0
StoragePolicy strongestOf(Store& store, const std::vector<StoragePolicy>& policies);
// The one with most replicas; then one that names their number; then SSDs, hard disks, auto. Of none: the default.

Errno setOwnPolicy(Store& store, InodeId directory, std::optional<StoragePolicy> policy);
// NO_SPACE: kPoliciesMax. Its cold rule goes with its policy.

using ColdRulesInUse = std::set<std::pair<ErasureCode, uint8_t>>;
ColdRulesInUse coldRulesInUse(Store& store);
// The code of each rule, with the replica count of its policy. It reads all rules.
bool hasColdRules(Store& store);
ColdRule ownColdRule(Store& store, InodeId directory);  // also of 0, which has none
ColdRule coldRuleIn(Store& store, InodeId directory);   // that of the nearest policy
void setOwnColdRule(Store& store, InodeId directory, ColdRule rule);

inline uint32_t coldThreshold(const Inode& file) {  // blocks up to this length keep their replicas
  return std::min(kSmallFileBytes, file.blockBytes / 16);
}
int64_t coldDueSec(const Inode& file, ColdRule rule);  // from then on it is old enough
uint32_t coldAboveBytes(Store& store, InodeId file, int64_t nowSec, PolicyCache* cache = nullptr);
// For a PlacementRule: its threshold, if it is due under each of its names, and else kNeverCold.

bool mayHoldBlocks(Store& store, InodeId ino);  // a file, or a directory with all below it

struct OrphanPolicy {
  InodeId directory;  // where it was created or lost its last name
  StoragePolicy policy;
};
std::optional<OrphanPolicy> orphanPolicy(Store& store, InodeId ino);
// None: it has a name, or no directory had a policy at that time, or it was removed under the default.
void noteOrphanPolicy(Store& store, const Inode& orphan, InodeId directory);
// It has lost its last name there, or was created there without one. A directory's own policy ends.
void eraseOrphanPolicy(Store& store, InodeId ino);

struct CheckedPolicyRecord {
  bool isValid = true;
  uint64_t balance = 0;  // over all records, these add up to 0
};
CheckedPolicyRecord checkPolicyRecord(Store& store, Bytes k);  // any key of META

}  // namespace dfs::meta
