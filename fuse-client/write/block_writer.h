#pragma once
// Writes bytes into a file's blocks and keeps its block list in step: allocates blocks, copies shared ones (G7), moves off full chains
// (R6), takes a growing file off the SSDs (J3), and waits for space that is about to be freed (P4).
//
// Thread: the loop's. Owner: Client. Await calls through LeasedFile::wait(); their references and bytes outlive them. IO: the session has ended,
// or the file was interrupted (S8).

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
  // hurries: for WriteWindow::departure(), of a write that may be deferred.
  enum class Old { KEPT, CLEARED };  // what else the block holds
  kj::Promise<Errno> updateLocked(LeasedFile& leased, uint64_t index, BlockUpdate change,
                                  Old old = Old::KEPT, bool waitsForSpace = true);
  // REQUIRES: the block's lock; its row is known.
  // The row grows to change.end(), which with CLEARED must reach the row's end.
  // change.sync is dropped where it would save nothing.
  // NOT_SUP: the row is unchanged, and plain writes must do the work.
  bool roomFor(File& file, uint64_t offset, uint64_t bytes);
  bool awaitsSize(File& file, uint64_t end);
  // The place of a write that ends there depends on whether more follows (J3), so it is best deferred.
  Task<Outcome<QuotaCharge>> charge(LeasedFile& leased, uint64_t offset, uint64_t bytes,
                                    bool mayOverdraw = false);
  // For what a write of that range would allocate. QUOTA.

 private:
  struct Updating;

  Task<Errno> writeQueued(LeasedFile& leased, uint64_t index, QueuedWrites::Write write,
                          uint64_t hurries);
  // Each of these tries one place, and changes the row if it succeeds.
  Task<Errno> tryChains(LeasedFile& leased, uint64_t index, BlockUpdate change, Old old,
                        bool waitsForSpace);
  Task<Errno> updateOnBase(Updating& updating);  // a new block that shares the old one's units (B7)
  Task<Errno> updateElsewhere(Updating& updating, kj::Maybe<ChainId> notOn);
  Task<Errno> send(Updating& updating, BlockId block, uint32_t clearFrom, BlockId base = {});
  Task<void> moveFirstBlock(LeasedFile& leased, bool isLocked);
  // Tries once to copy a provisional block to where large ones go. isLocked: the caller has its lock.
  Task<uint64_t> expectedSpace(StoragePolicy policy);
  // On full disks: at most so many bytes are about to be freed, of history and of what was just removed or truncated.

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
