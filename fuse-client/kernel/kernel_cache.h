#pragma once
// Tracks the metadata that the kernel caches for this mount: its references to inodes, and the
// names and attributes that it may use without asking (V4, V5). The kernel's pages are tracked per
// file (file/kernel_file.h).
//
// Thread: the loop's. Owner: Client. Until connect() there is no kernel, and nothing gets a
// timeout.

#include "fuse-client/kernel/inode_map.h"
#include "fuse-client/kernel/kernel_names.h"
#include "fuse-client/kernel/kernel_timeouts.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class KernelCache {
 public:
  explicit KernelCache(Clock& clock);
  KJ_DISALLOW_COPY(KernelCache);

  void connect(KernelCaches& kernel);
  void connect(Callers& callers);
  kj::Maybe<KernelCaches&> caches() { return caches_; }
  kj::Maybe<Callers&> callers() { return callers_; }

  InodeMap& inodes() { return inodes_; }
  KernelNames& names() { return names_; }
  KernelTimeouts& directoryTimeouts() { return directoryTimeouts_; }
  KernelTimeouts& fileTimeouts() { return fileTimeouts_; }  // For all but directories.
  KernelTimeouts& timeouts(schema::Kind kind) {
    return kind == schema::Kind::DIRECTORY ? directoryTimeouts_ : fileTimeouts_;
  }

  kj::Promise<void> invalidateFile(InodeId ino);  // Invalidates the file's attributes.
  void invalidateForOthers(InodeId ino);
  // Invalidates the inode's attributes and ACLs, before another mount may change them.

  void invalidateAll();
  void renewed(uint64_t rightEndsMs);
  // Sets when the right to answer from the metadata cache ends (M2).

  void mayHaveAcl(InodeId ino, bool isWatched);  // See KernelTimeouts::mayHaveAcl().
  bool forget(InodeId ino, uint64_t lookups);    // See InodeMap::forget().
  void assumeUnknownTimeouts();
  // Makes invalidated() wait out any timeouts that a crashed process may have given.

  kj::Promise<void> invalidated();
  // Resolves when all invalidations that began before this call have taken effect.

 private:
  Clock& clock_;
  uint64_t unknownUntilMs_ = 0;
  kj::Maybe<KernelCaches&> caches_;
  kj::Maybe<Callers&> callers_;
  InodeMap inodes_;
  KernelTimeouts directoryTimeouts_;
  KernelTimeouts fileTimeouts_;
  KernelNames names_;
};

}  // namespace dfs
