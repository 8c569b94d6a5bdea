#include "fuse-client/remote/store_room.h"

namespace dfs {

void StoreRoom::noteHeadroom(const WriteStamp& stamp, bool reported) {
  for (auto& member : stamp.members) {
    headroomUntilMs_[member.node] = reported ? clock_.bootMs() + kHeadroomValidMs : 0;
  }
}

void StoreRoom::noteFull(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr) return;
  for (auto& member : chain->members) headroomUntilMs_[member.node] = 0;
}

void StoreRoom::noteRefused(StoragePolicy policy) {
  refusedUntilMs_[policy] = clock_.bootMs() + kHeadroomValidMs;
}

bool StoreRoom::wasRefused(StoragePolicy policy) const {
  auto until = refusedUntilMs_.find(policy);
  return until != refusedUntilMs_.end() && until->second > clock_.bootMs();
}

bool StoreRoom::hasHeadroom(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr || chain->servingCount() == 0) return false;
  for (auto& member : chain->members) {
    auto said = headroomUntilMs_.find(member.node);
    bool plenty = said != headroomUntilMs_.end() && said->second > clock_.bootMs();
    if (member.state == MemberState::SERVING && !plenty) return false;
  }
  return true;
}

bool StoreRoom::hasHeadroomAnywhere(StoragePolicy policy) {
  return session_.pools().anyOf(policy, [this](const ViewPools::Pool& pool) {
    bool any = false;
    for (auto& [node, until] : headroomUntilMs_) {
      if ((any && until != 0) || !pool.stores.contains(node)) continue;
      if (until == 0) return false;
      any = until > clock_.bootMs();
    }
    return any;
  });
}

}  // namespace dfs
