#pragma once
// Lets a process that has given up root reach a cluster whose Unix sockets are root's alone. A
// child, `dfs --connector PATH...`, stays root and hands it connected sockets.
//
// Thread: main's. Owner: the helper process (tools/files/deputy.h). The connector outlives the
// networks that it makes.
// Invariants:
//   1. The paths are fixed when the child starts. All that it ever reads is an index into them.
//   2. The child ends with this object, or with this process.

#include "common/base/env.h"

#include <kj/async-io.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace dfs {

class Connector {
 public:
  explicit Connector(const std::vector<std::string>& nameservers);
  // Asks the name servers for the stores' addresses, or throws (unreachable).
  // REQUIRES: this thread has no event loop.

  ~Connector() noexcept(false);
  KJ_DISALLOW_COPY(Connector);

  kj::Own<Network> network(kj::AsyncIoContext& io, Network& direct);
  // Returns a network that reaches Unix sockets through the child. Other addresses are dialed
  // through `direct`, which outlives the result.

 private:
  class Dialer;

  std::vector<std::string> paths_;
  kj::AutoCloseFd channel_;
  pid_t child_ = 0;
};

int serveAsConnector(const std::vector<std::string>& paths);  // The channel is standard input.

}  // namespace dfs
