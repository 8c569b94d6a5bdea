#pragma once
// Which files use which blocks, and which of these blocks were written after a loaded backup (H7).
//
// Thread: the loop's. Results are copies.
// PERSISTED: the records of MetaKey::BACKUP_EPOCH, which only loading a backup writes.

#include "nameserver/meta/queries.h"

namespace dfs {

struct BlockUse {
  // A block map entry (`row`) of a file, either current or in snapshots.
  BlockId block;
  InodeId ino = {};
  uint64_t index = 0;
  uint32_t end = 0;
};
using BlockUser = schema::Admin::User;

std::vector<BlockUse> blockUses(Kv& kv, const BlockUse& after, uint32_t usesMax);
// Returns the uses that follow `after`, in the order of block, inode and index.

BlockUser userOf(Kv& kv, const BlockUse& use, uint32_t fromByte = 0);
// Returns what needs the block's bytes from `fromByte` on through this entry, in the current state.

using ChainEpochs = std::map<ChainId, uint64_t>;

void setBackupEpochs(Kv& kv, const ChainEpochs& epochs);
// Replaces the epochs of an earlier load. A chain without an entry gets the epoch after its current
// one.

uint64_t backupEpoch(Kv& kv, ChainId chain);  // Returns 0 if no loaded backup had this chain.
uint64_t backupEpoch(meta::Store& store, ChainId chain);

inline bool mayHoldForgottenWrites(uint64_t blockEpoch, uint64_t epochOfBackup, uint64_t view) {
  // Returns whether the block was last written before a restore of the metadata, and perhaps after
  // the restored copy was made. A newer copy may still turn up and reference the block's tail.
  return leapOf(blockEpoch, kVersionBits) < leapOf(view, kVersionBits) &&
         blockEpoch >= epochOfBackup;
}

inline bool writtenAfterBackup(BlockId block, uint64_t blockEpoch, uint64_t epochOfBackup) {
  bool inBackup = leapOf(block.sequence(), kSequenceBits) <= leapOf(epochOfBackup, kVersionBits);
  return epochOfBackup != 0 && inBackup && blockEpoch >= epochOfBackup;
}

}  // namespace dfs
