#pragma once
// Writes bytes into a file's blocks and keeps its block map in step. It allocates blocks, copies
// shared ones (G7), moves blocks off full chains (R6), takes a growing file off the SSDs (J3), and
// waits for space that is about to be freed (P4).
//
// Thread: the loop's. Owner: Client. Await calls through LeasedFile::wait(); their reference
// arguments and data must outlive them. Calls fail with IO if the session has ended or the file was
// interrupted (S8).

#include "common/base/env.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/leased_file.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/block_id_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"
#include "fuse-client/write/block_copier.h"
#include "fuse-client/write/queued_writes.h"

namespace dfs {

class BlockWriter {
 public:
  BlockWriter(Env& env, Session& session, StorageClient& storage, KernelCache& kernel, OpLog& oplog,
              MetadataClient& metadata, BlockIdCache& blockIds, QuotaCredits& credits,
              FileTable& files);
  KJ_DISALLOW_COPY(BlockWriter);

  Task<Outcome<uint32_t>> write(LeasedFile& leased, uint64_t offset,
                                kj::ArrayPtr<const kj::byte> bytes, const WriteMode& mode,
                                uint64_t hurries = WriteWindow::kHurried);
  // For a write that may be deferred, `hurries` is WriteWindow::hurries() at its arrival, and is
  // passed to WriteWindow::departure().
  enum class Old { KEPT, CLEARED };  // What becomes of the block's other contents.
  kj::Promise<Errno> updateLocked(LeasedFile& leased, uint64_t index, BlockUpdate change,
                                  Old old = Old::KEPT, bool waitsForSpace = true);
  // Applies `change` to one block. The block map entry grows to change.end(), which with CLEARED
  // must reach the entry's end. change.sync is dropped where it would save nothing. After NOT_SUP
  // the entry is unchanged, and plain writes must do the work.
  // REQUIRES: the caller holds the block's lock, and its block map entry is loaded.
  bool roomFor(File& file, uint64_t offset, uint64_t bytes);
  bool awaitsSize(File& file, uint64_t end);
  // Returns true if the placement of a write that ends at `end` depends on whether more follows
  // (J3), so that the write is best deferred.
  Task<Outcome<QuotaCharge>> charge(LeasedFile& leased, uint64_t offset, uint64_t bytes,
                                    bool mayOverdraw = false);
  // Charges the quota for what a write of that range would allocate, or fails with QUOTA.

 private:
  struct Updating;

  Task<Errno> writeQueued(LeasedFile& leased, uint64_t index, QueuedWrites::Write write,
                          uint64_t hurries);
  // Each of these changes the block map entry if it succeeds.
  Task<Errno> tryChains(LeasedFile& leased, uint64_t index, BlockUpdate change, Old old,
                        bool waitsForSpace);
  Task<Errno> updateOnBase(Updating& updating);
  // Writes to a new block that shares the old one's units (B7).
  Task<Errno> updateElsewhere(Updating& updating, kj::Maybe<ChainId> notOn);
  Task<Errno> send(Updating& updating, BlockId block, uint32_t clearFrom, BlockId base = {});
  Task<void> moveFirstBlock(LeasedFile& leased, bool isLocked);
  // Tries once to copy a small file's provisional first block to where large files go. `isLocked`
  // means that the caller holds the block's lock.
  Task<uint64_t> expectedSpace(StoragePolicy policy);
  // For full disks. Returns an upper bound on the bytes that are about to be freed, from history
  // and from files that were just removed or truncated.

  Env& env_;
  Session& session_;
  StorageClient& storage_;
  KernelCache& kernel_;
  OpLog& oplog_;
  MetadataClient& metadata_;
  BlockIdCache& blockIds_;
  QuotaCredits& credits_;
  FileTable& files_;
  BlockCopier copier_;
  QueuedWrites queued_;
};

}  // namespace dfs
