#pragma once
// This process's keys, and what it knows of who belongs to its cluster (A3 to A6).
//
// Thread: the loop's. Owner: the secure network; reached through Network::trust().
// Invariants:
//   1. The process belongs to at most one cluster: the one it was told of, or the first that it has authenticated.
//   2. A revoked machine stays revoked, and a closed cluster closed, whatever a later roster says.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/crypto/machine_keys.h"
#include "common/net/access.h"
#include "common/net/audit_log.h"

#include <set>

namespace dfs {

class TlsIdentity;

struct PeerProof {
  // What an accepted connection has shown.
  enum Channel { UNIX, PLAIN, TLS } channel = PLAIN;
  std::optional<Subject> subject = {};  // the peer has that key
  bool certified = false;               // by the current authority
  uint64_t epoch = 0;                   // Trust::epoch() at the time
};

class Trust {
 public:
  Trust(Clock& clock, kj::Own<KeyStore> store, std::vector<MachineKeys> keys);
  ~Trust();
  KJ_DISALLOW_COPY(Trust);

  // --- what the process knows
  void useCluster(const Uuid& cluster);  // zero: it belongs to none again, and forgets the roster
  void useClusterAt(const std::vector<std::string>& nameServers);  // if a key lists one of them
  void setRoster(Roster roster);
  void close();
  void addRevoked(const std::set<MachineId>& machines);
  void setAuthority(
      const Authority& authority);  // of a name server, which issues its own certificate
  void reload();                    // looks for new keys

  const MachineKeys* keys() const;  // for its cluster; null: none
  MachineId self() const { return self_; }
  bool hasKeys() const { return !keys_.empty(); }  // for any cluster
  bool isClosed() const;
  bool isRestricted() const { return keys() != nullptr && keys()->role == Role::RESTRICTED; }
  const std::set<MachineId>& revoked() const { return revoked_; }
  bool acceptsToken(std::string_view token) const;  // for status pages; any while it is not closed
  kj::Promise<void> changed() { return changed_.next(); }
  uint64_t epoch() const { return epoch_; }  // moves with the own key or the authority
  AuditLog& auditLog() { return *audit_; }

  // --- accepting
  struct Accepted {
    kj::Own<kj::AsyncIoStream> stream;
    PeerProof proof;
  };
  Task<Accepted> accept(kj::Own<kj::AsyncIoStream> stream);
  // Of a TCP connection. Waits for the peer without a limit. Throws if the handshake fails.
  RpcCaller judge(const PeerProof& proof) const;  // as things are now; without origin and address
  bool isCertifiedButUnlisted(const PeerProof& proof) const;

  // --- dialing
  const MachineKeys* keysFor(const std::string& address) const;  // to try first; null: no TLS
  bool requiresTls(const std::string& address) const;
  kj::Own<TlsIdentity> identityFor(const MachineKeys& keys);
  const MachineKeys* otherKeysFor(const std::string& address, const Certificates& server) const;
  // The server is of another cluster than keysFor() assumed, and this machine may use that one there.
  std::string verifyServer(const Uuid& cluster, const std::string& address,
                           const Certificates& server);
  // Empty: it is a server of that cluster, to which the process belongs from now on. Otherwise the reason.

 private:
  const MachineKeys* find(const Uuid& cluster) const;
  const MachineKeys* pinnedAt(const std::string& address) const;
  Role roleOf(const Subject& subject, bool certified) const;
  void learn(const MachineKeys& learned);
  void refresh();

  kj::Own<KeyStore> store_;
  kj::Own<AuditLog> audit_;
  std::vector<MachineKeys> keys_;
  std::vector<MachineKeys> stored_;  // as last loaded
  Uuid cluster_;
  Roster roster_;
  std::set<MachineId> revoked_;
  bool closed_ = false;
  std::optional<Authority> authority_;

  // Derived from the above by refresh().
  MachineId self_;
  Uuid trustedAuthority_;
  Certificates presented_;
  std::string ownName_;
  kj::Own<TlsIdentity> identity_;
  uint64_t epoch_ = 0;
  Signal changed_;
};

}  // namespace dfs
