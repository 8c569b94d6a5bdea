// TCP ports on 127.0.0.1 for the daemons of a development cluster.
#pragma once

#include <kj/io.h>

#include <cstdint>

namespace dfs {

// Whether a daemon could listen there now. Closed connections and reservations do not count.
bool canListenOn(uint16_t port);

// While the returned socket is open, nobody else can reserve the port, but a daemon can listen on
// it. So clusters that start at the same time get different ports. Null if the port is in use.
kj::AutoCloseFd reservePort(uint16_t port);

}  // namespace dfs
