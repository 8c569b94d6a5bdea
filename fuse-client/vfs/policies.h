#pragma once
// The storage policies of directories (docs/design/storage-classes.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// Whether the user may reach and read `directory` is the caller's to check. All calls: NOT_DIR,
// STALE; NOT_SUP: the name servers are too old, or for a change the metadata format is.

#include "common/base/storage_policy.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct DirectoryPolicy {
  InodeId directory;  // that has the policy; 0: none has, and the default applies
  std::string path;   // in a list: from the directory that was asked about, "a/b" or empty
  StoragePolicy policy;
  uint64_t misplacedBytes = 0;        // of live files under it, as of the leader's last scan (J6)
  uint64_t underReplicatedBytes = 0;  // of these, with fewer replicas than it asks for
  bool isScanned = false;             // otherwise these two may be too low
};

struct PolicyPlan {
  StoragePolicy policy;  // that applies after the change
  PolicyOutlook before, after;
};

class Policies {
 public:
  virtual ~Policies() noexcept(false) = default;

  virtual kj::Promise<Outcome<DirectoryPolicy>> nearest(InodeId directory) = 0;
  // The one that applies to its entries.
  virtual kj::Promise<Outcome<std::vector<DirectoryPolicy>>> list(InodeId directory,
                                                                  Caller caller) = 0;
  // Those at and below the directory that the user can reach, in no order.

  virtual kj::Promise<Outcome<PolicyPlan>> plan(InodeId directory,
                                                std::optional<StoragePolicy> policy) = 0;
  // What set() would do. Anybody may ask.
  virtual kj::Promise<Errno> set(InodeId directory, std::optional<StoragePolicy> policy,
                                 std::optional<StoragePolicy> expected, Caller caller) = 0;
  // Gives the directory a policy of its own, or removes it. It applies to blocks that are written
  // afterwards. An older format is raised if all name servers can read the new one.
  // CHANGED: `expected` is given, and is not the policy that applies there now. RANGE: the hardware
  // cannot meet the policy, as plan() explains; never for a removal. PERM, BUSY: as of Quotas::set().
  // INVAL: not isValid(). NO_SPACE: kPoliciesMax.
};

}  // namespace dfs
