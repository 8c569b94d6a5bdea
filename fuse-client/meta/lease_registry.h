#pragma once
// The state of this mount's file leases, by inode. The file layer acquires and releases them; the
// metadata layer below it reads them to decide what it can answer locally (D1).
//
// Thread: the loop's. Owner: Client.
// Invariant: it has one entry for each File in the FileTable.

#include "common/base/ids.h"
#include "fuse-client/meta/file_lease.h"

#include <unordered_map>

namespace dfs {

class LeaseRegistry {
 public:
  kj::Own<FileLease> add(InodeId ino);  // The new lease is not held yet.
  void remove(InodeId ino) { leases_.erase(ino.value); }

  bool isHeld(InodeId ino) const;
  bool isExclusive(InodeId ino) const;  // The lease is held, and not recalled.
  bool isInUse(InodeId ino) const;      // The lease is held, requested or being returned.
  std::optional<LinkRule>* linkRule(InodeId ino);  // Returns null if the inode has no entry.
  void invalidateAttributes(InodeId ino);
  // Invalidates the attributes that are cached under the inode's lease, if any.

 private:
  std::unordered_map<uint64_t, kj::Own<FileLease>> leases_;
};

}  // namespace dfs
