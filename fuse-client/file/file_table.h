#pragma once
// The files that this mount has state for, and its open file handles. It makes no RPCs.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. There is one File for an inode, and it stays while it is open, leased, busy or has an error to report.
//      Otherwise only a summary of the kernel's pages is kept, from which find() makes the File again.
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
  void beginClosing() {
    closing_ = true;
  }  // the tasks are about to be cancelled: no new ones may start
  bool closing() const { return closing_; }
  WriteWindow& window() { return window_; }
  RecentWrites& recentWrites() { return recentWrites_; }

  // --- files
  File* find(InodeId ino);
  File* findActive(InodeId ino);   // null also if there is only a summary
  kj::Own<File> get(InodeId ino);  // creates it if need be
  std::vector<File*> all(InodeId from = InodeId(), InodeId to = InodeId(UINT64_MAX));
  // The active ones, by inode number; valid until the next wait.
  size_t size() const { return files_.size(); }
  void evictIfUnused(File& file);  // REQUIRES: file.idle()
  void forgotten(InodeId ino);     // by the kernel, with its pages
  void attributesSent(const Attr& attr);  // as in KernelFile, also where there is no File

  // --- handles
  struct Handle {
    kj::Own<File> file;
    int flags;
    uint64_t era;  // in which it was opened
    bool direct;   // Vfs::Opened::direct
    uint64_t request = 0;   // Caller::request
    uint32_t uid = kUnknownUid;  // who opened it
  };
  uint64_t newHandleNumber();  // for directories too
  FileHandle open(Handle handle);
  Handle* findHandle(FileHandle handle);
  bool close(FileHandle handle);  // false: there is none
  void closeAll(InodeId ino);
  std::set<FileHandle> mappersWith(FileHandle handle);  // whose stores its write-back may carry
  size_t handleCount() const { return handles_.size(); }
  bool hasSeveralUsers(const File& file) const;  // among its handles, or it may have

  // --- writes
  void noteWriting(File& file);  // a write has begun
  void record(File& file) {
    if (recorder_.isOn()) record(file, file.crashRecord());
  }
  // For a successor (U6). It must follow each change of what File::crashRecord() returns.
  Time nextMtime(File& file);
  bool anyUnsaved();  // or has an error that was not reported

  // --- leases
  void dropLease(File& file);
  uint64_t ticket() const { return kernel_.ticket; }
  // Rises with each event that can overtake attributes that are being fetched.
  bool droppedAfter(InodeId ino, uint64_t drops);
  // Its lease may have been given back since ticket() was that.

  // --- pages of an ended session, which must be gone before the next one tells any attributes (S3)
  void dropStalePages(File& file);
  void outdateSummaries();  // those pages are dropped when their file is next used
  bool hasStalePages() const { return staleDrops_ > 0; }
  kj::Promise<void> nextStaleDrop() { return staleDropped_.next(); }

  // --- remounts. `era`: the session's current one.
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
  std::unordered_map<uint64_t, CachedPages::Summary> summaries_;  // by inode; none is in files_
  std::map<FileHandle, Handle> handles_;
  uint64_t nextHandle_ = 1;
  uint64_t recordedHandles_ = 0;  // no successor uses numbers up to this
  Recorder recorder_;
  std::set<InodeId> written_;  // since they were last seen clean
  bool closing_ = false;
  uint64_t lastEvictedDrop_ = 0;  // the latest ticket, among the Files that are gone
  uint32_t staleDrops_ = 0;
  Signal staleDropped_;
};

}  // namespace dfs
