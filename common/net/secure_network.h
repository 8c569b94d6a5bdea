#pragma once
// A network that dials with TLS wherever this machine has a key (A4, A5, A13).
//
// Thread: the loop's. Owner: RealEnv, or a simulated process; outlives its streams.

#include "common/base/env.h"
#include "common/crypto/machine_keys.h"

namespace dfs {

kj::Own<Network> newSecureNetwork(Network& plain, Clock& clock, kj::Own<KeyStore> store,
                                  std::vector<MachineKeys> keys = {});
// It has `keys` besides those of `store`, which it loads now and every two seconds; `store` may be null. connect() throws
// DISCONNECTED with a denial (isDenial()) if the peer is no server of the cluster.

Network& networkToStores(Network& network);
// The same network, except that a secure one prefers the local socket of a store on this machine (A21). It lives as long as `network`.

}  // namespace dfs
