#pragma once
// What a machine keeps in order to take part in one secure cluster, and where it keeps it.
//
// Thread: that of the owner.

#include "common/crypto/certificates.h"

namespace dfs {

struct MachineKeys {
  Uuid cluster;
  std::string privateKey = {};     // empty: it only verifies servers, in order to join
  Certificates certificates = {};  // its own first
  Role role = Role::NONE;
  Uuid invitation = {};  // Invitation::id() of the one it joined with, or zero

  // These change as programs learn of them.
  Uuid authority = {};                      // the newest that it knows
  bool closed = false;                      // never without TLS (A5)
  std::vector<std::string> addresses = {};  // at which the name servers have been reached

  bool operator==(const MachineKeys&) const = default;
};

MachineKeys issueServerKeys(const Authority& authority, const std::string& name);
// A new key for a machine that has the authority's secret, and so needs no invitation.

class KeyStore {
 public:
  virtual ~KeyStore() = default;
  virtual std::vector<MachineKeys> load() = 0;  // those that can be read; does not throw
  virtual void update(const MachineKeys& before, const MachineKeys& after) = 0;
  // Stores what was learned, unless the stored key or authority is no longer that of `before`. Best effort; does not throw.
};

}  // namespace dfs
