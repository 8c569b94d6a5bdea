#pragma once
// TLS 1.3 over a KJ stream.
//
// The handshake proves that the peer has the key of its first certificate. Whether to trust that is the caller's decision, before it
// sends or reads anything. The stream does not tell a cut from a clean end: frames do.
//
// Thread: the loop's. A stream's failures are DISCONNECTED. It has BulkIo if the stream below has.

#include "common/async/task.h"
#include "common/crypto/certificates.h"

#include <kj/async-io.h>

#include <memory>

struct gnutls_certificate_credentials_st;

namespace dfs {

inline constexpr kj::byte kTlsFirstByte = 0x16;  // of a handshake

class TlsIdentity final : public kj::Refcounted {
 public:
  TlsIdentity(const std::string& privateKey, const Certificates& chain);  // no key: anonymous
  gnutls_certificate_credentials_st* credentials() { return credentials_.get(); }

 private:
  std::unique_ptr<gnutls_certificate_credentials_st, void (*)(gnutls_certificate_credentials_st*)>
      credentials_;
};

struct TlsConnection {
  kj::Own<kj::AsyncIoStream> stream;
  Certificates peer;  // empty: an anonymous client
};

enum class TlsSide { CLIENT, SERVER };
Task<TlsConnection> tlsHandshake(kj::Own<kj::AsyncIoStream> stream, TlsSide side,
                                 kj::Own<TlsIdentity> identity);
// Reads at most 64 KiB, and waits without a limit.

bool isTlsStream(kj::AsyncIoStream& stream);  // from tlsHandshake()

}  // namespace dfs
