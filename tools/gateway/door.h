#pragma once
// Which requests are heard at all, and the secret that they bring.
//
// Thread: any; values only. Errors: refusals.

#include "tools/gateway/http/message.h"

namespace dfs::gateway {

struct Door {
  bool tls = false;
  bool loopback = true;              // it listens nowhere else
  bool anonymous = false;            // requests without a token are served
  std::vector<std::string> proxies;  // numeric hosts that end TLS for it
};

bool onlyReads(std::string_view method);

std::string tokenOf(const Request& request);  // the Bearer token or the Basic password, unchecked

std::string secretOf(const Request& request, const Door& door);
// The Bearer token or the Basic password; empty: it is served anonymously. 401: there is none.
// 403: it would cross a network in the clear, or a page of another site has sent the request.

}  // namespace dfs::gateway
