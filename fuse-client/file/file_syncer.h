#pragma once
// Implements fsync of a file, a directory or the whole mount, whichever mount holds the lease (Y4,
// Y5).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class FileSyncer {
 public:
  FileSyncer(Session& session, KernelCache& kernel, OpLog& oplog, MetadataClient& metadata,
             FileTable& files, Flusher& flusher, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(FileSyncer);

  Task<Errno> fsync(InodeId ino, bool dataOnly);  // The caller must report earlier losses.
  void commitNeighbors(InodeId ino);
  // Call this before a program's fsync of that file. If the program syncs one closed file after
  // another, closed files with nearby inode numbers are committed in the background (Y4).

  bool takeLostChange(InodeId ino, FileHandle handle, bool isRoot);
  // Returns whether an fsync of the file or directory must report a lost metadata change (Y14).
  // `handle` is the handle of the fsync, or zero if there is none.

  // The writes of a removed file that is stuck hold up no sync of the whole mount (G17).
  enum class IfAbandoned { KEEP, DISCARD };
  Task<Errno> saveAll(IfAbandoned ifAbandoned, kj::Function<void()> onProgress);
  // Syncs all unsaved files, and calls `onProgress` after each. The caller must report earlier
  // losses.

  // These report write errors once, and leave them for each file's own fsync.
  Task<Errno> fsyncAll();  // Syncs files and metadata (Y5).
  Task<Errno> syncFiles(bool isFsync);
  // If `isFsync` is false, the process is about to end or be replaced, and errors that were
  // reported before do not count.

 private:
  using Which = PendingIo::Which;

  struct ReportedLoss {
    FileHandle openBelow;       // Handles below this number existed at the first report.
    std::set<FileHandle> told;  // Those of them that have reported the loss.
  };

  Task<Errno> fsyncOnce(InodeId ino, bool dataOnly);
  Task<Errno> untilAbandoned(InodeId ino, IfAbandoned ifAbandoned);  // Only KEEP ever resolves.

  Session& session_;
  KernelCache& kernel_;
  OpLog& oplog_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
  kj::TaskSet& tasks_;
  std::map<InodeId, ReportedLoss> reported_;
  uint64_t streakEndsMs_ = 0;  // bootMs
};

}  // namespace dfs
