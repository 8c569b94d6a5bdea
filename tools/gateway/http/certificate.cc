#include "tools/gateway/http/certificate.h"

#include <kj/debug.h>

namespace dfs::gateway {
namespace {

gnutls_datum_t datumOf(const std::string& text) {
  return {reinterpret_cast<unsigned char*>(const_cast<char*>(text.data())),
          static_cast<unsigned>(text.size())};
}

}  // namespace

Certificate::Certificate(const std::string& chain, const std::string& key) {
  KJ_ASSERT(gnutls_certificate_allocate_credentials(&credentials_) == 0);
  auto chainBytes = datumOf(chain), keyBytes = datumOf(key);
  int error = gnutls_certificate_set_x509_key_mem(credentials_, &chainBytes, &keyBytes,
                                                  GNUTLS_X509_FMT_PEM);
  if (error >= 0) return;
  gnutls_certificate_free_credentials(credentials_);
  auto reason = gnutls_strerror(error);
  KJ_FAIL_REQUIRE(
      "certificate and key must be PEM files that belong together, the key without a password",
      reason);
}

kj::Own<Certificate> Certificate::presentIn(gnutls_session_t session) {
  gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, credentials_);
  return kj::addRef(*this);
}

}  // namespace dfs::gateway
