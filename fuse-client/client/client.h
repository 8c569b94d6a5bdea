#pragma once
// The implementation of Vfs. It owns the client's objects, wires them together, and dispatches each
// call to one of them. It applies the mount's options (`ro`, `soft`), and routes calls on inodes
// below `.snap` to the history objects. Nothing refers back to it, and only client.cc includes this
// header.
//
// Thread: the loop's. Owner: whoever called newVfs.
// Invariant: each member uses only those declared before it, apart from tasks_ and the listeners
// that are set after construction.

#include "common/async/background_tasks.h"
#include "fuse-client/client/client_lifecycle.h"
#include "fuse-client/client/client_transfer.h"
#include "fuse-client/client/housekeeper.h"
#include "fuse-client/client/open_rights.h"
#include "fuse-client/client/session_events.h"
#include "fuse-client/disk_cache/cached_reader.h"
#include "fuse-client/history/history_view.h"
#include "fuse-client/history/integrity_client.h"
#include "fuse-client/history/offsite_client.h"
#include "fuse-client/history/snapshot_client.h"
#include "fuse-client/meta/access_sender.h"
#include "fuse-client/ops/change_client.h"
#include "fuse-client/ops/kernel_calls.h"
#include "fuse-client/ops/kernel_entry_calls.h"
#include "fuse-client/ops/limit_client.h"
#include "fuse-client/ops/lock_calls.h"
#include "fuse-client/ops/policy_client.h"
#include "fuse-client/ops/quota_client.h"
#include "fuse-client/ops/read_calls.h"
#include "fuse-client/ops/renamer.h"

#include <memory>

namespace dfs {

class Client final : public Vfs {
 public:
  Client(Env& env, VfsOptions options);
  ~Client() noexcept(false) override;
  KJ_DISALLOW_COPY(Client);

  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved) override;
  void forget(InodeId ino, uint64_t lookups) override;
  kj::Promise<Outcome<Attr>> mknod(InodeId parent, std::string name, schema::Kind kind,
                                   uint32_t mode, uint64_t rdev, Caller caller) override;
  kj::Promise<Outcome<Attr>> mkdir(InodeId parent, std::string name, uint32_t mode,
                                   Caller caller) override;
  kj::Promise<Outcome<Attr>> symlink(InodeId parent, std::string name, std::string target,
                                     Caller caller) override;
  kj::Promise<Outcome<Attr>> link(InodeId ino, InodeId parent, std::string name,
                                  Caller caller) override;
  kj::Promise<Errno> unlink(InodeId parent, std::string name, Caller caller,
                            Precondition precondition) override;
  kj::Promise<Errno> rmdir(InodeId parent, std::string name, Caller caller) override;
  kj::Promise<Errno> rename(InodeId fromParent, std::string fromName, InodeId toParent,
                            std::string toName, uint32_t flags, Caller caller,
                            Precondition precondition) override;
  kj::Promise<Outcome<std::string>> readlink(InodeId ino) override;
  kj::Promise<Outcome<Attr>> getattr(InodeId ino, int32_t tid) override;
  kj::Promise<Outcome<Attr>> getattrToRead(InodeId ino, FileHandle handle, int32_t tid) override;
  kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                     Caller caller) override;
  uint64_t timeoutMs(Attr& attr) override;
  void timeoutGiven(InodeId ino) override;
  uint64_t nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino,
                         bool mayEnd) override;
  void nameTimeoutGiven(int32_t tid) override;
  kj::Promise<Outcome<FsStat>> statfs(InodeId ino) override;
  kj::Promise<Errno> setxattr(InodeId ino, std::string name, kj::Array<kj::byte> value,
                              Replace replace, Caller caller) override;
  kj::Promise<Outcome<kj::Array<kj::byte>>> getxattr(InodeId ino, std::string name) override;
  kj::Promise<Outcome<std::vector<std::string>>> listxattr(InodeId ino, Caller caller) override;
  kj::Promise<Errno> removexattr(InodeId ino, std::string name, Caller caller) override;
  kj::Promise<Outcome<Created>> create(InodeId parent, std::string name, uint32_t mode, int flags,
                                       Caller caller) override;
  kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller) override;
  kj::Promise<Errno> release(FileHandle handle) override;
  kj::Promise<Errno> flush(FileHandle handle, uint64_t lockOwner) override;
  kj::Promise<Outcome<kj::Array<kj::byte>>> read(FileHandle handle, uint64_t offset, uint32_t bytes,
                                                 ReadHow how) override;
  kj::Promise<Outcome<uint32_t>> write(FileHandle handle, uint64_t offset, kj::Array<kj::byte> data,
                                       WriteHow how, kj::Maybe<Caller> unprivileged) override;
  kj::Promise<Errno> fsync(InodeId ino, bool dataOnly, FileHandle handle) override;
  kj::Promise<Errno> fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                               uint64_t bytes, bool keepSize,
                               kj::Maybe<Caller> unprivileged) override;
  kj::Promise<Outcome<kj::Maybe<uint64_t>>> seek(FileHandle handle, uint64_t offset,
                                                 bool data) override;
  kj::Promise<Outcome<uint64_t>> copyRange(FileHandle from, uint64_t fromOffset, FileHandle to,
                                           uint64_t toOffset, uint64_t bytes,
                                           kj::Maybe<Caller> unprivileged) override;
  bool leaveCopyToKernel(FileHandle from, uint64_t bytes) override;
  kj::Promise<Errno> lock(FileHandle handle, FileLock lock, bool wait,
                          kj::Promise<void> interrupted) override;
  kj::Promise<Outcome<FileLock>> testLock(FileHandle handle, FileLock lock) override;
  kj::Promise<Outcome<LockBlocker>> blockerOf(FileHandle handle, FileLock lock) override;
  kj::Promise<Outcome<DirHandle>> opendir(InodeId ino) override;
  kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId ino, DirHandle handle, uint64_t cookie,
                                                     uint32_t entriesMax, bool attrs) override;
  void releasedir(DirHandle handle) override;
  Past& past() override { return history_; }
  bool dependsOnCaller(InodeId directory) override {
    return pastTree_.isGuarded(directory) || pastTree_.isPlaceholder(directory) ||
           snaps_.isStored(directory);
  }
  bool openNeedsRights(InodeId ino, int flags) override;
  bool isKnownToLackAcls(InodeId ino) override;
  bool isSnapName(const std::string& name) override { return snaps_.isName(name); }
  Quotas& quotas() override { return quotas_; }
  Policies& policies() override { return policies_; }
  Snapshots& snapshots() override { return snapshots_; }
  Offsite& offsite() override { return offsite_; }
  LoadLimits& loadLimits() override { return limits_; }
  IntegrityChecks& integrity() override { return integrity_; }
  ChangeFeed& changes() override { return changes_; }
  KernelEntries& kernelEntries() override { return kernelEntries_; }
  void willMove(const EntryName& from, InodeId toDirectory) override {
    if (auto* file = files_.find(kernel_.inodes().at(from))) reporter_.willMove(*file, toDirectory);
  }
  bool hasClosesInFlight() override { return reporter_.hasClosesInFlight(); }
  kj::Promise<void> closesReported() override { return reporter_.closesReported(); }
  void setKernel(KernelCaches& kernel) override;
  void setCallers(Callers& callers) override;
  kj::Promise<void> attach() override { return lifecycle_.start(); }
  InodeId root() const override { return refs_.root(); }
  InodeId top() const override { return session_.top(); }
  bool isReadOnly() const override { return options_.readOnly || session_.restrictions().readOnly; }
  bool isIdle() override { return lifecycle_.isIdle(); }
  uint32_t metadataFormat() const override { return session_.view().format; }
  kj::Promise<Errno> saveOwnChanges(uint64_t stallMsMax) override {
    return soft_(kj::Promise<Errno>(lifecycle_.saveOwnChanges(stallMsMax)));
  }
  kj::Promise<void> syncAll() override { return lifecycle_.syncAll(); }
  kj::Promise<void> detach() override { return lifecycle_.stop(); }
  StateTransfer& transfer() override { return transfer_; }
  void countLoad(uint32_t uid, std::string_view program, const LoadCounts& counts) override {
    session_.load().count(uid, program, counts);
    session_.throttle().charge(uid, counts);
  }
  const LoadThrottle* throttle() override {
    return session_.throttle().empty() ? nullptr : &session_.throttle();
  }
  std::vector<EntryName> otherKernelNames(InodeId ino, const EntryName& than,
                                          size_t countMax) override;
  kj::Promise<bool> isNameOf(EntryName name, InodeId ino) override;
  bool mayHoldLocks(InodeId ino) override;
  bool isContended(InodeId ino) override;
  void setWriteDelayed(InodeId ino, bool delayed) override;
  std::string describe() override;

 private:
  template <typename T>
  Task<T> changeSnap(InodeId ino, Caller caller, kj::Function<kj::Promise<T>(InodeId)> change,
                     StoredSnaps::Cause cause = StoredSnaps::Cause::NEW_ENTRY);
  // Turns a `.snap` placeholder into a real directory, and calls `change` with that directory.
  // Fails with RO_FS for any other inode in history.

  BlockSource& blockSource();
  bool mayShowHistory(InodeId directory, const std::string& name) const;
  // Returns whether the entry is `.snap`, or a name in a stored `.snap` directory.

  Task<Errno> finishRenameNearHistory(kj::Promise<Errno> renamed, EntryName from, EntryName to);
  kj::Promise<Errno> remove(InodeId parent, std::string name, bool directory, Caller caller,
                            Precondition precondition);
  kj::Promise<Outcome<Opened>> openPermitted(InodeId ino, int flags, Caller caller);

  const VfsOptions options_;
  JournalBudget journalBudget_;
  // remote/, kernel/
  Session session_;
  const SoftTimeout soft_;
  StorageClient storage_;
  KernelCache kernel_;
  // disk_cache/
  std::unique_ptr<DiskCache> diskCache_;  // This and cachedReader_ are null without a disk cache.
  std::unique_ptr<CachedReader> cachedReader_;
  // meta/
  LeaseRegistry leaseRegistry_;
  MetadataCache cache_;
  QuotaCredits credits_;
  Accesses accesses_;
  OpLog oplog_;
  DirectoryLeases directoryLeases_;
  ListAhead listAhead_;
  WriteBehind writeBehind_;
  Mutations mutations_;
  MetadataClient metadata_;
  StatfsCache statfs_;
  BlockIdCache blockIds_;
  AccessSender accessSender_;
  // file/
  FileTable files_;
  Locks locks_;
  SqliteFence sqlite_;
  Flusher flusher_;
  FileSyncer syncer_;
  FileLeases leases_;
  LeaseRecalls recalls_;
  BulkRelease bulkRelease_;
  Reader reader_;
  Seeker seeker_;
  // attr/
  Attributes attributes_;
  Truncator truncator_;
  AttributeSetter setter_;
  Xattrs xattrs_;
  // write/
  Privileges privileges_;
  Journals journals_;
  BlockWriter blocks_;
  ZeroWriter zeros_;
  SplitAppends splitAppends_;
  Writer writer_;
  Allocator allocator_;
  RangeCopier copier_;
  JournalReplay replay_;
  Relocator relocator_;
  // ops/
  KernelCalls kernelCalls_;
  InodeRefs refs_;
  WriteReporter reporter_{session_, kernel_, mutations_, flusher_, refs_, tasks_};
  ChangeClient changes_{session_, refs_};
  OpenFiles openFiles_;
  ReadCalls reads_;
  WriteCalls writes_;
  LockCalls lockCalls_;
  Lookups lookups_;
  KernelEntryCalls kernelEntries_{kernel_, attributes_, kernelCalls_, refs_, lookups_};
  FileCreator creator_;
  Namespace namespace_;
  Renamer renamer_;
  Directories directories_;
  RecoveredCopyWriter copyWriter_;
  RecoveredCopies copies_;
  Recovery recovery_;
  QuotaClient quotas_;
  PolicyClient policies_;
  // history/
  PastTree pastTree_;
  StoredSnaps snaps_;
  InodeRouter router_;
  HistoryView history_;
  SnapshotClient snapshots_;
  OffsiteClient offsite_;
  LimitClient limits_;
  IntegrityClient integrity_;
  // client/
  OpenRights openRights_;
  Housekeeper housekeeper_;
  SessionEvents events_;
  ClientTransfer transfer_;
  ClientLifecycle lifecycle_;
  BackgroundTasks tasks_{"background work of the client failed"};
  // The other members share this task set, so it is destroyed first.
};

}  // namespace dfs
