#pragma once
// The listening socket that an HTTP server hands to libmicrohttpd.
//
// Thread: any.

#include <kj/io.h>
#include <kj/string.h>

namespace dfs {

struct HttpSocket {
  kj::AutoCloseFd fd;  // does not block
  kj::String address;  // with the port that was chosen
};

HttpSocket listenForHttp(kj::StringPtr address);
// "HOST:PORT" (numeric host; port 0 picks one) or "unix:/path", which replaces what lies there.
// Throws with a sentence.

}  // namespace dfs
