#include "tools/gateway/state/secrets.h"

#include <gnutls/crypto.h>
#include <kj/debug.h>
#include <kj/encoding.h>
#include <unistd.h>

namespace dfs::gateway {

std::string randomHex(size_t bytes) {
  auto random = kj::heapArray<kj::byte>(bytes);
  KJ_SYSCALL(getentropy(random.begin(), bytes));
  return kj::encodeHex(random).cStr();
}

std::string sha256Hex(std::string_view text) {
  kj::byte digest[32];
  KJ_ASSERT(gnutls_hash_fast(GNUTLS_DIG_SHA256, text.data(), text.size(), digest) == 0);
  return kj::encodeHex(kj::arrayPtr(digest, sizeof digest)).cStr();
}

}  // namespace dfs::gateway
