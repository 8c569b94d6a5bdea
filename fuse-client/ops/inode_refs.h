#pragma once
// The kernel's references to inodes, and the pins by which the name server keeps a removed inode while it is in use (G4).
//
// Thread: the loop's. Owner: Client.
// Invariant: an inode is counted before anything waits between a reply that names it and the answer to the kernel.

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
    // One lookup. It is taken back unless keep() says that the kernel gets it.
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

  InodeId root() const { return root_; }  // as Vfs::root
  void setRoot(InodeId root) { root_ = root; }

  std::vector<InodeId> stillUsed(const std::vector<InodeId>& inos);
  // Of these removed inodes. Those in use are pinned from now on; the unpublished writes of the others are discarded.
  void releasePins();  // of inodes that the kernel does not know, for which no FORGET will come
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
