#pragma once
// The machines and keys of a cluster: the reply to Security.status.
//
// Thread: any; values only.

#include "common/base/identity.h"
#include "common/status/document.h"

#include <vector>

namespace dfs::status {

template <> const char* enumName(Role value);
template <> const char* enumName(SecurityMode value);

struct Machine {
  MachineId id;
  std::string name;
  OpenEnum<Role> role;
  bool revoked = false;
  Timestamp joined, revokedAt;
  bool inUse = true;  // The key of a machine in use is not retired.
  uint64_t sessions = 0;
  std::vector<std::string> stores;

  // The machine's restrictions.
  std::optional<std::string> path;
  bool readOnly = false, rootSquash = false;
  std::optional<std::string> user;  // "UID:GID"
};

struct Security {
  uint32_t schema = kSchema;
  OpenEnum<SecurityMode> mode;
  std::optional<Uuid> authority;
  std::vector<std::string> keyless;  // The programs without a key, like "store store1 on host2".
  uint64_t invitations = 0;          // The number of open invitations.
  std::vector<Machine> machines;
};

std::string toJson(const Security& security);

std::string machinesExcerpt(const std::string& json);
// Serves --json. It works on a server's own text, so that unknown keys survive.
// REQUIRES: tryParse() accepts `json`.

}  // namespace dfs::status
