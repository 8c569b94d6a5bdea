#pragma once
// A list of changes to the tables of a secure cluster, which one command applies together.
//
// Thread: the loop's; a value.

#include "nameserver/meta/access.h"

#include <functional>

namespace dfs {

class AccessChanges {
 public:
  AccessChanges& setAuthority(Authority authority);
  AccessChanges& close();
  AccessChanges& setToken(std::string token);
  AccessChanges& invite(Uuid invitation, Role role, Restrictions restrictions, uint32_t count,
                        uint32_t seconds);
  AccessChanges& enroll(Uuid invitation, MachineId machine, std::string name);
  AccessChanges& revoke(std::vector<MachineId> machines);

  uint32_t size() const { return static_cast<uint32_t>(fills_.size()); }
  void writeTo(capnp::List<schema::AccessChange>::Builder list) const;
  // REQUIRES: `list` has size() elements.

 private:
  using Builder = schema::AccessChange::Builder;
  AccessChanges& add(std::function<void(Builder)> fill);

  std::vector<std::function<void(Builder)>> fills_;
};

struct Founding {
  // What a new cluster needs to accept only machines with a key from its first moment.
  Authority authority;
  MachineId machine;  // The first server.
  std::string name;
  std::string token;

  AccessChanges changes() const;
};

}  // namespace dfs
