#pragma once
// Releases the leases of closed files before they are recalled, once another mount has begun to
// read those files one after the other (G12).
//
// Thread: the loop's. Owner: Client.
// Invariant: a lease is released only as an idle one would be: the file is committed first, and the
// kernel's attributes have expired.

#include "fuse-client/file/lease_recalls.h"

namespace dfs {

class BulkRelease {
 public:
  BulkRelease(Clock& clock, DirectoryLeases& directoryLeases, FileTable& files, Flusher& flusher,
              LeaseRecalls& recalls, kj::TaskSet& tasks)
      : clock_(clock),
        directoryLeases_(directoryLeases),
        files_(files),
        flusher_(flusher),
        recalls_(recalls),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(BulkRelease);

  void recalled(InodeId ino);  // Call this for the recall of any inode, before it is answered.

 private:
  Task<void> releaseBetween(InodeId from, InodeId to);

  Clock& clock_;
  DirectoryLeases& directoryLeases_;
  FileTable& files_;
  Flusher& flusher_;
  LeaseRecalls& recalls_;
  kj::TaskSet& tasks_;

  uint64_t streakEndsMs_ = 0;  // bootMs
  uint64_t span_ = 0;          // How many inode numbers to release on each side of a recalled one.
  bool running_ = false;
};

}  // namespace dfs
