#pragma once
// The LeaseGuard under which one operation changes a file. It also takes the file's locks, in
// order. Other code can only read a File's contents, load them from the name server, or drop them
// with the lease.
//
// A lease in use is still lost when its session ends, or when the file is interrupted (S8). The
// operation must then stop at once: it builds on a block map that is void, and the stores would
// accept its further writes as those of the next session (C3).
//
// Thread: the loop's. Owner: a coroutine's frame; FileLeases creates it. It must outlive the
// promises that it returns, and must not move while one is pending. Offsets and sizes are in bytes.
// Invariants:
//   1. All its promises are checked like those of wait().
//   2. The lock order is the lease, the I/O lock, and then the commit lock or block locks. Of two
//      files, the lower inode number comes first. Locks are released in reverse order.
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
  // Even if `use` is null, the guard can take locks.
  LeasedFile(LeasedFile&&) = default;
  KJ_DISALLOW_COPY(LeasedFile);
  LeasedFile share();
  // Returns another guard on the same lease, which holds no locks. REQUIRES: valid()

  const BlockMap& map() const { return file_->map(); }
  StoragePolicy policy() const { return file_->contents().policy(); }
  bool valid() const override;

  // --- locks. If `onlyEra` is not 0, a lease of any other session generation also yields IO.
  enum class Mode { SHARED, EXCLUSIVE };
  kj::Promise<Errno> lock(Mode mode, uint64_t onlyEra = 0);  // Takes the I/O lock.
  kj::Promise<Errno> lockCommits();  // Waits for a running commit, and blocks further commits.
  kj::Promise<Errno> lockForClone(LeasedFile& source, uint64_t onlyEra);
  // Takes the I/O lock and the commit lock of both files exclusively. Afterwards this guard is
  // valid only while `source` is valid. `source` must outlive this guard, or be this guard itself.
  kj::Promise<Outcome<kj::Own<FifoLock::Hold>>> lockBlock(uint64_t index);
  void unlock();  // Releases the I/O lock and the commit lock.

  // --- steps of a change
  void beginChange(Growth* growth = nullptr);
  // `growth` tracks the size increase of a system call that may be rolled back.

  kj::Promise<Errno> loadRows(uint64_t first, uint64_t last);
  // Fetches those entries of the block map, unless they are known.

  kj::Promise<Errno> zeroGap(uint64_t oldEnd, uint64_t newEnd);
  // Clears what a mapping has stored past the file's end in the kernel's last page. Call this
  // before the file grows.
  kj::Promise<Errno> commit();  // Syncs and commits the writes that are complete.
  kj::Promise<Errno> sync(bool dataOnly);
  // Syncs for O_SYNC and O_DSYNC. REQUIRES: no lock is held, since it may wait for other writes.
  void interrupt() { flusher_.interrupt(*file_); }  // This guard is invalid afterwards.

  // --- local changes, which the next commit publishes
  void updateMtime(bool append = false);  // Call this once per system call, before the reply.
  void restoreMtime(const Time& mtime);
  void writtenBy(std::optional<Contents::Author> author) { contents().writtenBy(author); }
  void addCharge(QuotaCharge charge);  // Adds the charge of a completed write.
  void addUnsynced(Written written, uint64_t storeWritesBefore);  // See Contents::addWritten().
  void replaceBlock(BlockId unshared);
  // Call this before blockWritten() with a new block. `unshared` is the old block, or zero if there
  // is none or it is shared.
  void blockWritten(uint64_t index, BlockId block, const BlockUpdate& change);
  void setProvisional(BlockId block) { contents().setProvisional(block); }
  // Marks a first block that moves to other stores if the file grows large before its commit (J3).

  void moveFirstBlock(BlockId copy, uint64_t epoch);
  // Replaces the first block by `copy`. For `epoch`, see Contents::abandonProvisional().

  void shortenBlock(uint64_t index, uint32_t end);
  kj::Own<WriteJournal::Entry> addToJournal(JournalBudget& budget, FileChange change);
  void completeInJournal(WriteJournal::Entry& entry);

  // --- changes by a command to the name server
  // REQUIRES: the exclusive I/O lock and the commit lock are held, and commit() has been called.
  kj::Promise<Outcome<uint64_t>> resize(uint64_t size, Mutations::Fill setattr, uint64_t onlyEra);
  // Yields the previous size. Unlike the other changes it can succeed without the lease, and then
  // yields `size`. Fails with NOT_LIVE if the session ended before the command took effect; the
  // caller then repeats it with a new guard.
  kj::Promise<Errno> removeBlocks(uint64_t first, uint64_t end);
  struct CloneSource {
    InodeId ino;
    const BlockMap& map;
    LeasedFile* leased;     // Null if the source is in history.
    uint64_t snapshot = 0;  // The snapshot that contains the source, if any.
    bool anyPool = false;   // Accepts blocks that the target's policy would refuse (J7).
  };
  kj::Promise<Errno> cloneBlocks(CloneSource from, uint64_t fromFirst, uint64_t count,
                                 uint64_t toFirst, uint64_t minSize);
  // Fails with X_DEV if the file's storage policy does not accept the blocks (J5).
  kj::Promise<Errno> relocateBlocks(std::map<uint64_t, BlockId> copies);
  // Replaces the block at each index of the block map by its copy, which must be synced (J7).

 private:
  Contents& contents();  // Throws without a valid lease (invariant 3).
  void markDirty();
  void takeResult(const Applied& applied);
  Task<Errno> lockBoth(LeasedFile& other, uint64_t onlyEra);
  Task<Errno> sendPunches(uint64_t first, uint64_t end);

  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
  const LeasedFile* source_ = nullptr;  // The source of a clone, if it is another file.
  // These are declared in lock order.
  kj::Own<FifoLock::Hold> ioLock_;
  kj::Own<FifoLock::Hold> commitLock_;
};

}  // namespace dfs
