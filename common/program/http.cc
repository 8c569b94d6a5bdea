#include "common/program/http.h"

#include "common/async/waiting.h"
#include "common/net/trust.h"
#include "common/program/http_socket.h"
#include "common/text/split.h"

#include <kj/debug.h>
#include <kj/encoding.h>
#include <microhttpd.h>
#include <unistd.h>

#include <cstdlib>
#include <optional>

namespace dfs {
namespace {

constexpr unsigned kConnectionsMax = 64;
constexpr unsigned kIdleSeconds = 30;

class MicroHttpd final : public HttpServer {
 public:
  MicroHttpd(kj::UnixEventPort& port, kj::Timer& timer, kj::StringPtr address, HttpPages pages,
             const Trust* trust)
      : timer_(timer), pages_(kj::mv(pages)), trust_(trust) {
    auto [fd, bound] = listenForHttp(address);
    address_ = kj::mv(bound);
    daemon_ =
        MHD_start_daemon(MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME, 0, nullptr, nullptr, &answer,
                         this, MHD_OPTION_LISTEN_SOCKET, fd.release(), MHD_OPTION_CONNECTION_LIMIT,
                         kConnectionsMax, MHD_OPTION_CONNECTION_TIMEOUT, kIdleSeconds,
                         MHD_OPTION_NOTIFY_COMPLETED, &completed, this, MHD_OPTION_END);
    KJ_REQUIRE(daemon_ != nullptr, "the HTTP server does not start", address);
    auto info = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_EPOLL_FD);
    observer_ = kj::heap<kj::UnixEventPort::FdObserver>(
        port, info->epoll_fd, kj::UnixEventPort::FdObserver::OBSERVE_READ);
    running_ = run().eagerlyEvaluate([](kj::Exception&& e) {
      KJ_LOG(ERROR, "the HTTP server has stopped", e);
    });
  }
  ~MicroHttpd() noexcept(false) {
    // The observer must go before the daemon closes its descriptor.
    running_ = nullptr;
    observer_ = nullptr;
    for (auto& [connection, request] : requests_) {
      if (!request.reply) MHD_resume_connection(connection);  // or the daemon aborts
    }
    requests_.clear();
    MHD_stop_daemon(daemon_);
    std::string text = address_.cStr();
    if (text.starts_with("unix:")) unlink(text.c_str() + 5);
  }

  kj::StringPtr address() override { return address_; }

 private:
  struct Request {
    // Its connection is suspended until there is a reply.
    std::optional<HttpAnswer> reply;
    kj::Promise<void> making = nullptr;
  };

  kj::Promise<void> run() {
    MHD_run(daemon_);
    MHD_UNSIGNED_LONG_LONG ms = 0;
    bool hasTimeout = MHD_get_timeout(daemon_, &ms) == MHD_YES;
    kj::Promise<void> next = nullptr;
    if (hasTimeout && ms == 0) {
      next = kj::evalLater([]() {});
    } else if (hasTimeout) {
      next =
          observer_->whenBecomesReadable().exclusiveJoin(timer_.afterDelay(ms * kj::MILLISECONDS));
    } else {
      next = observer_->whenBecomesReadable();
    }
    return next.exclusiveJoin(resumed_.next()).then([this]() { return run(); });
  }

  static MHD_Result answer(void* self, MHD_Connection* connection, const char* url,
                           const char* method, const char*, const char*, size_t* bodyBytes,
                           void** state) {
    if (*bodyBytes != 0) return MHD_NO;
    static char seen;  // a mark, not state: only its address means something
    if (*state == nullptr) {
      *state = &seen;
      return MHD_YES;
    }
    auto& server = *static_cast<MicroHttpd*>(self);
    auto [request, isNew] = server.requests_.try_emplace(connection);
    if (!isNew) return send(connection, *request->second.reply);
    MHD_suspend_connection(connection);
    request->second.making = server.page(url, method, tokenOf(connection))
                                 .then([&server, connection](HttpAnswer reply) {
                                   server.requests_.at(connection).reply = kj::mv(reply);
                                   MHD_resume_connection(connection);
                                   server.resumed_.wake();
                                 })
                                 .eagerlyEvaluate(nullptr);
    return MHD_YES;
  }

  static void completed(void* self, MHD_Connection* connection, void**,
                        MHD_RequestTerminationCode) {
    static_cast<MicroHttpd*>(self)->requests_.erase(connection);
  }

  static MHD_Result send(MHD_Connection* connection, HttpAnswer& reply) {
    auto response = MHD_create_response_from_buffer(reply.body.size(), reply.body.data(),
                                                    MHD_RESPMEM_MUST_COPY);
    MHD_add_response_header(response, "Content-Type", reply.type.c_str());
    if (reply.status == MHD_HTTP_UNAUTHORIZED) {
      MHD_add_response_header(response, "WWW-Authenticate", "Basic realm=\"DFS status\"");
    }
    MHD_add_response_header(response, "Cache-Control", "no-store");
    auto result = MHD_queue_response(connection, reply.status, response);
    MHD_destroy_response(response);
    return result;
  }

  static std::string tokenOf(MHD_Connection* connection) {
    // A bearer token, or the password of basic authentication.
    auto header = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Authorization");
    auto words = split(header == nullptr ? "" : header, ' ');
    if (words.size() != 2) return "";
    if (strcasecmp(words[0].c_str(), "Basic") != 0) return words[1];
    auto pair = asString(kj::decodeBase64(kj::StringPtr(words[1])));
    return pair.substr(pair.find(':') + 1);
  }

  kj::Promise<HttpAnswer> page(const std::string& url, const std::string& method,
                               const std::string& token) {
    if (method != "GET" && method != "HEAD")
      return HttpAnswer{405, "text/plain", "only GET and HEAD\n"};
    auto found = pages_.find(url);
    if (found == pages_.end()) {
      std::string all;
      for (auto& [path, handler] : pages_) all += path + "\n";
      return HttpAnswer{404, "text/plain", "there is:\n" + all};
    }
    if (url != "/healthz" && url != "/readyz" && trust_ != nullptr &&
        !trust_->acceptsToken(token)) {
      return HttpAnswer{
          MHD_HTTP_UNAUTHORIZED, "text/plain",
          "this page needs the token that `dfs security token` prints on a server: send "
          "`Authorization: Bearer TOKEN`\n"};
    }
    return kj::evalNow([&]() { return found->second(); }).catch_([url](kj::Exception&& e) {
      KJ_LOG(ERROR, "a status page failed", url, e);
      return HttpAnswer{500, "text/plain", "an error; the log says more\n"};
    });
  }

  kj::Timer& timer_;
  HttpPages pages_;
  const Trust* const trust_;
  kj::String address_;
  MHD_Daemon* daemon_ = nullptr;
  kj::Own<kj::UnixEventPort::FdObserver> observer_;
  Signal resumed_;
  std::map<MHD_Connection*, Request> requests_;
  kj::Promise<void> running_ = nullptr;
};

}  // namespace

HttpPages pagesOf(StatusPages pages) {
  HttpPages all;
  all.emplace("/status", [f = kj::mv(pages.statusJson)]() mutable {
    return f().then([](const std::string& json) {
      return HttpAnswer{200, "application/json", json + "\n"};
    });
  });
  all.emplace("/healthz", []() -> HttpAnswer { return {200, "text/plain", "ok\n"}; });
  all.emplace("/readyz", [f = kj::mv(pages.ready)]() mutable -> HttpAnswer {
    if (f()) return {200, "text/plain", "ready\n"};
    return {503, "text/plain", "not ready; /status says why\n"};
  });
  all.emplace("/metrics", [f = kj::mv(pages.metrics)]() mutable {
    return f().then([](std::string text) {
      return HttpAnswer{200, "text/plain; version=0.0.4", kj::mv(text)};
    });
  });
  return all;
}

kj::Own<HttpServer> serveHttp(kj::UnixEventPort& port, kj::Timer& timer, kj::StringPtr address,
                              HttpPages pages, const Trust* trust) {
  return kj::heap<MicroHttpd>(port, timer, address, kj::mv(pages), trust);
}

}  // namespace dfs
