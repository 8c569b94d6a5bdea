#pragma once
// Moves a file's misplaced blocks to the pools of its policy (J7).
//
// Thread: the loop's. Owner: Client.
// Invariant: the steps are to copy the blocks, sync the copies, clone the old blocks into the
// keeper (see Policies::convert()), and commit. Only the last step changes the file. A crash before
// it leaves copies that no block map names, and they are freed with the session (R3).

#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/meta/block_id_cache.h"
#include "fuse-client/vfs/policies.h"
#include "fuse-client/write/block_copier.h"

namespace dfs {

class Relocator {
 public:
  Relocator(Session& session, StorageClient& storage, BlockIdCache& blockIds, FileLeases& leases,
            LeaseRecalls& recalls);
  KJ_DISALLOW_COPY(Relocator);

  Task<Outcome<ConversionStep>> relocate(kj::Own<File> file, uint64_t first, PlacementRule rule,
                                         kj::Own<File> keeper);
  // Performs one step of Policies::convert(), from block index `first` on.
  // REQUIRES: the task is not dropped.

 private:
  struct Move {
    uint64_t index;
    FileRow old;
    BlockId copy = {};  // The last new block that was tried.
    std::vector<Written> writes = {};
  };
  using Moves = std::vector<Move>;

  Task<Outcome<ConversionStep>> relocateLeased(LeasedFile& leased, uint64_t first,
                                               PlacementRule rule, LeasedFile& keeper);
  Task<Errno> moveBlocks(LeasedFile& leased, Moves& moves, LeasedFile& keeper);
  Task<Errno> copyAndSync(LeasedFile& leased, Moves& moves);
  Task<Errno> copyBlock(LeasedFile& leased, Move& move);
  Task<Errno> whenStalled(StoragePolicy policy, const Moves& moves);
  // Resolves with AGAIN once the copying has stalled.
  Task<Errno> keep(LeasedFile& leased, const Moves& moves, LeasedFile& keeper);

  Session& session_;
  StorageClient& storage_;
  BlockIdCache& blockIds_;
  FileLeases& leases_;
  LeaseRecalls& recalls_;
  BlockCopier copier_;
};

}  // namespace dfs
