#pragma once
// Makes system calls on the mount's own files, to do what no FUSE notification can (V7): read the
// kernel's size of a file, lower that size, and take the inode lock.
//
//   statx(AT_STATX_DONT_SYNC)   returns the cached size, without a request
//   statx(AT_STATX_FORCE_SYNC)  sends a GETATTR, and returns when its reply has been applied
//   chown(-1, -1)               sends a SETATTR under the inode lock, which is held until the reply
//
// Their requests are recognized by thread id and answered here; the Vfs never sees them. A file is
// opened by handle, or without CAP_DAC_READ_SEARCH by a name that exists only for these threads.
// Both work for deleted files. Nothing stays open between calls, so the mount is not kept busy.
//
// Thread: the loop's; the calls run on those of DropThreads. Owner: Invalidator.

#include "common/host/mounts.h"
#include "fuse-client/fuse/drop_threads.h"
#include "fuse-client/fuse/request.h"
#include "fuse-client/vfs/state_transfer.h"

#include <map>
#include <memory>
#include <set>

namespace dfs {

class InodeProbe {
 public:
  InodeProbe(fuse_session* session, KernelCaches& kernel, kj::Timer& timer);
  ~InodeProbe() noexcept(false);
  KJ_DISALLOW_COPY(InodeProbe);

  void mounted(const MountLine& mount) { mount_ = mount; }
  // No file can be opened before this call.

  void end();  // Works like DropThreads::end(), and releases all inode locks.
  bool ended() const { return threads_.ended(); }
  bool idle() const { return threads_.idle(); }
  bool isOwnThread(int32_t tid) { return jobOf(tid) != nullptr; }
  void save(schema::FuseState::Builder to) const;
  void restore(schema::FuseState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

  // KernelCaches describes these four.
  Task<std::optional<uint64_t>> cachedSize(InodeId ino);
  Task<bool> offerAttributes(InodeId ino, uint64_t size, kj::Maybe<Attr> others);
  void withdrawOffers(InodeId ino);
  Task<kj::Own<InodeHold>> lockInode(InodeId ino);

  // These return true if the request comes from one of the probe's calls, and is answered here.
  bool lookup(fuse_req_t req);
  bool getattr(fuse_req_t req, fuse_ino_t node);
  bool setattr(fuse_req_t req);
  bool getxattr(fuse_req_t req, fuse_ino_t node);
  uint64_t forget(fuse_ino_t node, uint64_t lookups);
  // Subtracts the probe's own lookups, and returns the rest, which the Vfs has counted.

 private:
  struct Inode;
  struct Job;
  struct Progress;

  Task<kj::Own<Inode>> open(InodeId ino);  // Yields null if the file cannot be opened.
  kj::Promise<void> start(kj::Own<Job> job, kj::Function<void(Progress&)> call);
  Job* jobOf(fuse_req_t req) { return jobOf(fuse_req_ctx(req)->pid); }
  Job* jobOf(int32_t tid);
  Task<void> answerAlias(kj::Own<Request> request, InodeId ino);
  void setAliasCount(fuse_ino_t node, uint64_t count);

  fuse_session* const session_;
  KernelCaches& kernel_;
  kj::Timer& timer_;
  Recorder recorder_;
  std::optional<MountLine> mount_;
  std::map<InodeId, Inode*> inodes_;  // The files that are open or being opened.
  std::map<fuse_ino_t, uint64_t> aliasCount_;
  // The lookups that the kernel has counted for the names by which the probe opens files.

  DropThreads threads_{UINT32_MAX};  // Unlimited, because a call may wait for a later call.
  std::vector<kj::Own<Job>> jobs_;   // Each job stays until its call has returned.
  std::set<Job*> offers_;            // The offers that have not been withdrawn.
};

}  // namespace dfs
