#include "nameserver/session/base/orphan_pins.h"

#include <algorithm>

namespace dfs {

Errno OrphanPins::unpin(CallOrigin caller, Rpc::UnpinParams::Reader params,
                        Rpc::UnpinResults::Builder) {
  for (auto ino : params.getInos()) pins_[caller.session].erase(InodeId(ino));
  return Errno::OK;
}

bool OrphanPins::isPinned(InodeId ino) const {
  return std::ranges::any_of(pins_, [ino](auto& one) { return one.second.contains(ino); });
}

std::set<InodeId> OrphanPins::all() const {
  std::set<InodeId> inos;
  for (auto& [id, pins] : pins_) inos.insert(pins.begin(), pins.end());
  return inos;
}

size_t OrphanPins::countOf(SessionId id) const {
  auto found = pins_.find(id);
  return found == pins_.end() ? 0 : found->second.size();
}

bool OrphanPins::isStaleFor(CallOrigin caller, InodeId ino) {
  auto found = disclaimed_.find(sessions_.current(caller).id);
  return found != disclaimed_.end() && found->second.contains(ino);
}

void OrphanPins::freed(const std::vector<InodeId>& inos) {
  for (auto& [id, disclaimed] : disclaimed_) {
    for (auto ino : inos) disclaimed.erase(ino);
  }
}

void OrphanPins::sessionFenced(SessionId id, bool) {
  pins_.erase(id);
  disclaimed_.erase(id);
}

}  // namespace dfs
