#pragma once
// The files that this mount has state for, and its open file handles. It makes no RPCs.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. An inode has one File, which stays while it is open, leased, busy or has an error to report.
//      Otherwise only a summary of the kernel's pages is kept, from which find() makes the File
//      again.
//   2. A handle's number is never 0 and is not used again.

#include "fuse-client/file/file.h"
#include "fuse-client/file/recent_writes.h"
#include "fuse-client/meta/lease_registry.h"
#include "fuse-client/remote/cluster_clock.h"

#include <map>
#include <set>
#include <vector>

namespace dfs {

class FileTable {
 public:
  FileTable(ClusterClock& clock, InodeMap& inodes, LeaseRegistry& leases, kj::TaskSet& tasks,
            uint64_t recentWriteBytes = 0, KernelWaits waits = {})
      : clock_(clock),
        inodes_(inodes),
        leases_(leases),
        window_(clock),
        recentWrites_(recentWriteBytes),
        kernel_{clock, window_, tasks, nullptr, nullptr, waits} {}
  KJ_DISALLOW_COPY(FileTable);

  void connect(KernelCaches& kernel) { kernel_.caches = kernel; }
  void connect(Callers& callers) { kernel_.callers = callers; }
  const KernelWaits& waits() const { return kernel_.waits; }
  bool hasKernel() const { return kernel_.caches != nullptr; }
  void beginClosing() { closing_ = true; }
  // Notes that the tasks are about to be cancelled, so that no new ones may start.

  bool closing() const { return closing_; }
  WriteWindow& window() { return window_; }
  RecentWrites& recentWrites() { return recentWrites_; }

  // --- files
  File* find(InodeId ino);
  File* findActive(InodeId ino);   // Returns null also if there is only a summary.
  kj::Own<File> get(InodeId ino);  // Creates the File if need be.
  std::vector<File*> all(InodeId from = InodeId(), InodeId to = InodeId(UINT64_MAX));
  // Returns the active files in order of inode number. The pointers are valid until the next wait.

  size_t size() const { return files_.size(); }
  void evictIfUnused(File& file);  // REQUIRES: file.idle()
  void forgotten(InodeId ino);     // Notes that the kernel has forgotten the inode, with its pages.
  void attributesSent(const Attr& attr);
  // Works like KernelFile::attributesSent(), even if the inode has no File.

  // --- handles
  struct Handle {
    kj::Own<File> file;
    int flags;
    uint64_t era;                // The session generation in which the handle was opened.
    bool direct;                 // Vfs::Opened::direct
    uint64_t request = 0;        // Caller::request
    uint32_t uid = kUnknownUid;  // The user who opened the handle.
  };
  uint64_t newHandleNumber();  // Directory handles take their numbers from here too.
  FileHandle open(Handle handle);
  Handle* findHandle(FileHandle handle);
  bool close(FileHandle handle);  // Returns false if there is no such handle.
  void closeAll(InodeId ino);
  std::set<FileHandle> mappersWith(FileHandle handle);
  // Returns the handles whose writes through mappings a write-back through `handle` may carry.

  size_t handleCount() const { return handles_.size(); }
  bool hasSeveralUsers(const File& file) const;
  // Returns whether the file's handles belong to several users, or may do so.

  // --- writes
  void noteWriting(File& file);  // Notes that a write has begun.
  void record(File& file) {
    if (recorder_.isOn()) record(file, file.crashRecord());
  }
  // Records the file's state for a successor after a crash (U6). Call it after each change of what
  // File::crashRecord() returns.

  Time nextMtime(File& file);
  bool anyUnsaved();  // Returns whether any file has unsaved writes, or an error to report.

  // --- leases
  void dropLease(File& file);
  uint64_t ticket() const { return kernel_.ticket; }
  // Returns a counter that rises with each event that can overtake attributes that are being
  // fetched.

  bool droppedAfter(InodeId ino, uint64_t drops);
  // Returns whether the file's lease may have been released since ticket() returned `drops`.

  // --- pages of an ended session. They must be gone before the next session gives the kernel any
  // attributes (S3).
  void dropStalePages(File& file);
  void outdateSummaries();
  // Marks the pages of all files that have only a summary as stale. They are dropped when the file
  // is next used.

  bool hasStalePages() const { return staleDrops_ > 0; }
  kj::Promise<void> nextStaleDrop() { return staleDropped_.next(); }

  // --- remounts. `era` is the current session generation.
  void save(schema::ClientState::Builder to, uint64_t era) const;
  void restore(schema::ClientState::Reader from, uint64_t era);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  File* add(InodeId ino, const CachedPages::Summary& cache = {});
  void record(File& file, const File::CrashRecord& now);
  void record(FileHandle handle);
  void recordNextHandle();
  void save(FileHandle number, schema::ClientState::Handle::Builder to) const;

  ClusterClock& clock_;
  InodeMap& inodes_;
  LeaseRegistry& leases_;
  WriteWindow window_;
  RecentWrites recentWrites_;
  KernelSide kernel_;
  std::map<InodeId, kj::Own<File>> files_;
  std::unordered_map<uint64_t, CachedPages::Summary> summaries_;
  // By inode number. None of these inodes is in files_.

  std::map<FileHandle, Handle> handles_;
  uint64_t nextHandle_ = 1;
  uint64_t recordedHandles_ = 0;  // A successor uses no handle number below this.
  Recorder recorder_;
  std::set<InodeId> written_;  // The files that were written since they were last seen clean.
  bool closing_ = false;
  uint64_t lastEvictedDrop_ = 0;  // The latest ticket of a lease drop among the evicted Files.
  uint32_t staleDrops_ = 0;
  Signal staleDropped_;
};

}  // namespace dfs
