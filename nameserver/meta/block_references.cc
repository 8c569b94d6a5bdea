#include "nameserver/meta/block_references.h"

#include "nameserver/meta/snapshots/snapshot_tree.h"

#include <algorithm>

namespace dfs::meta {

BlockReferences referencesTo(Store& store, BlockId block, uint32_t enough) {
  BlockReferences references;
  auto prefix = key(block.value);
  for (auto use = store.from(Table::BLOCK, prefix);
       references.length < enough && hasPrefix(*use, prefix); use->next()) {
    uint32_t end = 0;
    if (isPreimageUse(use->key())) {
      end = decodeNumber(use->value());
    } else {
      InodeId ino(keyNumber(use->key(), 1));
      // An index entry without its row is damage, which must not cost data.
      auto row = store.row(ino, keyNumber(use->key(), 2)).orDefault(RowRecord());
      end = row.block == block ? row.end : kBlockBytes;
      if (!row.shared) references.writable = ino;
    }
    references.length = std::max(references.length, unitsTouched(0, end) * kUnitBytes);
  }
  return references;
}

std::optional<BlockUse> referenceDroppedBy(Store& store, Table table, Bytes k,
                                           const kj::Maybe<Bytes>& next) {
  bool erasesPreimage = table == Table::BLOCK && isPreimageUse(k) && next == nullptr;
  if (erasesPreimage)
    return BlockUse{.block = BlockId(keyNumber(k, 0)),
                    .end = static_cast<uint32_t>(store.number(table, k))};
  if (table != Table::ROW) return std::nullopt;
  KJ_IF_MAYBE(value, store.get(table, k)) {
    auto before = RowRecord::decode(*value);
    auto after = next == nullptr ? RowRecord() : RowRecord::decode(KJ_ASSERT_NONNULL(next));
    // Otherwise the block is freed whole, or passes to a version or a snapshot with the same end.
    bool mayLeaveTail = after.block == before.block ? after.end < before.end : before.shared;
    if (mayLeaveTail) return BlockUse{.block = before.block, .end = before.end};
  }
  return std::nullopt;
}

uint32_t liveEnd(Store& store, const BlockUse& use) {
  auto row = store.row(use.ino, use.index).orDefault(RowRecord());
  KJ_IF_MAYBE(file, store.inode(use.ino)) {
    if (row.block == use.block && file->nlink != 0 && !deadRow(store, *file, use.index, row))
      return row.end;
  }
  return 0;
}

std::vector<SnapshotUse> snapshotsUsing(Store& store, const BlockUse& use) {
  std::vector<SnapshotUse> uses;
  for (auto id = newestContaining(store, use.ino); id != 0;
       id = newestContaining(store, use.ino, id - 1)) {
    SnapshotTree tree(store, id);
    auto file = tree.inode(use.ino);
    if (!file) continue;
    auto rows = tree.rows(*file, use.index, 1, 1);
    if (!rows.empty() && rows[0].row.block == use.block) uses.push_back({id, rows[0].row.end});
  }
  return uses;
}

std::string pathInSnapshot(Kv& kv, uint64_t snapshot, InodeId ino) {
  Store store(kv);
  SnapshotTree tree(store, snapshot);
  auto record = findSnapshot(store, snapshot).value();
  std::string below;
  for (auto at = ino; at != record.directory;) {
    auto names = namesInSnapshots(store, at, kNamesFollowedMax);
    auto name = std::find_if(names.begin(), names.end(), [&](const NameSpan& one) {
      return one.after < snapshot && snapshot <= one.upTo && tree.contains(one.directory);
    });
    auto entry = name == names.end() ? std::nullopt : tree.entry(name->directory, name->cookie);
    if (!entry || below.size() > kTargetBytesMax)
      return "inode " + std::to_string(ino.value) + " in the snapshot " + record.name;
    below.insert(0, "/" + entry->name);
    at = name->directory;
  }
  auto homes = Queries(kv).paths(record.home);
  std::string top = homes.ok() && !homes->empty() ? homes->front() : "...";
  if (top == "/") top.clear();
  if (!record.path.empty()) top += "/" + record.path;
  return top + "/.snap/" + record.name + below;
}

void setOverwriteEpoch(Store& store, ChainId chain, uint64_t epoch) {
  auto newest = newestSnapshot(store, kNewest);
  if (newest != 0 && overwriteEpoch(store, chain, newest) == 0)
    store.put(Table::META, key(MetaKey::OVERWRITE_EPOCH, chain.value, newest), encodeNumber(epoch));
}

uint64_t overwriteEpoch(Store& store, ChainId chain, uint64_t snapshot) {
  // The first restore after the snapshot counts.
  auto at = store.from(Table::META, key(MetaKey::OVERWRITE_EPOCH, chain.value, snapshot));
  return hasPrefix(*at, key(MetaKey::OVERWRITE_EPOCH, chain.value)) ? decodeNumber(at->value()) : 0;
}

bool isOverwritten(Store& store, BlockId block, uint64_t blockEpoch, uint64_t snapshot) {
  auto from = overwriteEpoch(store, block.chain(), snapshot);
  return from != 0 && blockEpoch >= from;
}

}  // namespace dfs::meta
