#pragma once
// A server's certificate chain with its private key, ready for TLS sessions.
//
// Thread: the loop's.
// Owners: the server, while this is its current certificate, and each connection that uses it.

#include <gnutls/gnutls.h>
#include <kj/refcount.h>

#include <string>

namespace dfs::gateway {

class Certificate final : public kj::Refcounted {
 public:
  Certificate(const std::string& chain, const std::string& key);
  // Both arguments are PEM. Throws with a message for the user if they are malformed or do not
  // belong together.

  ~Certificate() override { gnutls_certificate_free_credentials(credentials_); }

  kj::Own<Certificate> presentIn(gnutls_session_t session);
  // REQUIRES: the handshake has not begun, and the caller keeps the result while the TLS session is
  // in use.

 private:
  gnutls_certificate_credentials_t credentials_ = nullptr;
};

}  // namespace dfs::gateway
