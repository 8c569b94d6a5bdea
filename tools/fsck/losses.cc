#include "tools/fsck/losses.h"

#include <algorithm>

namespace dfs::fsck {

std::optional<Loss> lossOf(const Picture& picture, Loss row) {
  auto* chain = picture.view.chain(row.row.block.chain());
  auto copies = chain == nullptr ? Copies() : copiesOf(picture, row.row.block, *chain);
  row.readable = std::min(copies.longest, copies.intact);
  if (row.readable >= row.row.end) return std::nullopt;
  // While no member serves, those that answer may run on older disks (C11).
  row.isCertain = !copies.hope && (chain == nullptr || chain->servingCount() != 0);
  row.bytes = row.row.end - row.readable;
  return row;
}

void LossSet::add(const Loss& loss) {
  Key key(loss.row.ino, loss.holder, loss.holder == Loss::SNAPSHOT ? loss.row.block : BlockId());
  if (after_ && key <= *after_) return;
  auto [at, isNew] = all_.try_emplace(key, loss);
  if (!isNew) {
    auto& known = at->second;
    auto bytes = known.bytes + loss.bytes;
    if (std::pair(!loss.isCertain, loss.readable) < std::pair(!known.isCertain, known.readable))
      known = loss;
    known.bytes = bytes;
  } else if (all_.size() > sizeMax_) {
    all_.erase(std::prev(all_.end()));
    isCut_ = true;
  }
}

std::optional<LossSet::Key> LossSet::next() const {
  if (!isCut_) return std::nullopt;
  return all_.rbegin()->first;
}

}  // namespace dfs::fsck
