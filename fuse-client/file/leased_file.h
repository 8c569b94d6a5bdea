#pragma once
// The LeaseGuard under which one operation changes a file. It also takes the file's locks, in order. Others can only read a File's
// contents, load them from the name server, or drop them with the lease.
//
// A lease in use is still lost when its session ends, or when the file is interrupted (S8). The
// stores would accept what the operation sends afterwards as the next session's (C3), and it builds
// on a block list that is void. So it must stop at once.
//
// Thread: the loop's. Owner: a coroutine's frame; FileLeases makes it. It must outlive the promises
// that it returns, and not move while one is pending. Offsets and sizes are in bytes.
// Invariants:
//   1. All its promises are checked like those of wait().
//   2. Lock order: the lease, the I/O lock, then the commit lock or block locks. Of two files, the
//      lower inode number comes first. They are released in reverse.
//   3. Changing the contents without a valid lease is a bug, and throws.

#include "common/cluster/block_update.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/lease_guard.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"

namespace dfs {

class LeasedFile final : public LeaseGuard {
 public:
  LeasedFile(File& file, kj::Own<LeaseUse> use, Mutations& mutations, MetadataClient& metadata,
             FileTable& files, Flusher& flusher);
  // Without a use it still takes locks.
  LeasedFile(LeasedFile&&) = default;
  KJ_DISALLOW_COPY(LeasedFile);
  LeasedFile share();  // another guard on the same lease, without locks. REQUIRES: valid()

  const BlockMap& map() const { return file_->map(); }
  StoragePolicy policy() const { return file_->contents().policy(); }
  bool valid() const override;

  // --- locks. onlyEra: unless it is 0, a lease of any other era yields IO too.
  enum class Mode { SHARED, EXCLUSIVE };
  kj::Promise<Errno> lock(Mode mode, uint64_t onlyEra = 0);  // the I/O lock
  kj::Promise<Errno> lockCommits();  // waits for a running commit, and keeps others out
  kj::Promise<Errno> lockForClone(LeasedFile& source, uint64_t onlyEra);
  // Both of these, exclusively, on both files. From now on this guard is valid only while `source` is,
  // which outlives it or is this guard itself.
  kj::Promise<Outcome<kj::Own<FifoLock::Hold>>> lockBlock(uint64_t index);
  void unlock();  // the I/O lock and the commit lock

  // --- steps of a change
  void beginChange(Growth* growth = nullptr);  // growth: of a system call that may be rolled back
  kj::Promise<Errno> loadRows(uint64_t first, uint64_t last);  // of the block map, unless known
  kj::Promise<Errno> zeroGap(uint64_t oldEnd, uint64_t newEnd);
  // Before the file grows: clears what a mapping has stored past its end in the kernel's last page.
  kj::Promise<Errno> commit();  // syncs and publishes the writes that are complete
  kj::Promise<Errno> sync(bool dataOnly);
  // For O_SYNC and O_DSYNC. REQUIRES: no lock, since it may wait for other writes.
  void interrupt() { flusher_.interrupt(*file_); }  // This guard is invalid afterwards.

  // --- local changes, which the next commit publishes
  void updateMtime(bool append = false);  // once for each system call, before it is answered
  void restoreMtime(const Time& mtime);
  void writtenBy(std::optional<Contents::Author> author) { contents().writtenBy(author); }
  void addCharge(QuotaCharge charge);                             // of a write that is complete
  void addUnsynced(Written written, uint64_t storeWritesBefore);  // as Contents::addWritten
  void replaceBlock(BlockId unshared);
  // Before blockWritten() with a new block. unshared: the old one, unless there is none or it is shared.
  void blockWritten(uint64_t index, BlockId block, const BlockUpdate& change);
  void setProvisional(BlockId block) { contents().setProvisional(block); }  // J3
  void moveFirstBlock(BlockId copy, uint64_t epoch);  // as Contents::abandonProvisional()
  void shortenBlock(uint64_t index, uint32_t end);
  kj::Own<WriteJournal::Entry> addToJournal(JournalBudget& budget, FileChange change);
  void completeInJournal(WriteJournal::Entry& entry);

  // --- changes by a command to the name server. REQUIRES: the exclusive I/O lock, the commit lock, and commit().
  kj::Promise<Outcome<uint64_t>> resize(uint64_t size, Mutations::Fill setattr, uint64_t onlyEra);
  // Yields the previous size. Unlike the others it can succeed without the lease, and then yields `size`.
  // NOT_LIVE: the session ended before it took effect; repeat it with a new guard.
  kj::Promise<Errno> removeBlocks(uint64_t first, uint64_t end);
  struct CloneSource {
    InodeId ino;
    const BlockMap& map;
    LeasedFile* leased;     // null: it is in history
    uint64_t snapshot = 0;  // that has it
    bool anyPool = false;   // as in schema::Clone
  };
  kj::Promise<Errno> cloneBlocks(CloneSource from, uint64_t fromFirst, uint64_t count,
                                 uint64_t toFirst, uint64_t minSize);
  // X_DEV: the file's policy does not accept them (J5).
  kj::Promise<Errno> relocateBlocks(std::map<uint64_t, BlockId> copies);
  // Each is synced, and replaces the block of the row with that index (J7).

 private:
  Contents& contents();  // invariant 3
  void markDirty();
  void takeResult(const Applied& applied);
  Task<Errno> lockBoth(LeasedFile& other, uint64_t onlyEra);
  Task<Errno> sendPunches(uint64_t first, uint64_t end);

  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
  const LeasedFile* source_ = nullptr;  // of a clone, if that is another file
  // In lock order.
  kj::Own<FifoLock::Hold> ioLock_;
  kj::Own<FifoLock::Hold> commitLock_;
};

}  // namespace dfs
