#pragma once
// A server's certificate chain with its private key, ready for TLS sessions.
//
// Thread: the loop's. Owners: the server while it is the current one, and each connection that uses it.

#include <gnutls/gnutls.h>
#include <kj/refcount.h>

#include <string>

namespace dfs::gateway {

class Certificate final : public kj::Refcounted {
 public:
  Certificate(const std::string& chain, const std::string& key);
  // Both are PEM. Throws with a sentence if they are malformed or do not belong together.
  ~Certificate() override { gnutls_certificate_free_credentials(credentials_); }

  kj::Own<Certificate> presentIn(gnutls_session_t session);
  // REQUIRES: the handshake has not begun; the result is kept while the session is in use.

 private:
  gnutls_certificate_credentials_t credentials_ = nullptr;
};

}  // namespace dfs::gateway
