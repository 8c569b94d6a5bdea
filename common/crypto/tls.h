#pragma once
// TLS 1.3 over a KJ stream.
//
// The handshake proves that the peer has the key of its first certificate. The caller must decide
// whether to trust that key before it sends or reads anything. The stream does not distinguish a
// broken connection from a clean end; the framing above it does.
//
// Thread: the loop's. A stream fails with DISCONNECTED. It has BulkIo if the underlying stream has.

#include "common/async/task.h"
#include "common/crypto/certificates.h"

#include <kj/async-io.h>

#include <memory>

struct gnutls_certificate_credentials_st;

namespace dfs {

inline constexpr kj::byte kTlsFirstByte = 0x16;  // The first byte of a handshake.

class TlsIdentity final : public kj::Refcounted {
 public:
  TlsIdentity(const std::string& privateKey, const Certificates& chain);
  // An empty key gives an anonymous identity.

  gnutls_certificate_credentials_st* credentials() { return credentials_.get(); }

 private:
  std::unique_ptr<gnutls_certificate_credentials_st, void (*)(gnutls_certificate_credentials_st*)>
      credentials_;
};

struct TlsConnection {
  kj::Own<kj::AsyncIoStream> stream;
  Certificates peer;  // Empty for an anonymous client.
};

enum class TlsSide { CLIENT, SERVER };
Task<TlsConnection> tlsHandshake(kj::Own<kj::AsyncIoStream> stream, TlsSide side,
                                 kj::Own<TlsIdentity> identity);
// Reads at most 64 KiB, and has no timeout.

bool isTlsStream(kj::AsyncIoStream& stream);  // Returns whether tlsHandshake() made the stream.

}  // namespace dfs
