#pragma once
// The files that this mount has state for, and its open file handles. It makes no RPCs.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. There is one File for an inode, and it stays while it is open, leased, busy or has an error to report.
//   2. A handle's number is never 0 and is not used again.

#include "fuse-client/file/file.h"
#include "fuse-client/file/recent_writes.h"
#include "fuse-client/remote/cluster_clock.h"

#include <map>
#include <set>
#include <vector>

namespace dfs {

class FileTable {
 public:
  FileTable(ClusterClock& clock, const InodeMap& inodes, kj::TaskSet& tasks,
            uint64_t recentWriteBytes = 0)
      : clock_(clock),
        inodes_(inodes),
        window_(clock),
        recentWrites_(recentWriteBytes),
        kernel_{clock, window_, tasks, nullptr} {}
  KJ_DISALLOW_COPY(FileTable);

  void connect(KernelCaches& kernel) { kernel_.caches = kernel; }
  bool hasKernel() const { return kernel_.caches != nullptr; }
  void beginClosing() {
    kernel_.closing = true;
  }  // the tasks are about to be cancelled: no new ones may start
  bool closing() const { return kernel_.closing; }
  WriteWindow& window() { return window_; }
  RecentWrites& recentWrites() { return recentWrites_; }

  // --- files
  File* find(InodeId ino);
  kj::Own<File> get(InodeId ino);  // creates it if need be
  kj::Own<File> unlisted(InodeId ino) {
    return kj::refcounted<File>(ino, kernel_);
  }                          // find() does not return it
  std::vector<File*> all();  // by inode number; valid until the next wait
  size_t size() const { return files_.size(); }
  void evictIfUnused(File& file);  // REQUIRES: file.idle()

  // --- handles
  struct Handle {
    kj::Own<File> file;
    int flags;
    uint64_t era;  // in which it was opened
    bool direct;   // Vfs::Opened::direct
  };
  uint64_t newHandleNumber() { return nextHandle_++; }  // for directories too
  FileHandle open(Handle handle);
  Handle* findHandle(FileHandle handle);
  bool close(FileHandle handle);  // false: there is none
  size_t handleCount() const { return handles_.size(); }

  // --- writes
  void noteWriting(File& file);  // a write has begun
  void noteWritten(File& file);
  void noteModified(File& file, bool append = false);
  // Once for each call, before it is answered: whatever its program does next has a later time.
  void noteApplied(File& file,
                   const kj::Maybe<capnp::Response<schema::Session::ApplyResults>>& reply);
  // A command of this mount has changed the published contents.
  Time nextMtime(File& file);
  bool anyUnsaved();  // or has an error that was not reported

  // --- leases
  bool holds(InodeId ino);  // and it is not recalled
  void dropLease(File& file);
  uint64_t leaseDrops() const { return leaseDrops_; }  // for FileLease::droppedAfter

  // --- pages of an ended session, which must be gone before the next one tells any attributes (S3)
  void dropStalePages(File& file);
  bool hasStalePages() const { return staleDrops_ > 0; }
  kj::Promise<void> nextStaleDrop() { return staleDropped_.next(); }

 private:
  ClusterClock& clock_;
  const InodeMap& inodes_;
  WriteWindow window_;
  RecentWrites recentWrites_;
  KernelSide kernel_;
  std::map<InodeId, kj::Own<File>> files_;
  std::map<FileHandle, Handle> handles_;
  uint64_t nextHandle_ = 1;
  std::set<InodeId> written_;  // since they were last seen clean
  uint64_t leaseDrops_ = 0;
  uint32_t staleDrops_ = 0;
  Signal staleDropped_;
};

}  // namespace dfs
