#pragma once
// Owning handles for GnuTLS objects, for the files of this folder.
//
// Thread: any.

#include "common/base/identity.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <kj/debug.h>

#include <memory>

namespace dfs::gnutls {

inline void check(int result) {
  KJ_REQUIRE(result >= 0, "a cryptographic operation failed", gnutls_strerror(result));
}

template <typename T> using Handle = std::unique_ptr<T, void (*)(T*)>;

template <typename T> Handle<T> make(int (*init)(T**), void (*deinit)(T*)) {
  T* object = nullptr;
  check(init(&object));
  return {object, deinit};
}

inline gnutls_datum_t datumOf(std::string_view bytes) {
  return {const_cast<kj::byte*>(asBytes(bytes).begin()), static_cast<unsigned>(bytes.size())};
}

inline std::string take(gnutls_datum_t allocated) {
  KJ_DEFER(gnutls_free(allocated.data));
  return asString({allocated.data, allocated.size});
}

Handle<gnutls_x509_privkey_int> importPrivateKey(const std::string& privateKey);
Handle<gnutls_x509_crt_int> importCertificate(const std::string& der);
// Returns null if `der` is not a certificate.

}  // namespace dfs::gnutls
