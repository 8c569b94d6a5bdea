#pragma once
// Tracks the kernel's references to inodes, and the pins by which the name server keeps a removed
// inode while it is in use (G4).
//
// Thread: the loop's. Owner: Client.
// Invariant: when a server's reply names an inode for the kernel, the inode's lookup is counted
// before any wait.

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/block_id_cache.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class InodeRefs {
 public:
  InodeRefs(Env& env, Session& session, KernelCache& kernel, DirectoryLeases& directoryLeases,
            BlockIdCache& blockIds, Accesses& accesses, FileTable& files, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(InodeRefs);

  class Counted {
    // Counts one lookup. The destructor undoes that, unless keep() says that the kernel gets it.
   public:
    Counted(InodeRefs& refs, const Attr& attr);
    ~Counted() noexcept(false) {
      if (!kept_) refs_.forget(ino_, 1);
    }
    KJ_DISALLOW_COPY(Counted);
    void keep() { kept_ = true; }

   private:
    InodeRefs& refs_;
    const InodeId ino_;
    bool kept_ = false;
  };
  void forget(InodeId ino, uint64_t lookups);

  InodeId root() const { return root_; }  // See Vfs::root().
  void setRoot(InodeId root) { root_ = root; }

  std::vector<InodeId> stillUsed(const std::vector<InodeId>& inos);
  // Returns those of the removed inodes that are still in use, and pins them. The uncommitted
  // writes of the others are discarded.
  void releasePins();
  // Unpins the inodes that the kernel does not know, for which no FORGET will come.

  void sessionEnded();

 private:
  Task<void> sendUnpins();
  void forgetIfEvicted(InodeId ino);

  Env& env_;
  Session& session_;
  KernelCache& kernel_;
  DirectoryLeases& directoryLeases_;
  BlockIdCache& blockIds_;
  Accesses& accesses_;
  FileTable& files_;
  kj::TaskSet& tasks_;

  InodeId root_ = kRootInode;
  std::set<InodeId> unpins_;
  bool unpinning_ = false;
};

}  // namespace dfs
