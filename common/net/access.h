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
  MachineId machine = {};
  // It is also set for a revoked or unknown key. For a Unix socket it is this machine.

  std::string name = {};     // The name of that machine.
  std::string address = {};  // The caller's IP address. Empty for a Unix socket.
  bool overTls = false;      // Also true on a local socket that TLS has authenticated.
  std::string refusal = {};  // The error message that a stranger gets.

  std::string text() const;  // for the audit log: "web7 (1a2b3c4d) at 10.0.0.7"
};

class AuditLog;
capnp::Capability::Client enforceAccess(capnp::Capability::Client root, const RpcCaller& caller,
                                        AuditLog& audit);
// Wraps `root` so that it, and every capability reached through it, refuses what the caller may not
// do. A stranger gets DISCONNECTED, because the roster may list it in a moment. A caller with the
// wrong role gets FAILED.

// Every refusal contains one of these texts, which may be nested in another error's text.
inline constexpr std::string_view kDenied = "access denied: ";
inline constexpr std::string_view kRevoked = "access denied: this machine was revoked";
inline bool isDenial(std::string_view text) {
  return text.find(kDenied) != std::string_view::npos;
}
inline bool isRevocation(std::string_view text) {
  return text.find(kRevoked) != std::string_view::npos;
}

}  // namespace dfs
