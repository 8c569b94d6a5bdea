#pragma once
// What a machine keeps in order to take part in one secure cluster, and where it keeps it.
//
// Thread: that of the owner.

#include "common/crypto/certificates.h"

namespace dfs {

struct MachineKeys {
  Uuid cluster;
  std::string privateKey = {};     // Empty if the machine only verifies servers, in order to join.
  Certificates certificates = {};  // The machine's own certificate comes first.
  Role role = Role::NONE;
  Uuid invitation = {};  // The id of the invitation that the machine joined with, or zero.

  // Programs update these fields as they learn of changes.
  Uuid authority = {};                      // The newest authority that the machine knows.
  bool closed = false;                      // The machine never connects without TLS (A5).
  std::vector<std::string> addresses = {};  // Where the name servers have been reached.

  bool operator==(const MachineKeys&) const = default;
};

MachineKeys issueServerKeys(const Authority& authority, const std::string& name);
// Issues a new key for a machine that has the authority's secret, and so needs no invitation.

class KeyStore {
 public:
  virtual ~KeyStore() = default;
  virtual std::vector<MachineKeys> load() = 0;
  // Returns the keys that can be read. Does not throw.

  virtual void update(const MachineKeys& before, const MachineKeys& after) = 0;
  // Stores what was learned, unless the stored key or authority differs from that of `before`. This
  // is best effort, and does not throw.
};

}  // namespace dfs
