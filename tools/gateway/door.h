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

void refuseCleartext(const Request& request, const Door& door);  // 403: it has crossed a network
bool onlyReads(std::string_view method);

std::string tokenOf(const Request& request);  // the Bearer token or the Basic password, unchecked

std::string clientOf(const Request& request, const Door& door);
// For the log: the peer, and whom a proxy says that it has forwarded the request for.

bool isNavigation(const Request& request);  // a browser will show the answer
bool needsBasic(const Request& request);    // it asks for that, or for what the status token guards
bool usesLoginForm(const Request& request);
// It is a navigation or comes from the page's scripts, and must not get a Basic challenge: a browser
// would keep that password beyond a logout.

std::string loginCookieOf(const Request& request, const Door& door);  // its secret, or empty
std::string loginCookie(const Request& request, const Door& door, const std::string& secret);
// The value of Set-Cookie. An empty secret deletes the cookie.
void admitLoginRequest(const Request& request, const Door& door);  // 403 as below

std::string secretOf(const Request& request, const Door& door);
// The Bearer token, the Basic password or the login cookie; empty: it is served anonymously.
// 401: there is none.
// 403: it would cross a network in the clear, or a page of another site has sent the request.

}  // namespace dfs::gateway
