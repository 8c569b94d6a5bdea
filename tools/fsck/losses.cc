#include "tools/fsck/losses.h"

#include "tools/fsck/cold_blocks.h"

#include <algorithm>

namespace dfs::fsck {
namespace {

bool mayFragmentsHelp(const Picture& picture, const ChainInfo& chain, const Copies& copies,
                      const BlockUse& row) {
  if (isRecoveringManifests(chain)) return true;
  if (!copies.manifest) return copies.whole == 0 && !absentHolders(picture, chain, {}).empty();
  auto& manifest = *copies.manifest;
  if (copies.longest < row.end) return false;
  bool isConfirmed =
      manifest.bad && manifest.intact < row.end && picture.undecodable.contains(row.block);
  return !isConfirmed || !absentHolders(picture, chain, manifest.code).empty();
}

uint32_t decodableBytes(const Picture& picture, const ChainInfo& chain, const Copy& manifest) {
  if (manifest.bad && absentHolders(picture, chain, manifest.code).empty()) return manifest.intact;
  auto reachable = readableWith(reachablePositions(picture, chain, manifest.code), manifest);
  return manifest.bad ? std::min(manifest.intact, reachable) : reachable;
}

}  // namespace

std::optional<Loss> lossOf(const Picture& picture, Loss row) {
  auto* chain = picture.view.chain(row.row.block.chain());
  auto copies = chain == nullptr ? Copies() : copiesOf(picture, row.row.block, *chain);
  row.readable = std::min(copies.longest, copies.intact);
  if (chain != nullptr && copies.manifest)
    row.readable = std::min(row.readable, decodableBytes(picture, *chain, *copies.manifest));
  if (row.readable >= row.row.end) return std::nullopt;
  // While no member serves, those that answer may run on older disks (C11).
  row.isCertain = !copies.hope && (chain == nullptr || chain->servingCount() != 0);
  if (chain != nullptr && mayFragmentsHelp(picture, *chain, copies, row.row)) row.isCertain = false;
  row.isSetAside = false;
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
