#include "nameserver/meta/block_uses.h"

#include "nameserver/meta/block_references.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace {

meta::Key<2> backupEpochKey(ChainId chain) {
  return meta::key(meta::MetaKey::BACKUP_EPOCH, chain.value);
}

}  // namespace

std::vector<BlockUse> blockUses(Kv& kv, const BlockUse& after, uint32_t usesMax) {
  meta::Store store(kv);
  std::vector<BlockUse> uses;
  auto cursor = store.from(meta::Table::BLOCK,
                           meta::key(after.block.value, after.ino.value, after.index + 1));
  for (; cursor->valid() && uses.size() < usesMax; cursor->next()) {
    auto k = cursor->key();
    BlockUse use{BlockId(meta::keyNumber(k, 0)), InodeId(meta::keyNumber(k, 1)),
                 meta::keyNumber(k, 2)};
    auto& last = uses.empty() ? after : uses.back();
    if (last.block == use.block && last.ino == use.ino && last.index == use.index) continue;
    use.end = store.usedEnd(use.block, use.ino, use.index);
    uses.push_back(use);
  }
  return uses;
}

BlockUser userOf(Kv& kv, const BlockUse& use, uint32_t fromByte) {
  meta::Store store(kv);
  // Unlike history, snapshots never expire, so their files count like present ones.
  if (meta::preservedEnd(store, use.block, use.ino, use.index) > fromByte) return BlockUser::FILE;
  auto row = store.row(use.ino, use.index).orDefault(meta::RowRecord());
  if (row.block != use.block || row.end <= fromByte) return BlockUser::NOBODY;
  auto inode = store.anyInode(use.ino);
  KJ_IF_MAYBE(file, inode) {
    if (meta::deadRow(store, *file, use.index, row)) return BlockUser::NOBODY;
    if (!file->kept && file->nlink != 0) return BlockUser::FILE;
    return meta::isInSnapshot(store, use.ino, use.index, use.block) ? BlockUser::FILE
                                                                    : BlockUser::HISTORY;
  }
  return BlockUser::NOBODY;
}

void setBackupEpochs(Kv& kv, const ChainEpochs& epochs) {
  auto view = Queries(kv).view();
  meta::Store store(kv);
  // An older release may have overwritten a snapshot's blocks without a new epoch (F13).
  bool wasFenced = store.supports(Feature::OVERWRITE_EPOCHS);
  for (auto& [id, chain] : view.chains) {
    auto found = epochs.find(id);
    auto epoch = found == epochs.end() ? chain.epoch + 1 : found->second;
    meta::setOverwriteEpoch(store, id, wasFenced ? chain.epoch + 1 : epoch);
    store.put(meta::Table::META, backupEpochKey(id), meta::Writer().u64(epoch).done());
  }
}

uint64_t backupEpoch(Kv& kv, ChainId chain) {
  meta::Store store(kv);
  return backupEpoch(store, chain);
}

uint64_t backupEpoch(meta::Store& store, ChainId chain) {
  return store.number(meta::Table::META, backupEpochKey(chain));
}

}  // namespace dfs
