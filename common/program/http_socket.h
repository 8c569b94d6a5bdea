#pragma once
// The listening socket that an HTTP server hands to libmicrohttpd.
//
// Thread: any.

#include <kj/io.h>
#include <kj/string.h>

namespace dfs {

struct HttpSocket {
  kj::AutoCloseFd fd;  // does not block
  kj::String address;  // The bound address, with the port that was chosen.
};

HttpSocket listenForHttp(kj::StringPtr address);
// `address` is "HOST:PORT" with a numeric host, or "unix:/path". Port 0 picks a free port, and a
// Unix socket replaces whatever is at its path. Throws with a message for the user.

}  // namespace dfs
