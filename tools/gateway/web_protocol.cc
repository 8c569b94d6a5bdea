#include "tools/gateway/web_protocol.h"

#include "common/net/trust.h"
#include "common/text/time_text.h"
#include "tools/gateway/load_routes.h"
#include "tools/gateway/login.h"
#include "tools/gateway/page/account.h"
#include "tools/gateway/router.h"
#include "tools/gateway/state/browser_logins.h"

namespace dfs::gateway {
namespace {

std::string snapNameAskedFor(const Target& target, Time now) {
  auto given = target.query.find("at");
  if (given == target.query.end()) return "";
  auto time = parseTimeOrAge(given->second, now);
  if (time) return exactTime(*time);
  checkName(given->second);
  return given->second;  // a snapshot
}

Response assetResponse(const Request& request, const page::Asset& asset) {
  bool known = request.fields["if-none-match"] == asset.etag;
  Response response(known ? 304 : 200, std::string(asset.contentType), std::string(asset.bytes));
  response.add("ETag", std::string(asset.etag));
  return response;
}

bool offersToken(const Request& request) {
  return !tokenOf(request).empty() ||
         (request.method == "POST" && request.url.starts_with("/.dfs/login"));
}

void refuseOutdatedPage(const Request& request, const Target& target, const std::string& secret) {
  // A browser's tabs share one cookie, and with another token the same path is another file.
  auto id = tokenIdBehind(secret);
  auto ofScript = request.fields["dfs-page-token"];
  if (!ofScript.empty() && ofScript != id)
    refuse(409, "your login has changed since this page was loaded; reload it");
  if (onlyReads(request.method)) return;
  auto ofForm = target.query.find(page::kPageTokenField);
  if (ofForm != target.query.end() && ofForm->second != id) {
    refuse(409,
           "your login has changed since that page was loaded, so nothing was done; go back and "
           "reload it");
  }
}

page::Context contextBeforeLogin(const std::string& secret) {
  // Also a user whose directory is gone can log in or out.
  page::Context context;
  if (isLoginSecret(secret)) context.login = page::Login::COOKIE;
  if (secret.empty()) context.login = page::Login::VISITOR;
  context.tokenId = tokenIdBehind(secret);
  return context;
}

class WebProtocol final : public Protocol {
 public:
  explicit WebProtocol(Backend backend) : backend_(backend) {}

  Task<Response> handle(Request& request, std::string& user) override {
    page::Context context;
    auto refused = [&](kj::Exception&& failure) {
      auto refusal = refusalFor(failure);
      if (refusal.status == 401 && offersToken(request))
        backend_.refusals.refusal("a login from " + clientOf(request, door_), refusal.sentence);
      if (refusal.status == 401 && wantsHtml(request) && !needsBasic(request))
        return loginPrompt(request, refusal);
      return refusalResponse(request, context, refusal);
    };
    auto response =
        co_await kj::Promise<Response>(answer(request, context)).catch_(kj::mv(refused));
    addCommonFields(request, response);
    user = context.user;
    co_return response;
  }

 private:
  Response loginPrompt(const Request& request, const Refusal& refusal) {
    bool hasCookie = !loginCookieOf(request, door_).empty();
    bool hasTried = hasCookie || request.method != "GET" || !isNavigation(request);
    bool isTyped = request.fields["sec-fetch-site"] == "none";
    Response response(
        401, kHtmlType,
        page::login(urlAfterLogin(request), hasTried ? refusal.sentence : "", isTyped));
    // An outdated cookie would keep this browser from what visitors may see.
    if (hasCookie && door_.anonymous && request.method == "GET")
      response.add("Set-Cookie", loginCookie(request, door_, ""));
    return response;
  }

  Task<Response> answer(Request& request, page::Context& context) {
    if (request.method == "OPTIONS") co_return capabilities();
    auto target = parseTarget(request.url);
    if (auto open = answerAnybody(request, target)) co_return kj::mv(*open);
    if (isLoginRoute(target.names)) {
      auto cookie = loginCookieOf(request, door_);
      if (target.names.back() == "logout" && !cookie.empty()) {
        context = contextBeforeLogin(cookie);
        refuseOutdatedPage(request, target, cookie);
      }
      co_await cluster_.whenReady();
      co_return co_await answerLoginRoute(services_, door_, request);
    }
    auto secret = secretOf(request, door_);
    context = contextBeforeLogin(secret);
    refuseOutdatedPage(request, target, secret);
    auto call = co_await logIn(request, kj::mv(target), kj::mv(secret));
    if (!call->identity.isNamed() && isNavigation(request)) {
      std::set<uint32_t> uids{call->identity.caller.uid};
      auto names = co_await services_.userNames.of(uids);
      if (!names.empty()) call->userName = names.begin()->second;
    }
    context = call->pageContext();
    if (call->secret.empty() && backend_.env.network.trust()->isClosed() &&
        asksForStatus(call->target.names)) {
      refuse(401,
             "the status of a secure cluster needs a token; `dfs token create USER` makes one");
    }
    auto response = co_await route(*call, cluster_);
    // After a logout, the Back button must show nothing.
    if (isLoginSecret(call->secret)) response.addUnlessThere("Cache-Control", "no-store");
    if (response.stream.get() != nullptr) response.stream = response.stream.attach(kj::mv(call));
    co_return response;
  }

  std::optional<Response> answerAnybody(const Request& request, const Target& target) {
    // Without asking the cluster.
    if (auto probed = backend_.probes.probe(request, target)) return probed;
    auto& names = target.names;
    bool reads = request.method == "GET" || request.method == "HEAD";
    if (!reads || names.size() != 2 || names[0] != kStateName) return {};
    if (auto asset = page::asset(names[1])) return assetResponse(request, *asset);
    return {};
  }

  Task<kj::Own<Call>> logIn(Request& request, Target target, std::string secret) {
    co_await cluster_.whenReady();
    auto identity = co_await services_.logins.identify(secret);
    request.slot = secret.empty() ? visitorSlot(request.peer)
                                  : services_.connections.take(std::to_string(identity.caller.uid));
    identity.caller.umask = backend_.umask;
    // The way to any other directory counts by itself. No limit may delay its own removal.
    if (identity.subtree.empty() && !(identity.admin && isLoadRoute(target.names)))
      co_await chargeRequest(services_, identity.caller.uid);
    auto tree = co_await servedTree(backend_.host(), identity, secret.empty());
    auto at = snapNameAskedFor(target, backend_.env.clock.wallTime());
    if (namesSnapshot(at) && identity.history) {
      auto found = co_await tree.findAt(pathOf(target.names), at);
      if (found.err() == Errno::INVAL) {
        auto time = parseAgeInWords(at, backend_.env.clock.wallTime());
        if (!time)
          refuse(400, "there is no snapshot named " + at + " here; write a time as " + kTimeForms);
        at = exactTime(*time);
      }
    }
    co_return kj::heap(Call{services_, request, kj::mv(target), kj::mv(identity), kj::mv(secret),
                            kj::mv(tree), kj::mv(at)});
  }

  kj::Own<FairShare::Slot> visitorSlot(const std::string& peer) {
    // All visitors together count as one user, whose share is divided by address.
    auto ofAll = services_.connections.take("anonymous");
    return visitors_.take(peer).attach(kj::mv(ofAll));
  }

  const Backend backend_;
  const Door& door_ = backend_.door;
  Services& services_ = backend_.services;
  ClusterWatch& cluster_ = backend_.cluster;
  FairShare visitors_{FairShare::shareOf(backend_.connectionsMax)};
};

}  // namespace

kj::Own<Protocol> newWebProtocol(Backend backend) {
  return kj::heap<WebProtocol>(backend);
}

}  // namespace dfs::gateway
