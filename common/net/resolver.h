#pragma once
// Resolves host names without blocking the event loop. KJ's own lookup joins its thread: at once in
// version 1.1, and in 0.9 when the caller gives up. A slow DNS server would then stop heartbeats
// and lease renewals.
//
// Thread: the loop's. Each lookup runs on a detached thread that shares nothing with the loop.
// Owner: the real Network.
// Invariant: at most one lookup per host name is in flight, however often callers give up and try
// again.

#include "common/async/task.h"

#include <kj/async-io.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace dfs {

struct HostAddresses {
  std::vector<std::string> numbers;  // "192.0.2.1" or "[2001:db8::1]", best first
  std::string error;                 // Says why `numbers` is empty.
};

HostAddresses lookUpHost(const std::string& host);  // Calls getaddrinfo(3), and blocks.

class Resolver {
 public:
  using LookUp = std::function<HostAddresses(const std::string& host)>;

  explicit Resolver(kj::LowLevelAsyncIoProvider& io, LookUp lookUp = lookUpHost)
      : io_(io), lookUp_(kj::mv(lookUp)) {}

  Task<std::vector<std::string>> resolve(std::string address);
  // Resolves "HOST:PORT" to one or more numeric addresses. An address without a host name is
  // returned unchanged. Throws if the name has no address.

 private:
  struct Lookup {
    kj::ForkedPromise<std::string> answer = nullptr;
    bool running = false;
  };

  kj::Promise<std::string> start(const std::string& host);

  kj::LowLevelAsyncIoProvider& io_;
  const LookUp lookUp_;
  std::map<std::string, Lookup> lookups_;
};

}  // namespace dfs
