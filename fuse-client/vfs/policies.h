#pragma once
// The storage policies of directories (docs/design/storage-classes.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// Whether the user may reach and read `directory` is the caller's to check. All calls: NOT_DIR,
// STALE.

#include "common/base/cold_rule.h"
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
  ColdRule cold = {};
  ColdProgress coldProgress = {};
  bool hidesFigures = false;  // they count files that this user or machine may not list
};

struct PolicyPlan {
  StoragePolicy policy;  // that applies after the change
  PolicyOutlook before, after;
  ColdRule cold = {};  // likewise
  ColdOutlook coldBefore = {}, coldAfter = {};
  uint8_t nameServers = 0;  // 0: not known
};

struct ColdChange {
  std::optional<ColdRule> rule = {};      // none: the one that applies there now
  std::optional<ColdRule> expected = {};  // like the expected policy
};

struct FilePlacement {
  // Bytes are those that the file's blocks take, without holes and replicas.
  StoragePolicy policy;  // that applies to the file
  uint64_t bytes = 0;
  uint64_t misplacedBytes = 0;        // in pools that the policy does not accept
  uint64_t underReplicatedBytes = 0;  // of these, with fewer replicas than it asks for
};

struct ConversionStep {
  uint64_t bytes = 0;            // of the misplaced ones, moved by this call
  std::optional<uint64_t> next;  // the offset for the next call; null: the file is done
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
                                                std::optional<StoragePolicy> policy,
                                                std::optional<ColdRule> cold = {}) = 0;
  // What set() would do. Anybody may ask.
  virtual kj::Promise<Errno> set(InodeId directory, std::optional<StoragePolicy> policy,
                                 std::optional<StoragePolicy> expected, Caller caller,
                                 ColdChange cold = {}) = 0;
  // Gives the directory a policy of its own, or removes it. It applies to blocks that are written
  // afterwards.
  // CHANGED: `expected` is given, and is not the policy that applies there now. RANGE: the hardware
  // cannot meet the policy, as plan() explains; never for a removal. PERM, BUSY: as of Quotas::set().
  // INVAL: not isValid(). NO_SPACE: kPoliciesMax.
  // The cold rule is a part of the policy, and applies to existing blocks too (Z3).

  // These two take a regular file, which need not be open: otherwise IS_DIR or INVAL.
  virtual kj::Promise<Outcome<FilePlacement>> placement(InodeId file) = 0;
  // As committed. It recalls nothing, so it does not wait for a mount that writes the file.
  virtual kj::Promise<Outcome<ConversionStep>> convert(InodeId file, uint64_t offset,
                                                       FileHandle keeper) = 0;
  // Moves the next few misplaced blocks from that offset on (0 at first) to the policy's pools, and
  // commits them (J7). Contents, times and mode stay, also in a mirror. It is for administrators,
  // which the caller checks. After an error or a crash each block is the old or the new one, and
  // the call may be repeated. Several files may be converted at once.
  // keeper: an unnamed file, from Vfs::create() with an empty name, that serves nothing else. The
  // replaced blocks are appended to it by reference, so they exist until it is released and
  // forgotten. One serves any number of files. Release it after a metadata backup. While it has
  // kKeeperMark, it outlasts even the session until the leader's next backup.
  // BUSY: a mount that holds the file does not answer; it is not evicted. NO_SPACE: the policy's
  // pools are full. AGAIN: no chain serves that has the old block, or that could take the new one.
  // IO: a block is unreadable, or the session has ended, and with it the use of the keeper.
};

}  // namespace dfs
