#pragma once
// The usage of directory trees, and quotas on it (docs/design/quotas.md).
//
// Thread: the loop's. Owner: the Vfs. Calls wait and may be given up as the Vfs's own.
// Whether the user may reach and read `directory` is the caller's to check. All calls: NOT_DIR,
// STALE.

#include <map>

#include "common/base/usage.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct DirectoryUsage {
  InodeId directory;
  std::string path;  // in a list: from the directory that was asked about, "a/b" or empty
  Usage used;
  Usage limit;           // of its own quota; 0: none
  bool complete = true;  // false: an upgraded cluster is still counting, so `used` is too low
  uint64_t metadataBytes = 0, metadataLimitBytes = 0;  // 0 unless its own quota limits metadata
  bool isDefault = false;                              // `limit` is its parent's eachLimit
  Usage eachLimit = {};  // for each subdirectory without a quota of its own
};

inline bool exceeds(const Usage& used, const Usage& limit) {  // a limit of 0 is none
  return (limit.bytes != 0 && used.bytes > limit.bytes) ||
         (limit.inodes != 0 && used.inodes > limit.inodes);
}

class Quotas {
 public:
  virtual ~Quotas() noexcept(false) = default;

  enum class Freshness {
    COMMITTED,  // disturbs nobody, and may lack the writes of the last five seconds
    CURRENT,    // recalls the leases in the tree first, for three seconds at most
  };
  virtual kj::Promise<Outcome<DirectoryUsage>> usage(InodeId directory, Freshness freshness) = 0;
  // One RPC, whatever the size of the tree.

  virtual kj::Promise<Outcome<std::vector<DirectoryUsage>>> list(InodeId directory,
                                                                 Caller caller) = 0;
  // The quotas at and below the directory that the user can reach, in no order.
  virtual kj::Promise<Outcome<std::vector<DirectoryUsage>>> listWithDefaults(InodeId directory,
                                                                             Caller caller) = 0;
  // Also the directories that have only an eachLimit.

  using ByOwner = std::map<uint32_t, Usage>;  // by uid
  virtual kj::Promise<Outcome<ByOwner>> history(InodeId directory, Caller caller) = 0;
  // What the trash and old versions below it take; `inodes` counts entries. Only an administrator
  // is told of other owners. The name server reads all history of the cluster for it.

  virtual kj::Promise<Errno> set(InodeId directory, Usage limit, Caller caller) = 0;
  // Replaces both limits; two zeros remove the quota. A limit may lie below the usage.
  // PERM: not an administrator, who is root or the owner of the cluster's root directory, on an
  // unrestricted machine. INVAL: above kQuotaLimitMax. NO_SPACE: kQuotasMax. BUSY: clients did not
  // return their leases within 20 seconds.
  virtual kj::Promise<Errno> setDefault(InodeId directory, Usage eachLimit, Caller caller) = 0;
  // Likewise (Q10). OVERFLOW: the directory has more than kQuotasMax entries.
};

}  // namespace dfs
