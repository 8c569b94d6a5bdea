#include "tools/gateway/gateway.h"

#include "common/base/clock_watch.h"
#include "common/host/group_memory.h"
#include "common/net/address.h"
#include "common/net/trust.h"
#include "common/program/config.h"
#include "common/program/metrics.h"
#include "tools/gateway/state/browser_logins.h"
#include "tools/gateway/state/logins.h"
#include "tools/gateway/state/multipart_uploads.h"
#include "tools/gateway/state/part_records.h"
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
  vfs.what = options.program + " " + options.server.address + ", version " + versionText();
  vfs.softTimeoutMs = options.patienceMs;
  vfs.accessTimes = AccessTimes::NEVER;
  vfs.memoryBytes = kVfsMemoryBytes;
  return vfs;
}

Door doorOf(const GatewayOptions& options) {
  return {!options.server.certificate.empty(), isLoopback(options.server.address.c_str()),
          options.anonymous.has_value(), options.proxies};
}

class RunningGateway final : public Gateway, private Probes {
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
    std::string user;
    auto response = co_await protocol_->handle(request, user);
    ++answers_[response.status];
    waits_.record((clock.now() - began) / kj::MICROSECONDS);
    if (options_.accessLog) {
      // A presigned URL is as good as a password.
      bool isSigned = lowered(request.url).find("signature=") != std::string::npos;
      auto url = isSigned ? request.url.substr(0, request.url.find('?')) : request.url;
      auto line = request.peer + " " + (user.empty() ? "-" : user) + " " +
                  std::to_string(response.status) + " " + request.method + " " + url;
      KJ_LOG(INFO, "request", line.c_str());
    }
    co_return response;
  }

  std::optional<Response> probe(const Request& request, const Target& target) override {
    // For who is logged in, /metrics is a file like any other.
    auto& names = target.names;
    if (request.method != "GET" && request.method != "HEAD") return {};
    bool own = names.size() == 2 && names[0] == kStateName;
    bool logsIn = request.fields.has("authorization") || !loginCookieOf(request, door_).empty();
    bool monitors = trust_.isClosed() && logsIn && trust_.acceptsToken(tokenOf(request));
    bool top = names.size() == 1 && !target.endsInSlash && (!logsIn || monitors);
    if ((!own && !top) || !isProbe(names.back())) return {};
    if (names.back() == "metrics" && trust_.isClosed() && !monitors)
      refuse(401, "metrics need the status token; `dfs security token` prints it");
    return probeNamed(names.back());
  }

  Response probeNamed(const std::string& name) {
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
    auto trustedSec = !clockWatch_.hasJumped() && steadySec >= 3'600 ? UINT64_MAX : steadySec;
    bool trustsClock = trustedSec >= options_.uploadLifeSec;
    if (trustsClock)
      co_await removeUploadsBefore(state_, state_.nowSec() - int64_t(options_.uploadLifeSec));
    co_await removeExpiredMultipartUploads(state_, trustedSec);
    co_await parts_.removeExpiredParts(trustedSec);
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
  FairShare searches_{kSearchesMax};
  kj::Own<Vfs> vfs_ = newVfs(env_, vfsOptionsOf(options_));
  TreeHost host_{env_, *vfs_, options_.program};
  ClusterWatch cluster_{env_, *vfs_, options_.nameservers, options_.patienceMs,
                        groupMemoryFor(options_.nameservers)};
  State state_{host_};
  PartRecords parts_{state_, options_.uploadLifeSec};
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
  kj::Own<Protocol> protocol_ =
      options_.newProtocol({env_, door_, services_, cluster_, *this, *refusals_, options_.umask,
                            options_.server.connectionsMax});
  kj::Own<Server> server_;
};

}  // namespace

kj::Own<Gateway> newGateway(Env& env, kj::UnixEventPort& port, GatewayOptions options) {
  return kj::heap<RunningGateway>(env, port, kj::mv(options));
}

}  // namespace dfs::gateway
