#pragma once
// What clients and stores say about their version when they connect to a name server.

#include "common/cluster/versions.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {

// Release 0.12.0 names no release, and is recognized by its flags.
inline void fillPreviousHello(schema::NameServer::AttachParams::Builder hello) {
  hello.setVersion(kSessionVersion);
  hello.setFollowsLeader(true);
  hello.setReservesQuota(true);
  hello.setChargesHoles(true);
  hello.setPredictsRestrictions(true);
  hello.setObeysLimits(true);
  hello.setKnowsPolicies(true);
  hello.setDropsNames(true);
  hello.setTakesEarlyRecalls(true);
  hello.setTakesAccessTimes(true);
}

inline void fillPreviousHello(schema::Registry::RegisterParams::Builder hello) {
  hello.setVersion(kRegistryVersion);
  hello.setComparesLate(true);
}

// Takes the parameters of NameServer.attach or of Registry.register, or such a request.
template <typename Hello> void fillHello(Hello& hello) {
  fillPreviousHello(hello);
  hello.setRelease(kRelease);
}

}  // namespace dfs
