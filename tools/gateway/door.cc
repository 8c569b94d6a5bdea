#include "tools/gateway/door.h"

#include "tools/gateway/http/refusal.h"
#include "tools/gateway/state/browser_logins.h"

#include <arpa/inet.h>

#include <algorithm>

namespace dfs::gateway {
namespace {

// Browsers let no other host, and no page without TLS, set a cookie with this prefix.
constexpr std::string_view kSecureCookie = "__Host-dfs-login", kLoopbackCookie = "dfs-login";

bool isForeign(const Request& request) {
  auto site = request.fields["sec-fetch-site"];
  if (!site.empty()) return site != "same-origin" && site != "none";
  if (!request.fields.has("origin")) return false;
  auto origin = lowered(request.fields["origin"]);
  auto host = lowered(request.fields["host"]);
  return origin != "http://" + host && origin != "https://" + host;
}

bool mayBeRebound(std::string_view host) {
  // Any site can point a name of its own at 127.0.0.1, and is then the same origin.
  auto name = lowered(takeUntil(host, ':'));
  in_addr number;
  return !name.empty() && name != "localhost" && !name.starts_with('[') &&
         inet_pton(AF_INET, name.c_str(), &number) != 1;
}

std::string parseAuthorization(std::string_view value) {
  auto scheme = lowered(takeUntil(value, ' '));
  if (scheme == "bearer") return std::string(trimmed(value));
  auto pair = parseBase64(value).value_or("");
  auto colon = pair.find(':');
  return scheme == "basic" && colon != pair.npos ? pair.substr(colon + 1) : "";
}

bool isShielded(const Request& request, const Door& door) {
  return door.tls || request.peer.empty() || std::ranges::count(door.proxies, request.peer) > 0;
}

void refuseForeignChange(const Request& request) {
  if (!onlyReads(request.method) && isForeign(request))
    refuse(403, "a page of another site may change nothing here");
}

void checkCookieUse(const Request& request) {
  // SameSite does not keep out the other hosts of the same domain, nor other ports.
  if (isForeign(request) && !isNavigation(request))
    refuse(403, "a page of another site may not use your login");
  bool namesOrigin = request.fields.has("sec-fetch-site") || request.fields.has("origin");
  if (!onlyReads(request.method) && !namesOrigin)
    refuse(403, "a change with a login cookie needs the header Origin");
}

}  // namespace

void refuseCleartext(const Request& request, const Door& door) {
  auto& peer = request.peer;
  if (isShielded(request, door) || peer.starts_with("127.") || peer == "::1") return;
  refuse(
      403,
      "tokens are not accepted over plain HTTP; start the gateway with --cert, or with --proxy " +
          peer + " if that machine terminates TLS for it");
}

bool onlyReads(std::string_view method) {
  return method == "GET" || method == "HEAD" || method == "PROPFIND" || method == "OPTIONS";
}

std::string tokenOf(const Request& request) {
  return parseAuthorization(request.fields["authorization"]);
}

bool isNavigation(const Request& request) {
  auto destination = request.fields["sec-fetch-dest"];  // "empty" for a download; not a frame
  return request.fields["sec-fetch-mode"] == "navigate" &&
         (destination == "document" || destination == "empty");
}

bool needsBasic(const Request& request) {
  return request.url == "/?basic" || request.url == "/metrics" || request.url == "/.dfs/metrics";
}

bool usesLoginForm(const Request& request) {
  if (needsBasic(request)) return false;
  return isNavigation(request) || request.fields["x-requested-with"] == "dfs-page";
}

std::string loginCookieOf(const Request& request, const Door& door) {
  std::string secret;
  for (auto rest = request.fields["cookie"]; !rest.empty();) {
    auto value = trimmed(takeUntil(rest, ';'));
    auto name = takeUntil(value, '=');
    if (!isLoginSecret(value)) continue;
    if (name == kSecureCookie) return std::string(value);
    if (name == kLoopbackCookie && !isShielded(request, door)) secret = value;
  }
  return secret;
}

std::string loginCookie(const Request& request, const Door& door, const std::string& secret) {
  // A proxy on this machine can terminate TLS without being named by --proxy.
  bool secure = isShielded(request, door) || request.fields["origin"].starts_with("https:") ||
                request.fields["cookie"].find(kSecureCookie) != std::string_view::npos;
  return std::string(secure ? kSecureCookie : kLoopbackCookie) + "=" + secret +
         "; Path=/; Max-Age=" + std::to_string(secret.empty() ? 0 : kLoginLifeSec) +
         "; HttpOnly; SameSite=Lax" + (secure ? "; Secure" : "");
}

void admitLoginRequest(const Request& request, const Door& door) {
  refuseForeignChange(request);
  refuseCleartext(request, door);
}

std::string clientOf(const Request& request, const Door& door) {
  constexpr size_t kAddressBytesMax = 64;
  auto peer = request.peer.empty() ? "the Unix socket" : request.peer;
  auto hops = request.fields["x-forwarded-for"];
  bool isProxy = request.peer.empty() || std::ranges::count(door.proxies, request.peer) != 0;
  if (!isProxy || hops.empty()) return peer;
  // Only the last one was written by the proxy.
  auto last = trimmed(hops.substr(hops.rfind(',') + 1)).substr(0, kAddressBytesMax);
  return std::string(last) + " through " + peer;
}

std::string secretOf(const Request& request, const Door& door) {
  refuseForeignChange(request);
  // Microsoft Office sends a Bearer without a token, to learn how it might log in.
  bool logsIn = request.fields.has("authorization") &&
                lowered(trimmed(request.fields["authorization"])) != "bearer";
  auto cookie = loginCookieOf(request, door);
  if (door.anonymous && !logsIn && cookie.empty()) {
    if (door.loopback && !isShielded(request, door) && mayBeRebound(request.fields["host"])) {
      refuse(403,
             "address this gateway as localhost or by its IP address, or start it with --proxy " +
                 request.peer);
    }
    return "";
  }
  refuseCleartext(request, door);
  // A browser may still send a Basic password from before its login.
  if (!cookie.empty() && (!logsIn || usesLoginForm(request))) {
    checkCookieUse(request);
    return cookie;
  }
  auto secret = tokenOf(request);
  if (secret.empty())
    refuse(401, "log in with a token as the password; `dfs token create USER` makes one");
  return secret;
}

}  // namespace dfs::gateway
