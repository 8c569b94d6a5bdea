#include "tools/fsck/picture.h"

#include "common/base/limits.h"
#include "tools/status/store_text.h"

namespace dfs::fsck {

std::string Picture::nameOf(NodeId id) const {
  auto* node = view.node(id);
  return node == nullptr ? "?" : node->name;
}

Copies copiesOf(const Picture& picture, BlockId block, const ChainInfo& chain) {
  Copies copies;
  const Copy* first = nullptr;
  for (auto& m : chain.members) {
    auto name = picture.nameOf(m.node);
    auto store = picture.stores.find(m.node);
    if (store == picture.stores.end()) {
      copies.away.insert(name + " does not answer");
      copies.hope = true;
      continue;
    }
    auto copy = store->second.find(block);
    if (m.state != MemberState::SERVING) {
      copies.away.insert(name + " is " + memberStateText(m.state));
      copies.hope = copies.hope || (copy != store->second.end() && !copy->second.bad);
      continue;
    }
    if (copy == store->second.end()) {
      copies.lacking.insert(name);
      continue;
    }
    if (++copies.whole == 1 && copy->second.code) copies.manifest = copy->second;
    bool isBad = copy->second.isBadReplica();
    copies.longest = std::max(copies.longest, copy->second.length);
    copies.versions += std::to_string(copy->second.version) + " ";
    copies.bad += isBad;
    copies.epoch = std::max(copies.epoch, copy->second.epoch);
    copies.intact = std::max(copies.intact, isBad ? copy->second.intact : kBlockBytes);
    if (isBad) {
      copies.badOn.insert(name);
      continue;  // the marks of lost units change its digest
    }
    if (first == nullptr) first = &copy->second;
    copies.differ = copies.differ || !first->sameAs(copy->second);
  }
  for (const auto& late : chain.latecomers) {
    // It may have the block even if healing has replaced it (C17).
    copies.hope = true;
    if (chain.stateOf(late.node) == nullptr)
      copies.away.insert(picture.nameOf(late.node) + " has not compared its replicas");
  }
  return copies;
}

}  // namespace dfs::fsck
