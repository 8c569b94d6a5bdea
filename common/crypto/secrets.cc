#include "common/crypto/secrets.h"

#include "common/crypto/gnutls_handles.h"

#include <kj/encoding.h>

namespace dfs {

std::string newSecret(size_t bytes) {
  std::string secret(bytes, '\0');
  gnutls::check(gnutls_rnd(GNUTLS_RND_KEY, secret.data(), bytes));
  return secret;
}

std::string newToken() {
  return kj::encodeHex(asBytes(newSecret())).cStr();
}

std::string sha256(std::string_view bytes) {
  std::string hash(gnutls_hash_get_len(GNUTLS_DIG_SHA256), '\0');
  gnutls::check(gnutls_hash_fast(GNUTLS_DIG_SHA256, bytes.data(), bytes.size(), hash.data()));
  return hash;
}

Uuid fingerprint(std::string_view bytes) {
  return uuidOfBytes(sha256(bytes));
}

std::string bytesOfUuid(const Uuid& uuid) {
  std::string bytes;
  for (auto half : {uuid.high, uuid.low}) {
    for (int shift = 56; shift >= 0; shift -= 8) bytes += static_cast<char>(half >> shift);
  }
  return bytes;
}

Uuid uuidOfBytes(std::string_view bytes) {
  Uuid uuid;
  for (size_t i = 0; i < sizeof uuid; ++i) {
    auto& half = i < sizeof uuid.high ? uuid.high : uuid.low;
    half = half << 8 | static_cast<uint8_t>(bytes.at(i));
  }
  return uuid;
}

}  // namespace dfs
