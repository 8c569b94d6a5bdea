#pragma once
// This mount's state of one regular file. It makes no RPCs.
//
// Thread: the loop's. Owner: FileTable; coroutines and handles keep references of their own. Times
// in ms are bootMs.
// Invariants:
//   1. While the lease is held, contents() is authoritative, unless the file is recovering().
//   2. Nothing is dirty without the lease.
//   3. A recall is answered when no LeaseUse is left and nothing is dirty.
//   4. Only LeasedFile changes the contents, and only Flusher commits them. The lock order is in
//      leased_file.h.

#include "fuse-client/file/appends.h"
#include "fuse-client/file/contents.h"
#include "fuse-client/file/growth.h"
#include "fuse-client/file/kernel_file.h"
#include "fuse-client/file/known_xattrs.h"
#include "fuse-client/file/store_requests.h"
#include "fuse-client/file/write_errors.h"
#include "fuse-client/file/write_report.h"
#include "fuse-client/kernel/inode_map.h"
#include "fuse-client/meta/file_lease.h"
#include "fuse-client/remote/last_use.h"

#include <map>
#include <set>

namespace dfs {

class File final : public kj::Refcounted {
 public:
  File(InodeId ino, KernelSide& side, kj::Own<FileLease> lease)
      : ino_(ino), side_(side), lease_(kj::mv(lease)) {}

  InodeId ino() const { return ino_; }
  uint32_t blockBytes() const { return blockBytes_; }
  // Returns 0 until the block size is known. After that it never changes.

  void learnBlockBytes(uint32_t bytes) { blockBytes_ = blockBytes_ == 0 ? bytes : blockBytes_; }
  void touch() { lastUsedMs_ = side_.clock.bootMs(); }
  uint64_t lastUsedMs() const { return lastUsedMs_; }
  bool idle() const;  // Returns whether the file is clean, and nothing is in progress.
  void save(schema::ClientState::File::Builder to) const;  // REQUIRES: idle()
  void restore(schema::ClientState::File::Reader from);

  // --- the lease, and what is known under it
  FileLease& lease() { return *lease_; }
  bool held() const { return lease_->held(); }
  uint64_t leaseSequence() const { return lease_->sequence(); }
  void takeLease(schema::Grant::Reader grant, schema::Attr::Reader attr, uint64_t era);

  const Contents& contents() const { return contents_; }
  const BlockMap& map() const { return contents_.map(); }
  bool dirty() const { return contents_.dirty(); }
  bool isWritten() const { return dirty() || io_->any(PendingIo::Which::WRITES); }
  bool isUnsaved() const { return dirty() || !io_->idle() || recovering_; }  // A sync must wait.
  Contents takeContents() { return std::exchange(contents_, {}); }
  // Call this when the lease ends.

  // These take over what the name server has sent.
  using Rows = capnp::List<schema::Row>::Reader;
  void loadMap(schema::Attr::Reader attr, Rows rows, bool complete);
  // `complete` means that `rows` is the whole block map.

  void loadRowGroup(uint64_t group, Rows rows);
  void loadTimes(schema::Attr::Reader attr) { contents_.takeTimes(attr); }

  struct Ownership {
    uint32_t mode = 0, uid = 0, gid = 0;
    bool operator==(const Ownership&) const = default;
  };
  const Ownership& ownership() const { return ownership_; }
  void takeOwnership(schema::Attr::Reader attr) {
    ownership_ = {attr.getMode(), attr.getUid(), attr.getGid()};
  }
  void setMode(uint32_t mode) { ownership_.mode = mode; }

  KnownXattrs& xattrs() { return xattrs_; }
  bool lacksXattrs() const { return held() && xattrs_.none(); }
  bool lacksCapability() const { return held() && xattrs_.noCapability(); }

  void cacheAttr(const Attr& attr);
  kj::Maybe<const Attr&> cachedAttr() const;
  // Returns the attributes that were last given to the kernel under this lease. Only the access
  // time may have changed since. Returns null while the lease is being released.

  // --- work in progress
  PendingIo& io() { return *io_; }
  StoreRequests& storeRequests() { return storeRequests_; }
  bool isStuck(ViewPools& pools) const;
  // Returns whether the file's lease cannot be released until a chain serves again.

  const FifoLock& publishing() const { return publishing_; }
  kj::Promise<void> commandsAnswered() { return publishing_.alone().ignoreResult(); }
  // Resolves when the commits and other commands that hold or await the commit lock at this moment
  // have ended.

  Appends& appends() { return appends_; }
  DirectWrites& directWrites() { return directWrites_; }
  uint64_t changes() const { return changes_; }
  // Returns how many calls of this mount have begun to change the contents.

  bool isChanging() const {
    return recovering_ || !ops_.idle() || io_->any(PendingIo::Which::WRITES);
  }
  uint64_t publishes() const { return publishes_; }  // Counts the publish commands sent.
  void countPublish() { ++publishes_; }
  bool wasSynced() const { return synced_; }
  // Returns whether a program has ever synced the file. Such a program relies on a rename that
  // follows (D3).

  void markSynced() { synced_ = true; }

  // --- open handles
  void opened(FileHandle handle, int flags);
  void closed(FileHandle handle, int flags);
  const std::set<FileHandle>& handles() const { return handles_; }
  size_t openCount() const { return handles_.size(); }
  bool isOpen() const { return !handles_.empty(); }
  bool isOpenForWrite() const { return kernel_->isOpenForWrite(); }
  bool mayBeMapped() const { return kernel_->mayBeMapped(); }

  // --- the change feed (I4)
  WriteReport& report() { return report_; }
  void noteChanged() { report_.changed(losses_, side_.clock.bootMs()); }
  std::optional<WriteReport::Close> pendingClose() {
    return report_.pendingClose(losses_, isOpenForWrite());
  }

  // --- lost writes (Y11)
  WriteErrors& errors() { return errors_; }
  uint32_t losses() const { return losses_; }
  void loseData(kj::StringPtr why, Errno err = Errno::IO);
  Errno lastLoss() const { return lastLoss_; }
  bool isUntouchedSinceClose() const { return ioAtClose_ == io_->begun(); }
  // Returns whether no read or write has begun since the last handle was closed.

  void fenceHandles();  // Keeps the open handles from writing any more, although no data is lost.

  // --- what a successor needs after a crash (U6)
  struct CrashRecord {
    struct Writes {
      Contents::Baseline baseline;
      Ownership owner;
      bool mayHaveAcl = false;
      bool operator==(const Writes&) const = default;
    };
    std::optional<Writes> writes;  // Present while a journal may have entries.
    bool hasError = false, handlesHaveError = false, unlinked = false;
    bool operator==(const CrashRecord&) const = default;
  };
  CrashRecord crashRecord() const;

  // --- the pages of an ended session (S3)
  struct MappedOrigin {
    WorkOrigin work;
    DataVersion version;  // The pages were read from it.
  };
  bool hasStalePages() const { return stalePageDrops_ > 0; }
  kj::Promise<void> whenPagesGoStale() { return pagesGoStale_.next(); }
  kj::Own<MappedOrigin>& mappedOrigin() { return mappedOrigin_; }
  // Describes the mapped pages as of the last session that ended. It is null if what was written
  // through the file's mappings is not worth keeping.

  // --- the recovery of interrupted writes (S8). Calls on the file wait meanwhile.
  bool recovering() const { return recovering_; }
  uint64_t recoveryEra() const { return recoveryEra_; }
  // Returns the session generation in which the last recovery began.

  void beginRecovery(uint64_t era, const CrashRecord::Writes& writes);
  void endRecovery();
  kj::Promise<void> recovered();
  void noteSuspended();
  // Call this before the contents are taken for the recovery of a suspended file (G17).

  bool isSuspended() const { return suspendedAs_.get() != nullptr; }
  // True until that recovery ends.

  void putWithStuckWrites(Attr& attr) const;
  // Puts the size, space and times into `attr`. REQUIRES: the file is suspended, or the lease is
  // held.

  bool unlinked() const { return unlinked_; }
  // Returns whether the file has no name, as far as this mount knows. Its writes are then not worth
  // a recovered copy.

  bool isAbandoned() const { return unlinked_ && !isOpen(); }  // Only the trash may still want it.
  void setLinks(uint32_t count);
  bool wasChangedAfterUnlink() const { return changesAtUnlink_.value_or(changes_) != changes_; }
  const InodeMap::Name& lastName() const { return lastName_; }
  // Returns the last name of a dirty file that the kernel has forgotten.

  void setLastName(const InodeMap::Name& name) { lastName_ = name; }

  // --- what the kernel has of it (V7)
  KernelFile& kernel() { return *kernel_; }
  std::optional<uint64_t> answeredSize() const;
  // Returns the size including the writes that were answered early, or null without the lease.

  bool kernelKnowsSize() const;
  bool mayReportEarlyWrites(int32_t tid) const;
  // Returns whether early writes are in flight, and that thread may be told their outcome without
  // waiting for them (V1). An early write is answered before the stores have acknowledged it.

  bool knowsEarlyWrites() const;
  // Returns whether the lease is held, and the size and space that all finished calls will leave
  // can be computed.

  void putWithEarlyWrites(Attr& attr);
  // Puts the size, space and times into `attr`. REQUIRES: the lease is held.

  uint64_t growthWith(uint64_t offset, uint64_t bytes);
  // Returns by how much the allocated bytes grow through the early writes and a write of that
  // range.

 private:
  friend class FileTable;
  friend class Flusher;
  friend class LeasedFile;

  FifoLock& blockLock(uint64_t index);
  void takeResult(schema::Attr::Reader attr);
  // Takes the attributes from the reply to a command of this mount that has changed the published
  // contents.

  const InodeId ino_;
  KernelSide& side_;
  uint32_t blockBytes_ = 0;
  uint64_t lastUsedMs_ = 0;

  kj::Own<FileLease> lease_;
  Contents contents_;
  Ownership ownership_;
  KnownXattrs xattrs_;
  Attr attr_;

  FifoLock ops_;  // The I/O lock, which most writes share.
  FifoLock publishing_;
  // The commit lock. It admits one publish, or one command that follows a publish, at a time.

  std::map<uint64_t, kj::Own<FifoLock>> blockLocks_;
  StoreRequests storeRequests_;
  Appends appends_;
  DirectWrites directWrites_;
  uint64_t changes_ = 0;
  uint64_t publishes_ = 0;
  bool synced_ = false;

  std::set<FileHandle> handles_;
  WriteReport report_;
  WriteErrors errors_;
  uint32_t losses_ = 0;
  Errno lastLoss_ = Errno::IO;
  uint64_t ioAtClose_ = 0;  // PendingIo::begun() when its last handle was closed
  CrashRecord recorded_;

  uint32_t stalePageDrops_ = 0;
  Signal pagesGoStale_;
  kj::Own<MappedOrigin> mappedOrigin_;

  bool recovering_ = false;
  CrashRecord::Writes recoveredWrites_;
  uint64_t recoveryEra_ = 0;
  Signal recoveryEnded_;
  kj::Own<Attr> suspendedAs_;
  bool unlinked_ = false;
  std::optional<uint64_t> changesAtUnlink_;
  // The value of changes_ when this mount first changed the file's link count.

  InodeMap::Name lastName_;

  kj::Own<PendingIo> io_ = kj::refcounted<PendingIo>(side_.window);
  kj::Own<KernelFile> kernel_ = kj::refcounted<KernelFile>(side_, ino_, *io_);
};

}  // namespace dfs
