#include "nameserver/meta/history/history_usage.h"

#include "nameserver/meta/ancestors.h"

namespace dfs::meta {
namespace {

constexpr size_t kHistoryStepsPerPiece = 2048;  // entries, and directories above them
constexpr size_t kExpiryKeyBytes = 3 * sizeof(uint64_t);

}  // namespace

InodeId directoryOfEntry(Store& store, const PastItem& item) {
  if (item.cookie != kCookieHead) return item.of;
  auto name = placeOf(store, item.of);
  return name ? name->of : InodeId();
}

bool freesInode(Store& store, const PastItem& item, const Inode& inode) {
  return inode.nlink == 0 && holderOf(store, item.ino).value().until == item.until;
}

Outcome<HistoryUsagePiece> historyUsage(Store& store, InodeId top, Bytes cursor,
                                        const std::map<InodeId, uint64_t>& sharedBytes) {
  if (cursor.size() != 0 && cursor.size() != kExpiryKeyBytes) return Errno::INVAL;
  HistoryUsagePiece piece;
  Inherited<bool> below;
  below.set(top, true);
  auto asParent = [](InodeId, bool above) { return above; };
  auto first = key(uint64_t{0});
  auto at = store.from(Table::EXPIRY, cursor.size() == 0 ? Bytes(first) : cursor);
  for (size_t entries = 0; at->valid(); at->next(), ++entries) {
    if (entries + below.size() >= kHistoryStepsPerPiece) {
      piece.next = textOf(at->key());
      break;
    }
    auto until = keyNumber(at->key(), 1);
    auto item = holderOf(store, InodeId(keyNumber(at->key(), 2)), until);
    if (!item || item->until != until || !below.of(store, directoryOfEntry(store, *item), asParent))
      continue;
    auto inode = heldInode(store, item->ino);
    auto& sum = piece.owners[inode.uid];
    auto bytes = freesInode(store, *item, inode) ? inode.allocated : 0;
    if (sharedBytes.contains(item->ino)) bytes -= std::min(bytes, sharedBytes.at(item->ino));
    sum = sum + Usage{bytes, 1};
  }
  return piece;
}

}  // namespace dfs::meta
