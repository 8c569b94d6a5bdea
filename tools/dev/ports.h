// TCP ports on 127.0.0.1 for the daemons of a development cluster.
#pragma once

#include <kj/io.h>

#include <cstdint>

namespace dfs {

// Returns whether a daemon could listen on the port now. Closed connections and reservations do not
// count as a use of the port.
bool canListenOn(uint16_t port);

// While the returned socket is open, no other process can reserve the port, but a daemon can listen
// on it. So clusters that start at the same time get different ports. Returns null if the port is
// in use.
kj::AutoCloseFd reservePort(uint16_t port);

}  // namespace dfs
