#pragma once
// Ed25519 keys, X.509 certificates, and the cluster's certificate authority (A1, A2, A6).
//
// A certificate's subject is O=cluster uuid, OU=kind, CN=name. It has no expiry.
//
// Thread: any; values only. Functions throw on malformed input unless they return an optional.

#include "common/crypto/secrets.h"

#include <optional>
#include <vector>

namespace dfs {

inline constexpr size_t kKeyBytes = 32;  // of a private and of a public key
inline constexpr size_t kAuthoritiesMax = 15;

std::string newPrivateKey();
std::string publicKeyOf(const std::string& privateKey);
inline MachineId machineOf(const std::string& privateKey) {
  return fingerprint(publicKeyOf(privateKey));
}

using Certificates = std::vector<std::string>;  // DER; each is signed by the next

enum class CertificateKind {
  SERVER,
  CLIENT,
  AUTHORITY,
  CONVERTING_AUTHORITY,  // of a cluster that still accepts plain connections
};

struct Subject {
  Uuid key;  // the fingerprint of its public key
  Uuid cluster;
  CertificateKind kind = CertificateKind::CLIENT;
  std::string name;
};

std::optional<Subject> subjectOf(const std::string& certificate);
// Unverified. None: it is not a certificate of DFS.

inline std::optional<Subject> leafOf(const Certificates& chain) {
  return chain.empty() ? std::nullopt : subjectOf(chain[0]);
}

std::optional<Subject> issuerOf(const Certificates& chain, const Uuid& trustedAuthority);
// The authority that signed the first certificate, if that is the trusted one or a successor of it.

struct Authority {
  std::string secret;         // kSecretBytes
  Certificates certificates;  // its own, then its predecessors'

  static Authority create(const Uuid& cluster, std::string secret,
                          CertificateKind kind = CertificateKind::AUTHORITY);
  Authority rotated() const;  // a successor with a new secret, of a closed cluster
  Subject subject() const;
  Certificates issue(const std::string& publicKey, CertificateKind kind,
                     const std::string& name) const;  // with the authorities' behind it
};

}  // namespace dfs
