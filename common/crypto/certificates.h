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

inline constexpr size_t kKeyBytes = 32;  // The size of a private key, and of a public key.
inline constexpr size_t kAuthoritiesMax = 15;

std::string newPrivateKey();
std::string publicKeyOf(const std::string& privateKey);
inline MachineId machineOf(const std::string& privateKey) {
  return fingerprint(publicKeyOf(privateKey));
}

using Certificates = std::vector<std::string>;  // In DER. Each certificate is signed by the next.

enum class CertificateKind {
  SERVER,
  CLIENT,
  AUTHORITY,
  CONVERTING_AUTHORITY,  // The authority of a cluster that still accepts plain connections.
};

struct Subject {
  Uuid key;  // the fingerprint of its public key
  Uuid cluster;
  CertificateKind kind = CertificateKind::CLIENT;
  std::string name;
};

std::optional<Subject> subjectOf(const std::string& certificate);
// Does not verify the certificate. Returns nothing if it is not a DFS certificate.

inline std::optional<Subject> leafOf(const Certificates& chain) {
  return chain.empty() ? std::nullopt : subjectOf(chain[0]);
}

std::optional<Subject> issuerOf(const Certificates& chain, const Uuid& trustedAuthority);
// Returns the authority that signed the first certificate, if that authority is the trusted one or
// a successor of it.

struct Authority {
  std::string secret;         // It has kSecretBytes bytes.
  Certificates certificates;  // The authority's own certificate, then those of its predecessors.

  static Authority create(const Uuid& cluster, std::string secret,
                          CertificateKind kind = CertificateKind::AUTHORITY);
  Authority rotated() const;
  // Returns a successor with a new secret. The successor is the authority of a closed cluster.

  Subject subject() const;
  Certificates issue(const std::string& publicKey, CertificateKind kind,
                     const std::string& name) const;
                     // Returns the new certificate, followed by those of the authorities.
};

}  // namespace dfs
