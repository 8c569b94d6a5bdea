#include "tests/sim/seeded_secrets.h"

#include <gnutls/crypto.h>
#include <sys/random.h>

namespace dfs {
namespace {

std::weak_ptr<SimRandom>& sharedGenerator() {
  thread_local std::weak_ptr<SimRandom> generator;
  return generator;
}

}  // namespace

SeededSecrets::SeededSecrets(uint64_t seed) : generator_(sharedGenerator().lock()) {
  if (!generator_) sharedGenerator() = generator_ = std::make_shared<SimRandom>(~seed);
}

}  // namespace dfs

extern "C" int gnutls_rnd(gnutls_rnd_level_t /*level*/, void* data, size_t len) {
  auto generator = dfs::sharedGenerator().lock();
  if (!generator)
    return getrandom(data, len, 0) == static_cast<ssize_t>(len) ? 0 : GNUTLS_E_RANDOM_FAILED;
  for (auto& byte : kj::arrayPtr(static_cast<uint8_t*>(data), len))
    byte = static_cast<uint8_t>(generator->next());
  return 0;
}
