#include "fuse-client/remote/store_room.h"

namespace dfs {

void StoreRoom::noteRoom(const WriteStamp& stamp, bool roomy) {
  for (auto& member : stamp.members) {
    roomyUntilMs_[member.node] = roomy ? clock_.bootMs() + kHeadroomValidMs : 0;
  }
}

void StoreRoom::noteFull(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr) return;
  for (auto& member : chain->members) roomyUntilMs_[member.node] = 0;
}

bool StoreRoom::roomy(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr || chain->servingCount() == 0) return false;
  for (auto& member : chain->members) {
    auto said = roomyUntilMs_.find(member.node);
    bool plenty = said != roomyUntilMs_.end() && said->second > clock_.bootMs();
    if (member.state == MemberState::SERVING && !plenty) return false;
  }
  return true;
}

bool StoreRoom::roomyAnywhere() {
  bool any = false;
  for (auto& [node, until] : roomyUntilMs_) {
    if (until == 0) return false;
    any = any || until > clock_.bootMs();
  }
  return any;
}

}  // namespace dfs
