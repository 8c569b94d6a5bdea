#pragma once
// A network that dials with TLS wherever this machine has a key (A4, A5, A13).
//
// Thread: the loop's. Owner: RealEnv, or a simulated process; outlives its streams.

#include "common/base/env.h"
#include "common/crypto/machine_keys.h"

namespace dfs {

kj::Own<Network> newSecureNetwork(Network& plain, Clock& clock, kj::Own<KeyStore> store,
                                  std::vector<MachineKeys> keys = {});
// The network uses `keys` and the keys in `store`, which it loads at once and then every two
// seconds. `store` may be null. connect() throws DISCONNECTED with a denial (isDenial()) if the
// peer is not a server of the cluster.

Network& networkToStores(Network& network);
// Returns the same network, except that a secure one prefers the local socket of a store on this
// machine (A21). The result lives as long as `network`.

}  // namespace dfs
