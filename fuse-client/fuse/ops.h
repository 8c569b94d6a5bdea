#pragma once
// The table of FUSE operations: each call of the kernel becomes a call of the Vfs and one reply.
//
// Thread: the loop's. Owner: Mount; outlives the channel.
// No attribute, entry or page outlives the next question, but for the timeouts that the Vfs gives to names and attributes (V4, V5). The
// kernel's page cache stays on (AUTO_INVAL_DATA; the Vfs drops pages itself when contents have changed).

#include "common/base/limits.h"
#include "common/status/mount.h"
#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/fuse/edge_observer.h"
#include "fuse-client/fuse/name_listings.h"
#include "fuse-client/fuse/program_names.h"
#include "fuse-client/fuse/read_replies.h"
#include "fuse-client/fuse/rename_guard.h"
#include "fuse-client/fuse/request.h"
#include "fuse-client/fuse/request_counts.h"
#include "fuse-client/fuse/request_pacer.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class InodeProbe;

class FuseOps {
 public:
  FuseOps(Vfs& vfs, kj::Timer& timer, CallerStatus& callers);
  ~FuseOps() noexcept(false);
  KJ_DISALLOW_COPY(FuseOps);

  static const fuse_lowlevel_ops& table();
  // Its userdata is a FuseOps.
  Errno takeUnreportedSyncError() { return std::exchange(unreportedSyncError_, Errno::OK); }
  // Of the sync before an unmount (statfs), whose caller ignores errors. The next fsync of the root takes it too.

  // The work behind each operation, by file: ops_names.cc, ops_attributes.cc, ops_file.cc, ops_directory.cc, ops_locks.cc,
  // ops_xattrs.cc.
  Task<void> lookup(Request& r, fuse_ino_t parent, std::string name);
  Task<void> mknod(Request& r, fuse_ino_t parent, std::string name, mode_t mode, dev_t rdev);
  Task<void> mkdir(Request& r, fuse_ino_t parent, std::string name, mode_t mode);
  Task<void> symlink(Request& r, std::string target, fuse_ino_t parent, std::string name);
  Task<void> link(Request& r, InodeId ino, fuse_ino_t parent, std::string name);
  Task<void> unlink(Request& r, InodeId parent, std::string name);
  Task<void> rmdir(Request& r, InodeId parent, std::string name);
  Task<void> rename(Request& r, fuse_ino_t from, std::string fromName, fuse_ino_t to,
                    std::string toName, uint32_t flags);
  Task<void> readlink(Request& r, InodeId ino);

  Task<void> getattr(Request& r, fuse_ino_t node, kj::Maybe<FileHandle> toRead);
  Task<void> statx(Request& r, InodeId ino);
  Task<void> setattr(Request& r, InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle);
  Task<void> statfs(Request& r, InodeId ino);

  Task<void> setxattr(Request& r, InodeId ino, std::string name, kj::Array<kj::byte> value,
                      int flags);
  Task<void> getxattr(Request& r, InodeId ino, std::string name, size_t room);
  Task<void> listxattr(Request& r, InodeId ino, size_t room);
  // room 0: how much there is. RANGE: more than that.
  Task<void> removexattr(Request& r, InodeId ino, std::string name);

  Task<void> create(Request& r, fuse_ino_t parent, std::string name, mode_t mode, fuse_file_info fi);
  Task<void> open(Request& r, InodeId ino, fuse_file_info fi);
  Task<void> read(Request& r, FileHandle handle, uint64_t offset, uint32_t bytes, ReadHow how);
  Task<void> write(Request& r, FileHandle handle, uint64_t offset, kj::Array<kj::byte> data,
                   WriteHow how);
  Task<void> flush(Request& r, FileHandle handle, uint64_t lockOwner);
  Task<void> release(Request& r, FileHandle handle);
  Task<void> fsync(Request& r, InodeId ino, bool dataOnly, FileHandle handle = 0);
  Task<void> syncfs(Request& r, bool isUnmount);  // for SYNCFS and DESTROY (Y5)

  Task<void> getlk(Request& r, FileHandle handle, FileLock lock);
  Task<void> lock(Request& r, FileHandle handle, FileLock lock, bool wait,
                  kj::Promise<void> interrupted);

  // ops_space.cc
  Task<void> fallocate(Request& r, FileHandle handle, int mode, uint64_t offset, uint64_t bytes);
  Task<void> seek(Request& r, FileHandle handle, uint64_t offset, int whence);
  Task<void> copyRange(Request& r, FileHandle from, uint64_t fromOffset, FileHandle to,
                       uint64_t toOffset, uint64_t bytes);

  Task<void> opendir(Request& r, InodeId ino, fuse_file_info fi);
  Task<void> readdir(Request& r, fuse_ino_t node, DirHandle handle, uint64_t cookie, size_t bytes,
                     bool plus);
  void releasedir(DirHandle handle) { vfs_.releasedir(handle); }
  void forget(fuse_ino_t node, uint64_t lookups);
  bool refusesStandIn(fuse_req_t req, fuse_ino_t node);  // true: the request is answered

  // The kernel's numbers of inodes are ours, but that its 1 is the root of the mount, whichever
  // directory of the cluster that is, and that a directory may have several (DirectoryPlaces). In
  // st_ino stands the cluster's number.
  InodeId inode(fuse_ino_t node) const {
    return node == FUSE_ROOT_ID ? vfs_.root() : inodeOfNode(node);
  }

  DirectoryPlaces& places() { return places_; }
  void setObserver(EdgeObserver& observer) {
    observer_ = &observer;
  }  // it outlives the channel's requests
  EdgeObserver* observer() { return observer_; }
  void countedBy(const RequestCounts& requests) { serving_.open.countedBy(requests); }
  // Outlives this object's work.
  void setProbe(InodeProbe& probe) { probe_ = &probe; }  // likewise
  void setReplies(ReadReplies& replies) { replies_ = &replies; }  // likewise; REQUIRES: countedBy()
  InodeProbe* probe() { return probe_; }
  void setMaxRead(uint32_t bytes) { maxRead_ = bytes; }  // the mount option, which INIT must repeat
  uint32_t maxRead() const { return maxRead_; }
  void setSelinux(bool mayBeOn) { maySelinuxBeOn_ = mayBeOn; }  // on this machine
  void setDescription(std::string json) { description_ = kj::mv(json); }  // for kDescriptionName
  status::Mount statistics();
  // For kStatisticsName.
  void count(const fuse_ctx& caller, const LoadCounts& counts) {
    vfs_.countLoad(caller.uid, programs_.of(caller.pid, serving_.timer.now()), counts);
  }
  Serving& serving() { return serving_; }
  RequestPacer& pacer() { return pacer_; }
  void stop();
  // Drops all work under way: each request is answered with EIO, and so is each that comes later.
  // REQUIRES: not called by that work.

  void save(schema::FuseState::Builder to) const;  // REQUIRES: only lock waits are in progress
  void restore(schema::FuseState::Reader from);
  void recordIn(Recorder recorder);  // REQUIRES: there is a probe

 private:
  Task<void> addLockHolders(status::Mount& mount, uint32_t uid);
  // For the waits of that user; for root, of all. REQUIRES: `mount` is from statistics() just now.
  Task<void> syncForUmount();
  kj::Promise<Outcome<Attr>> getattrOfRoot(int32_t tid);
  // Neither keeps umount(8) waiting for the servers of an idle mount.

  RenameGuard::Asker askerOf(const fuse_ctx& by) const {
    return {by.pid, by.uid, serving_.timer.now()};
  }
  Caller callerOf(const Request& r, bool withRights = true);
  enum class Change { NAME, ATTRIBUTES };
  Caller changerOf(const Request& r, Change change);
  void trustKernelForRoot(Caller& caller, Change change);
  Caller openerOf(const Request& r, bool withRights = true);  // REQUIRES: it is being dispatched
  void replyEntry(Request& r, Outcome<Attr> made, fuse_ino_t parent, const std::string& name,
                  bool isNew = true);
  void noteTimeouts(int32_t tid, const fuse_entry_param& told, InodeId ino);
  // After the answer, which says that the inode has a name there.
  double nameTimeoutSec(fuse_ino_t parent, const std::string& name, InodeId ino);
  // As Vfs::nameTimeoutMs.
  double timeoutSec(fuse_ino_t node, Attr& attr);
  // Of the attributes of an answer to GETATTR, or to a LOOKUP: the kernel takes others whatever has ended meanwhile. They may become newer.

  Vfs& vfs_;
  CallerStatus& callers_;
  ProgramNames programs_{callers_};
  EdgeObserver* observer_ = nullptr;
  InodeProbe* probe_ = nullptr;
  ReadReplies* replies_ = nullptr;
  uint32_t maxRead_ = 0;
  bool maySelinuxBeOn_ = true;
  DirectoryPlaces places_;
  NameListings nameListings_;
  std::string description_;
  Errno unreportedSyncError_ = Errno::OK;
  Serving serving_;
  RenameGuard renames_{vfs_, serving_.timer, callers_};
  RequestPacer pacer_{vfs_, serving_.timer, callers_};
};

FileLock posixLock(const struct flock& lock, uint64_t owner);
FileLock flockLock(int operation, uint64_t owner, uint32_t pid);  // LOCK_SH, LOCK_EX or LOCK_UN
struct stat toStat(const Attr& attr);
fuse_entry_param toEntry(const Attr& attr);
mode_t modeOf(const Attr& attr);  // with the type's bits
mode_t typeBits(schema::Kind kind);
schema::Kind kindOf(mode_t mode);  // NONE: not a type

}  // namespace dfs
