#include "nameserver/access/access_changes.h"

namespace dfs {

AccessChanges& AccessChanges::add(std::function<void(Builder)> fill) {
  fills_.push_back(kj::mv(fill));
  return *this;
}

AccessChanges& AccessChanges::setAuthority(Authority authority) {
  return add([authority = kj::mv(authority)](Builder b) {
    meta::writeAuthority(authority, b.initSetAuthority());
  });
}

AccessChanges& AccessChanges::close() {
  return add([](Builder b) { b.setClose(); });
}

AccessChanges& AccessChanges::setToken(std::string token) {
  return add([token = kj::mv(token)](Builder b) { b.setSetToken(token); });
}

AccessChanges& AccessChanges::invite(Uuid invitation, Role role, Restrictions restrictions,
                                     uint32_t count, uint32_t seconds) {
  return add([=, restrictions = kj::mv(restrictions)](Builder b) {
    auto to = b.initInvite();
    toWire(invitation, to.initInvitation());
    to.setRole(role);
    toWire(restrictions, to.initRestrictions());
    to.setCount(count);
    to.setSeconds(seconds);
  });
}

AccessChanges& AccessChanges::enroll(Uuid invitation, MachineId machine, std::string name) {
  return add([=, name = kj::mv(name)](Builder b) {
    auto to = b.initEnroll();
    toWire(invitation, to.initInvitation());
    toWire(machine, to.initMachine());
    to.setName(name);
  });
}

AccessChanges& AccessChanges::revoke(std::vector<MachineId> machines) {
  return add([machines = kj::mv(machines)](Builder b) {
    auto list = b.initRevoke(static_cast<uint32_t>(machines.size()));
    for (uint32_t i = 0; i < list.size(); ++i) toWire(machines[i], list[i]);
  });
}

void AccessChanges::writeTo(capnp::List<schema::AccessChange>::Builder list) const {
  for (uint32_t i = 0; i < list.size(); ++i) fills_[i](list[i]);
}

AccessChanges Founding::changes() const {
  return AccessChanges().setAuthority(authority).close().setToken(token).enroll({}, machine, name);
}

}  // namespace dfs
