#pragma once
// Who is calling, and which methods each kind of caller may use (A7).
//
// Thread: the loop's.

#include "common/base/identity.h"
#include "common/net/address.h"

#include <capnp/capability.h>

#include <optional>

namespace dfs {

enum class Access {
  UNCHECKED,  // the cluster is not closed, and the caller has shown no key
  SERVER,
  CLIENT,
  RESTRICTED,
  STRANGER,
};

struct RpcCaller {
  Origin origin = Origin::HERE;
  Access access = Access::UNCHECKED;
  MachineId machine = {};    // also of a revoked or unknown key; for a Unix socket, this machine
  std::string name = {};     // of that machine
  std::string address = {};  // its IP address; empty for a Unix socket
  bool overTls = false;      // or authenticated by it, on a local socket
  std::string refusal = {};  // what a stranger is told

  std::string text() const;  // for the audit log: "web7 (1a2b3c4d) at 10.0.0.7"
};

class AuditLog;
capnp::Capability::Client enforceAccess(capnp::Capability::Client root, const RpcCaller& caller,
                                        AuditLog& audit);
// `root`, and every capability reached through it, refuse what the caller may not do: with DISCONNECTED for a stranger, since it may be
// listed in a moment, and with FAILED for a wrong role.

// Every refusal says one of these, also inside another error's text.
inline constexpr std::string_view kDenied = "access denied: ";
inline constexpr std::string_view kRevoked = "access denied: this machine was revoked";
inline bool isDenial(std::string_view text) {
  return text.find(kDenied) != std::string_view::npos;
}
inline bool isRevocation(std::string_view text) {
  return text.find(kRevoked) != std::string_view::npos;
}

}  // namespace dfs
