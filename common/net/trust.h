#pragma once
// This process's keys, and what it knows about the machines that belong to its cluster (A3 to A6).
//
// Thread: the loop's. Owner: the secure network; reached through Network::trust().
// Invariants:
//   1. The process belongs to at most one cluster: the one it was told of, or the first that it has
//      authenticated.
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
  // The credentials that the peer of an accepted connection has presented.
  enum Channel { UNIX, PLAIN, TLS } channel = PLAIN;
  std::optional<Subject> subject = {};  // The peer has proved that it holds this subject's key.
  bool certified = false;               // The current authority has certified the key.
  uint64_t epoch = 0;                   // The value of Trust::epoch() at the handshake.
};

class Trust {
 public:
  Trust(Clock& clock, kj::Own<KeyStore> store, std::vector<MachineKeys> keys);
  ~Trust();
  KJ_DISALLOW_COPY(Trust);

  // --- what the process knows
  void useCluster(const Uuid& cluster);
  // With a zero id, the process belongs to no cluster again, and forgets the roster.

  void useClusterAt(const std::vector<std::string>& nameServers);
  // Selects the cluster whose keys list one of these addresses, unless a cluster is selected.

  void setRoster(Roster roster);
  void close();
  void addRevoked(const std::set<MachineId>& machines);
  void setAuthority(const Authority& authority);
  // Gives a name server the authority, with which it issues its own certificate.

  void reload();  // Looks for new keys in the key store.

  const MachineKeys* keys() const;  // Returns the keys for the process's cluster, or null.
  MachineId self() const { return self_; }
  bool hasKeys() const { return !keys_.empty(); }  // Counts the keys of any cluster.
  bool isClosed() const;
  bool isRestricted() const { return keys() != nullptr && keys()->role == Role::RESTRICTED; }
  const std::set<MachineId>& revoked() const { return revoked_; }
  bool acceptsToken(std::string_view token) const;
  // Checks the token for status pages. Any token is accepted while the cluster is not closed.

  kj::Promise<void> changed() { return changed_.next(); }
  uint64_t epoch() const { return epoch_; }
  // Returns a number that rises when this machine's key or the authority changes.

  AuditLog& auditLog() { return *audit_; }

  // --- accepting
  struct Accepted {
    kj::Own<kj::AsyncIoStream> stream;
    PeerProof proof;
  };
  Task<Accepted> accept(kj::Own<kj::AsyncIoStream> stream);
  // Authenticates an incoming TCP connection. Waits for the peer without a timeout. Throws if the
  // handshake fails.

  RpcCaller judge(const PeerProof& proof) const;
  // Returns the caller's rights by the current roster. It leaves `origin` and `address` unset.

  bool isCertifiedButUnlisted(const PeerProof& proof) const;

  // --- dialing
  const MachineKeys* keysFor(const std::string& address) const;
  // Returns the keys to try first, or null if the connection cannot use TLS.

  bool requiresTls(const std::string& address) const;
  kj::Own<TlsIdentity> identityFor(const MachineKeys& keys);
  const MachineKeys* otherKeysFor(const std::string& address, const Certificates& server) const;
  // Returns the keys of the server's cluster, if that is not the cluster that keysFor() assumed and
  // this machine may use them at that address. Otherwise returns null.

  std::string verifyServer(const Uuid& cluster, const std::string& address,
                           const Certificates& server);
  // Returns an empty string if the peer is a server of that cluster, to which the process then
  // belongs. Otherwise returns the reason for rejecting the peer.

 private:
  const MachineKeys* find(const Uuid& cluster) const;
  const MachineKeys* pinnedAt(const std::string& address) const;
  Role roleOf(const Subject& subject, bool certified) const;
  void learn(const MachineKeys& learned);
  void refresh();

  kj::Own<KeyStore> store_;
  kj::Own<AuditLog> audit_;
  std::vector<MachineKeys> keys_;
  std::vector<MachineKeys> stored_;  // The keys as last loaded from `store_`.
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
