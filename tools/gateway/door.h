#pragma once
// The gateway's access policy: decides which requests are admitted at all, and extracts the secret
// that they carry.
//
// Thread: any; values only. Errors: thrown as a Refusal.

#include "tools/gateway/http/message.h"

namespace dfs::gateway {

struct Door {
  bool tls = false;
  bool loopback = true;              // The gateway listens only on a loopback address.
  bool anonymous = false;            // Requests without a token are served.
  std::vector<std::string> proxies;  // The IP addresses of proxies that terminate TLS for it.
};

void refuseCleartext(const Request& request, const Door& door);
// Refuses (403) a request that has crossed a network without TLS.

bool onlyReads(std::string_view method);

std::string tokenOf(const Request& request);
// Returns the Bearer token or the Basic password, without verifying it.

std::string clientOf(const Request& request, const Door& door);
// Returns the peer's address for the log. If the peer is a proxy, it also names the client for
// which the proxy says that it has forwarded the request.

bool isNavigation(const Request& request);  // A browser will display the response.
bool needsBasic(const Request& request);
// Returns true if the request asks for Basic authentication, or for the metrics, which the status
// token guards.

bool usesLoginForm(const Request& request);
// Returns true if the request is a navigation or comes from the page's scripts. Such a request must
// not get a Basic challenge, because a browser would keep that password beyond a logout.

std::string loginCookieOf(const Request& request, const Door& door);
// Returns the secret in the login cookie, or an empty string.

std::string loginCookie(const Request& request, const Door& door, const std::string& secret);
// Returns the value for Set-Cookie. An empty secret deletes the cookie.

void admitLoginRequest(const Request& request, const Door& door);
// Refuses (403) for the same reasons as secretOf().

std::string secretOf(const Request& request, const Door& door);
// Returns the Bearer token, the Basic password or the login cookie. An empty result means that the
// request is served anonymously. Refuses with 401 if a secret is needed and there is none. Refuses
// with 403 if the secret would cross a network in the clear, or if a page of another site has sent
// the request.

}  // namespace dfs::gateway
