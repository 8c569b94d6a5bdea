#include "fuse-client/meta/lease_registry.h"

namespace dfs {

kj::Own<FileLease> LeaseRegistry::add(InodeId ino) {
  auto& lease = leases_[ino.value] = kj::refcounted<FileLease>();
  return kj::addRef(*lease);
}

bool LeaseRegistry::isHeld(InodeId ino) const {
  auto found = leases_.find(ino.value);
  return found != leases_.end() && found->second->held();
}

bool LeaseRegistry::isExclusive(InodeId ino) const {
  auto found = leases_.find(ino.value);
  return found != leases_.end() && found->second->held() && !found->second->recalled();
}

bool LeaseRegistry::isInUse(InodeId ino) const {
  auto found = leases_.find(ino.value);
  return found != leases_.end() && (found->second->held() || found->second->busy());
}

std::optional<LinkRule>* LeaseRegistry::linkRule(InodeId ino) {
  auto found = leases_.find(ino.value);
  return found == leases_.end() ? nullptr : &found->second->linkRule();
}

void LeaseRegistry::invalidateAttributes(InodeId ino) {
  auto found = leases_.find(ino.value);
  if (found != leases_.end()) found->second->invalidateAttributes();
}

}  // namespace dfs
