#pragma once
// Starts a call by interface and method number, under Cap'n Proto 0.9 and 1.x alike.

#include <capnp/capability.h>

namespace dfs {

inline auto typelessRequest(capnp::Capability::Client& target, uint64_t interfaceId,
                            uint16_t methodId, kj::Maybe<capnp::MessageSize> sizeHint = nullptr) {
#if CAPNP_VERSION < 1000000
  return target.typelessRequest(interfaceId, methodId, sizeHint);
#else
  return target.typelessRequest(interfaceId, methodId, sizeHint, {});
#endif
}

}  // namespace dfs
