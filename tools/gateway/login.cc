#include "tools/gateway/login.h"

#include "tools/gateway/page/account.h"
#include "tools/gateway/state/browser_logins.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr size_t kLoginBodyBytesMax = 1024;
constexpr uint64_t kLoginBodySec = 10;

Task<std::string> readLoginToken(Services& services, Request& request) {
  // Anybody can send this, and it counts against no user's share of the connections.
  auto& timer = services.state.tree().host().env().clock.timer();
  auto late = timer.afterDelay(kLoginBodySec * kj::SECONDS).then([]() -> std::string {
    refuse(408, "the form took too long to arrive; send it again");
  });
  auto body = co_await late.exclusiveJoin(readSmallBody(services, request, kLoginBodyBytesMax));
  auto token = Form(body, "token").text("token");
  // A login must not renew itself.
  if (token.empty() || isLoginSecret(token)) refuse(401, "enter a token, which begins with dfs_");
  co_return token;
}

Task<std::string> logInByForm(Services& services, Request& request) {
  auto token = co_await readLoginToken(services, request);
  auto identity = co_await services.logins.identify(token);
  request.slot = services.connections.take(std::to_string(identity.caller.uid));
  co_await chargeRequest(services, identity.caller.uid);
  kj::Promise<std::string> begun =
      beginLogin(services.state, tokenHash(token), services.patienceMs);
  auto explained = begun.catch_([](kj::Exception&& failure) -> std::string {
    auto refusal = refusalIn(failure);
    if (!refusal || refusal->status != 507) kj::throwFatalException(kj::mv(failure));
    refuse(507,
           "the cluster is too full to store a login; open /?basic, and give the token as the "
           "password");
  });
  co_return co_await kj::mv(explained);
}

}  // namespace

bool isLoginRoute(const Names& names) {
  return names == Names{kStateName, "login"} || names == Names{kStateName, "logout"};
}

std::string urlAfterLogin(const Request& request) {
  auto target = parseTarget(request.url);
  auto url = request.method == "GET" ? request.url : "/";
  if (isLoginRoute(target.names)) url = target.query["next"];
  // Browsers drop tabs from a URL, and take a backslash for a slash.
  bool isPlain = std::ranges::all_of(url, [](char c) { return c > ' ' && c <= '~' && c != '\\'; });
  return isPlain && url.starts_with('/') && !url.starts_with("//") ? url : "/";
}

Task<Response> answerLoginRoute(Services& services, const Door& door, Request& request) {
  admitLoginRequest(request, door);
  bool logsIn = parseTarget(request.url).names.back() == "login";
  if (logsIn && (request.method == "GET" || request.method == "HEAD"))
    co_return Response(200, kHtmlType, page::login(urlAfterLogin(request), ""));
  if (request.method != "POST") refuse(405, "log in and out with POST");
  std::string secret;
  if (logsIn) secret = co_await logInByForm(services, request);
  co_await endLogin(services.state, loginCookieOf(request, door));
  auto response = redirect(303, logsIn ? urlAfterLogin(request) : "/.dfs/login");
  response.add("Set-Cookie", loginCookie(request, door, secret));
  response.add("Cache-Control", "no-store");
  co_return response;
}

}  // namespace dfs::gateway
