#include "tools/gateway/door.h"

#include "tools/gateway/http/refusal.h"

#include <arpa/inet.h>

#include <algorithm>

namespace dfs::gateway {
namespace {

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

}  // namespace

bool onlyReads(std::string_view method) {
  return method == "GET" || method == "HEAD" || method == "PROPFIND" || method == "OPTIONS";
}

std::string tokenOf(const Request& request) {
  return parseAuthorization(request.fields["authorization"]);
}

std::string secretOf(const Request& request, const Door& door) {
  if (!onlyReads(request.method) && isForeign(request))
    refuse(403, "a page of another site may change nothing here");
  auto& peer = request.peer;
  bool shielded =
      door.tls || peer.empty() || std::count(door.proxies.begin(), door.proxies.end(), peer) > 0;
  // Microsoft Office sends a Bearer without a token, to learn how it might log in.
  bool logsIn = request.fields.has("authorization") &&
                lowered(trimmed(request.fields["authorization"])) != "bearer";
  if (door.anonymous && !logsIn) {
    if (door.loopback && !shielded && mayBeRebound(request.fields["host"])) {
      refuse(403,
             "address this gateway as localhost or by its IP address, or start it with --proxy " +
                 peer);
    }
    return "";
  }
  if (!shielded && !peer.starts_with("127.") && peer != "::1") {
    refuse(
        403,
        "tokens are not accepted over plain HTTP; start the gateway with --cert, or with --proxy " +
            peer + " if that machine terminates TLS for it");
  }
  auto secret = tokenOf(request);
  if (secret.empty())
    refuse(401, "log in with a token as the password; `dfs token create USER` makes one");
  return secret;
}

}  // namespace dfs::gateway
