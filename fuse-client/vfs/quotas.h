#pragma once
// The usage of directory trees, and quotas on it (docs/design/quotas.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait, and may be cancelled, like those of the Vfs.
// The caller must check whether the user may reach and read `directory`. All calls may fail with
// NOT_DIR or STALE.

#include <map>

#include "common/base/usage.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct DirectoryUsage {
  InodeId directory;
  std::string path;  // In a list, relative to the requested directory: "a/b" or empty.
  Usage used;
  Usage limit;  // Of the directory's own quota. Zero means no limit.
  bool complete = true;
  // False while an upgraded cluster is still counting, so that `used` is too low.

  uint64_t metadataBytes = 0, metadataLimitBytes = 0;
  // Both are 0 unless the directory's own quota limits metadata.

  bool isDefault = false;  // `limit` is the parent's eachLimit.
  Usage eachLimit = {};    // The limit for each subdirectory without a quota of its own.
};

inline bool exceeds(const Usage& used, const Usage& limit) {  // A limit of 0 means no limit.
  return (limit.bytes != 0 && used.bytes > limit.bytes) ||
         (limit.inodes != 0 && used.inodes > limit.inodes);
}

class Quotas {
 public:
  virtual ~Quotas() noexcept(false) = default;

  enum class Freshness {
    COMMITTED,  // Disturbs nobody, and may lack the writes of the last five seconds.
    CURRENT,    // Recalls the leases in the tree first, for three seconds at most.
  };
  virtual kj::Promise<Outcome<DirectoryUsage>> usage(InodeId directory, Freshness freshness) = 0;
  // Takes one RPC, whatever the size of the tree.

  virtual kj::Promise<Outcome<std::vector<DirectoryUsage>>> list(InodeId directory,
                                                                 Caller caller) = 0;
  // Returns the quotas at and below the directory that the user can reach, in no order.
  virtual kj::Promise<Outcome<std::vector<DirectoryUsage>>> listWithDefaults(InodeId directory,
                                                                             Caller caller) = 0;
  // Like list(), but includes the directories that have only an eachLimit.

  using ByOwner = std::map<uint32_t, Usage>;  // By uid.
  virtual kj::Promise<Outcome<ByOwner>> history(InodeId directory, Caller caller) = 0;
  // Returns what the trash and the old versions below the directory take; `inodes` counts entries.
  // Only an administrator is told of other owners. The name server reads the cluster's whole
  // history for this.

  virtual kj::Promise<Errno> set(InodeId directory, Usage limit, Caller caller) = 0;
  // Replaces both limits; two zeros remove the quota. A limit may lie below the usage.
  // Fails with PERM unless the caller is an administrator, that is, root or the owner of the
  // cluster's root directory, on an unrestricted machine. Fails with INVAL for a limit above
  // kQuotaLimitMax, with NO_SPACE beyond kQuotasMax quotas, and with BUSY if clients did not return
  // their leases within 20 seconds.
  virtual kj::Promise<Errno> setDefault(InodeId directory, Usage eachLimit, Caller caller) = 0;
  // Like set(), for the default quota of the subdirectories (Q10). Fails with OVERFLOW if the
  // directory has more than kQuotasMax entries.
};

}  // namespace dfs
