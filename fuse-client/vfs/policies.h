#pragma once
// The storage policies of directories (docs/design/storage-classes.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.
// The caller must check whether the user may reach and read `directory`. All calls may fail with
// NOT_DIR or STALE.

#include "common/base/cold_rule.h"
#include "common/base/storage_policy.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct DirectoryPolicy {
  InodeId directory;
  // The directory that has the policy. Zero if none has, and the default applies.

  std::string path;  // In a list, relative to the requested directory: "a/b" or empty.
  StoragePolicy policy;

  uint64_t misplacedBytes = 0;
  // Of live files under the policy, as of the leader's last scan (J6).

  uint64_t underReplicatedBytes = 0;
  // The part of these that has fewer replicas than the policy asks for.

  bool isScanned = false;  // If false, these two may be too low.
  ColdRule cold = {};
  ColdProgress coldProgress = {};

  bool hidesFigures = false;
  // The figures are withheld, because they count files that this user or machine may not list.
};

struct PolicyPlan {
  StoragePolicy policy;  // The policy that applies after the change.
  PolicyOutlook before, after;
  ColdRule cold = {};  // The cold rule that applies after the change.
  ColdOutlook coldBefore = {}, coldAfter = {};
  uint8_t nameServers = 0;  // Zero if not known.
};

struct ColdChange {
  std::optional<ColdRule> rule = {};  // If unset, the rule that applies there at present is kept.
  std::optional<ColdRule> expected = {};  // Checked like the `expected` policy of set().
};

struct FilePlacement {
  // The byte counts are what the file's blocks take, without holes and replicas.
  StoragePolicy policy;  // The policy that applies to the file.
  uint64_t bytes = 0;
  uint64_t misplacedBytes = 0;  // In pools that the policy does not accept.
  uint64_t underReplicatedBytes = 0;
  // The part of these that has fewer replicas than the policy asks for.
};

struct ConversionStep {
  uint64_t bytes = 0;            // The misplaced bytes that this call has moved.
  std::optional<uint64_t> next;  // The offset for the next call. Unset when the file is done.
};

class Policies {
 public:
  virtual ~Policies() noexcept(false) = default;

  virtual kj::Promise<Outcome<DirectoryPolicy>> nearest(InodeId directory) = 0;
  // Returns the policy that applies to the directory's entries.
  virtual kj::Promise<Outcome<std::vector<DirectoryPolicy>>> list(InodeId directory,
                                                                  Caller caller) = 0;
  // Returns the policies at and below the directory that the user can reach, in no order.

  virtual kj::Promise<Outcome<PolicyPlan>> plan(InodeId directory,
                                                std::optional<StoragePolicy> policy,
                                                std::optional<ColdRule> cold = {}) = 0;
  // Returns what set() would do. Anybody may ask.
  virtual kj::Promise<Errno> set(InodeId directory, std::optional<StoragePolicy> policy,
                                 std::optional<StoragePolicy> expected, Caller caller,
                                 ColdChange cold = {}) = 0;
  // Gives the directory a policy of its own, or removes it. The policy applies to blocks that are
  // written afterwards. The cold rule is a part of the policy, and applies to existing blocks too
  // (Z3).
  // Fails with CHANGED if `expected` is given and is not the policy that applies there at present.
  // Fails with RANGE if the hardware cannot meet the policy, as plan() explains, but never for a
  // removal. Fails with INVAL unless the policy isValid(), with NO_SPACE beyond kPoliciesMax
  // policies, and with PERM or BUSY as Quotas::set() does.

  // These two take a regular file, which need not be open. Other inodes fail with IS_DIR or INVAL.
  virtual kj::Promise<Outcome<FilePlacement>> placement(InodeId file) = 0;
  // Reports the committed state. It recalls no lease, so it does not wait for a mount that writes
  // the file.
  virtual kj::Promise<Outcome<ConversionStep>> convert(InodeId file, uint64_t offset,
                                                       FileHandle keeper) = 0;
  // Moves the next few misplaced blocks from `offset` on (0 at first) to the policy's pools, and
  // commits them (J7). Contents, times and mode do not change, so it works in a mirror too. The
  // caller must check that the user is an administrator. After an error or a crash each block is
  // the old or the new one, and the call may be repeated. Several files may be converted at once.
  //
  // `keeper` is an unnamed file, from Vfs::create() with an empty name, that is used for nothing
  // else. The replaced blocks are appended to it by reference, so they exist until it is released
  // and forgotten. One keeper serves any number of files. Release it after a metadata backup. While
  // it has the attribute kKeeperMark, it outlasts even the session, until the leader's next backup.
  //
  // Fails with BUSY if a mount that holds the file does not answer; that mount is not evicted.
  // Fails with NO_SPACE if the policy's pools are full, and with AGAIN if no chain serves that has
  // the old block, or that could take the new one. Fails with IO if a block is unreadable, or if
  // the session has ended, which makes the keeper unusable.
};

}  // namespace dfs
