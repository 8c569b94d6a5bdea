#pragma once
// The machines that belong to a secure cluster, and their rights (docs/design/security.md). The
// structures correspond to those in types.capnp.
//
// Thread: any; values only.

#include "common/base/ids.h"
#include "common/base/kv.h"

#include <map>
#include <string>

namespace dfs {

using MachineId = Uuid;  // The fingerprint of the machine's key (A1), or zero if it has no key.
using schema::Role;
using schema::SecurityMode;

inline constexpr size_t kMachinesMax = 8192;  // This includes revoked machines.
inline constexpr size_t kMachineNameBytesMax = 64;

struct Restrictions {
  InodeId subtree = {};
  std::string path = {};
  bool readOnly = false;
  bool rootSquash = false;
  bool fixedUser = false;
  uint32_t uid = 0;
  uint32_t gid = 0;

  bool any() const { return subtree || readOnly || rootSquash || fixedUser; }
  bool operator==(const Restrictions&) const = default;
};

struct Roster {
  struct Machine {
    Role role = Role::NONE;
    std::string name;
    bool operator==(const Machine&) const = default;
  };

  SecurityMode mode = SecurityMode::OPEN;
  std::map<MachineId, Machine> machines = {};
  std::string tokenHash = {};

  Role roleOf(const MachineId& id) const;  // Returns NONE if the machine is not listed.
  bool operator==(const Roster&) const = default;
};

std::string shortId(const MachineId& id);  // Returns the first 8 characters of the id.
const char* roleText(Role role);
const char* modeText(SecurityMode mode);

Restrictions fromWire(schema::Restrictions::Reader r);
void toWire(const Restrictions& restrictions, schema::Restrictions::Builder b);
Roster fromWire(schema::Roster::Reader r);
void toWire(const Roster& roster, schema::Roster::Builder b);

inline Bytes asBytes(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}
inline std::string asString(Bytes bytes) {
  return {reinterpret_cast<const char*>(bytes.begin()), bytes.size()};
}

}  // namespace dfs
