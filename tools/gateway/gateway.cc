#include "tools/gateway/gateway.h"

#include "common/base/clock_watch.h"
#include "common/host/group_memory.h"
#include "common/net/address.h"
#include "common/net/audit_log.h"
#include "common/net/trust.h"
#include "common/program/config.h"
#include "common/program/metrics.h"
#include "common/text/time_text.h"
#include "tools/gateway/door.h"
#include "tools/gateway/load_routes.h"
#include "tools/gateway/login.h"
#include "tools/gateway/page/account.h"
#include "tools/gateway/router.h"
#include "tools/gateway/state/browser_logins.h"
#include "tools/gateway/state/logins.h"
#include "tools/gateway/state/uploads.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr uint64_t kVfsMemoryBytes = 128u << 20;
constexpr uint64_t kTidySecMax = 600;
constexpr uint64_t kSurveySec = 10;
constexpr size_t kSearchesMax = 6;

VfsOptions vfsOptionsOf(const GatewayOptions& options) {
  VfsOptions vfs;
  vfs.nameservers = options.nameservers;
  vfs.groupMemory = groupMemoryFor(options.nameservers);
  vfs.host = options.host;
  vfs.what = "dfs-http " + options.server.address + ", version " + versionText();
  vfs.softTimeoutMs = options.patienceMs;
  vfs.accessTimes = AccessTimes::NEVER;
  vfs.memoryBytes = kVfsMemoryBytes;
  return vfs;
}

Door doorOf(const GatewayOptions& options) {
  return {!options.server.certificate.empty(), isLoopback(options.server.address.c_str()),
          options.anonymous.has_value(), options.proxies};
}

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

Refusal refusalFor(const kj::Exception& failure) {
  if (auto refusal = refusalIn(failure)) return *refusal;
  KJ_LOG(ERROR, "a request failed", failure);
  if (failure.getType() != kj::Exception::Type::FAILED) return refusalOf(errnoOf(failure));
  return {500, "the gateway has failed; its log says more"};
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
  // A form that names no token is on a page of an older gateway, and may be of any login.
  auto ofForm = target.query.find(page::kPageTokenField);
  if (ofForm != target.query.end() ? ofForm->second != id
                                   : isLoginSecret(secret) && isNavigation(request)) {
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

kj::Promise<Tree> servedTree(TreeHost& host, const Identity& identity, bool isVisitor) {
  // The path is not named: a token's holder knows it only as "/".
  kj::Promise<Tree> tree = treeOf(host, identity);
  return tree.catch_([isVisitor](kj::Exception&& failure) -> Tree {
    auto refusal = refusalIn(failure);
    if (!refusal || refusal->status != 404) kj::throwFatalException(kj::mv(failure));
    refuse(404, isVisitor ? "the directory for visitors was renamed or removed; log in, or ask an "
                            "administrator to put it back or to change --anonymous-path"
                          : "this token's directory was renamed or removed; have it put back, or "
                            "ask for a new token");
  });
}

class RunningGateway final : public Gateway {
 public:
  RunningGateway(Env& env, kj::UnixEventPort& port, GatewayOptions options)
      : env_(env),
        options_(kj::mv(options)),
        server_(newServer(port, env.clock.timer(), options_.server,
                          [this](Request& request) { return handle(request); })) {}

  std::string url() override {
    std::string address = server_->address().cStr();
    if (address.starts_with("unix:")) return address;
    return (door_.tls ? "https://" : "http://") + address + "/";
  }
  void useCertificate(const std::string& chain, const std::string& key) override {
    server_->useCertificate(chain, key);
  }
  kj::Promise<void> run() override {
    return kj::Promise<void>(cluster_.run())
        .exclusiveJoin(cluster_.sampleTraffic())
        .exclusiveJoin(keepTidy())
        .exclusiveJoin(keepSurveying());
  }
  kj::Promise<void> drain() override { return server_->drain(); }
  kj::Promise<void> stop() override {
    server_ = nullptr;
    if (!cluster_.attached()) return kj::READY_NOW;
    return host_.idle().then([this]() { return vfs_->detach(); });
  }

 private:
  Task<Response> handle(Request& request) {
    auto& clock = kj::systemPreciseMonotonicClock();
    auto began = clock.now();
    page::Context context;
    auto refused = [&](kj::Exception&& failure) {
      auto refusal = refusalFor(failure);
      if (refusal.status == 401 && offersToken(request))
        refusals_->refusal("a login from " + clientOf(request, door_), refusal.sentence);
      if (refusal.status == 401 && wantsHtml(request) && !needsBasic(request))
        return loginPrompt(request, refusal);
      return refusalResponse(request, context, refusal);
    };
    auto response =
        co_await kj::Promise<Response>(answer(request, context)).catch_(kj::mv(refused));
    addCommonFields(request, response);
    ++answers_[response.status];
    waits_.record((clock.now() - began) / kj::MICROSECONDS);
    if (options_.accessLog) {
      auto line = request.peer + " " + (context.user.empty() ? "-" : context.user) + " " +
                  std::to_string(response.status) + " " + request.method + " " + request.url;
      KJ_LOG(INFO, "request", line.c_str());
    }
    co_return response;
  }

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
      auto names = co_await userNames_.of(uids);
      if (!names.empty()) call->userName = names.begin()->second;
    }
    context = call->pageContext();
    if (call->secret.empty() && trust_.isClosed() && asksForStatus(call->target.names)) {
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
    // Without asking the cluster. For who is logged in, /metrics is a file like any other.
    auto& names = target.names;
    if (request.method != "GET" && request.method != "HEAD") return {};
    bool own = names.size() == 2 && names[0] == kStateName;
    bool logsIn = request.fields.has("authorization") || !loginCookieOf(request, door_).empty();
    bool monitors = trust_.isClosed() && logsIn && trust_.acceptsToken(tokenOf(request));
    bool top = names.size() == 1 && !target.endsInSlash && (!logsIn || monitors);
    if ((own || top) && names.back() == "metrics" && trust_.isClosed() && !monitors) {
      refuse(401, "metrics need the status token; `dfs security token` prints it");
    }
    if ((own || top) && isProbe(names.back())) return probe(names.back());
    if (auto asset = own ? page::asset(names[1]) : std::nullopt)
      return assetResponse(request, *asset);
    return {};
  }

  Task<kj::Own<Call>> logIn(Request& request, Target target, std::string secret) {
    co_await cluster_.whenReady();
    auto identity = co_await logins_.identify(secret);
    request.slot = secret.empty() ? visitorSlot(request.peer)
                                  : users_.take(std::to_string(identity.caller.uid));
    identity.caller.umask = options_.umask;
    // The way to any other directory counts by itself. No limit may delay its own removal.
    if (identity.subtree.empty() && !(identity.admin && isLoadRoute(target.names)))
      co_await chargeRequest(services_, identity.caller.uid);
    auto tree = co_await servedTree(host_, identity, secret.empty());
    auto at = snapNameAskedFor(target, env_.clock.wallTime());
    if (namesSnapshot(at) && identity.history) {
      auto found = co_await tree.findAt(pathOf(target.names), at);
      if (found.err() == Errno::INVAL) {
        auto time = parseAgeInWords(at, env_.clock.wallTime());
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
    auto ofAll = users_.take("anonymous");
    return visitors_.take(peer).attach(kj::mv(ofAll));
  }

  Response probe(const std::string& name) {
    if (name == "metrics") return {200, "text/plain; version=0.0.4", metrics()};
    if (name == "healthz") return {200, kTextType, "ok\n"};
    if (cluster_.ready()) return {200, kTextType, "ready\n"};
    return {503, kTextType, "not ready: the cluster's name server does not answer\n"};
  }

  std::string metrics() {
    MetricsWriter out;
    for (auto [status, count] : answers_) {
      out.counter("dfs_http_requests_total", "Requests answered", count,
                  MetricsWriter::label("status", std::to_string(status)));
    }
    out.histogram("dfs_http_answer_seconds", "Time from the request header to the response header",
                  waits_);
    out.counter("dfs_http_sent_bytes_total", "Bytes read from files", services_.bytesSent);
    out.counter("dfs_http_received_bytes_total", "Bytes written to files", services_.bytesReceived);
    out.gauge("dfs_http_connections", "Open connections", double(server_->connections()));
    out.gauge("dfs_http_buffer_bytes", "Bytes of body buffers in use", double(buffers_.used()));
    out.gauge("dfs_http_ready", "1 while the name server is reachable", cluster_.ready() ? 1 : 0);
    return out.finish();
  }

  Task<void> tidy() {
    co_await cluster_.whenReady();
    // A clock that is wrong at the start gets an hour to be corrected.
    auto steadySec = clockWatch_.steadyMs() / 1000;
    bool trustsClock =
        steadySec >= options_.uploadLifeSec || (!clockWatch_.hasJumped() && steadySec >= 3'600);
    if (trustsClock)
      co_await removeUploadsBefore(state_, state_.nowSec() - int64_t(options_.uploadLifeSec));
    co_await state_.prepare();
    co_await removeOrphanedTokens(state_);
    co_await removeEndedLogins(state_, trustsClock);
  }

  Task<void> keepTidy() {
    auto everySec = std::clamp<uint64_t>(options_.uploadLifeSec / 2, 1, kTidySecMax);
    for (;;) {
      auto failure = co_await attempt(kj::Promise<void>(tidy()));
      KJ_IF_MAYBE(e, failure) KJ_LOG(WARNING, "cannot look after /.dfs", e->getDescription());
      co_await env_.clock.timer().afterDelay(everySec * kj::SECONDS);
    }
  }

  Task<void> survey() {
    co_await cluster_.whenReady();
    co_await logins_.survey();
  }

  Task<void> keepSurveying() {
    for (bool hasFailed = false;;) {
      auto failure = co_await attempt(kj::Promise<void>(survey()));
      KJ_IF_MAYBE(e, failure) {
        if (!hasFailed) KJ_LOG(WARNING, "cannot check the tokens' accounts", e->getDescription());
      }
      hasFailed = failure != nullptr;
      co_await env_.clock.timer().afterDelay(kSurveySec * kj::SECONDS);
    }
  }

  Env& env_;
  const Trust& trust_ = *env_.network.trust();
  const GatewayOptions options_;
  const Door door_ = doorOf(options_);
  const MediaTypes types_{options_.mediaTypes};
  Buffers buffers_;
  FairShare users_{options_.server.connectionsMax};
  FairShare visitors_{FairShare::shareOf(options_.server.connectionsMax)};
  FairShare searches_{kSearchesMax};
  kj::Own<Vfs> vfs_ = newVfs(env_, vfsOptionsOf(options_));
  TreeHost host_{env_, *vfs_, "dfs-http"};
  ClusterWatch cluster_{env_, *vfs_, options_.nameservers, options_.patienceMs,
                        groupMemoryFor(options_.nameservers)};
  State state_{host_};
  Logins logins_{state_, options_.anonymous, options_.patienceMs};
  UserNames userNames_{env_.clock, logins_};
  DavLocks locks_{state_};
  ClockWatch clockWatch_{env_.clock};
  Services services_{state_,
                     logins_,
                     userNames_,
                     locks_,
                     buffers_,
                     users_,
                     searches_,
                     types_,
                     options_.patienceMs,
                     options_.uploadLifeSec};
  std::map<unsigned, uint64_t> answers_;  // by status
  Histogram waits_;
  kj::Own<AuditLog> refusals_ = kj::refcounted<AuditLog>(env_.clock);
  kj::Own<Server> server_;
};

}  // namespace

kj::Own<Gateway> newGateway(Env& env, kj::UnixEventPort& port, GatewayOptions options) {
  return kj::heap<RunningGateway>(env, port, kj::mv(options));
}

}  // namespace dfs::gateway
