#include "tools/gateway/http/server.h"

#include "common/async/background_tasks.h"
#include "common/async/task.h"
#include "common/program/http_socket.h"
#include "tools/gateway/http/certificate.h"
#include "tools/gateway/http/exchange.h"
#include "tools/gateway/http/refusal.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <unordered_map>

namespace dfs::gateway {
namespace {

constexpr unsigned kHeaderSec = 15;
constexpr auto kCrowdedPatience = 500 * kj::MILLISECONDS;  // for a header, while others wait
constexpr size_t kConnectionBytes = 128u << 10;  // the library's: the header, and one recv(2)
constexpr int kUnsentBytes = 256 << 10;          // that the kernel holds for a slow client
constexpr const char* kTlsPriorities = "NORMAL:-VERS-TLS1.0:-VERS-TLS1.1";

Response responseTo(kj::Exception&& failure) {
  if (auto refusal = refusalIn(failure))
    return {refusal->status, kTextType, refusal->sentence + "\n"};
  KJ_LOG(ERROR, "a request failed", failure);
  return {500, kTextType, "the gateway has failed; its log says more\n"};
}

class LoopServer final : public Server {
 public:
  LoopServer(kj::UnixEventPort& port, kj::Timer& timer, ServerOptions options, Handler handler)
      : timer_(timer), options_(kj::mv(options)), handler_(kj::mv(handler)) {
    if (!options_.certificate.empty()) useCertificate(options_.certificate, options_.key);
    auto socket = listenForHttp(options_.address.c_str());
    address_ = kj::mv(socket.address);
    // Connections inherit it. A Unix socket refuses it, and needs none.
    setsockopt(socket.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kUnsentBytes, sizeof kUnsentBytes);
    start(socket.fd.release());
    auto epoll = MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
    observer_ = kj::heap<Observer>(port, epoll, Observer::OBSERVE_READ);
    tasks_ = kj::heap<BackgroundTasks>("the HTTP server has failed");
    tasks_->add(run());
    tasks_->add(keepTime());
    tasks_->add(keepRoom());
  }

  ~LoopServer() noexcept(false) override {
    tasks_ = nullptr;
    observer_ = nullptr;
    for (auto& [connection, link] : links_) {
      if (!link.busy()) continue;
      link.exchange->cutOff();
      link.exchange->resume();  // or the library would not stop
    }
    MHD_stop_daemon(daemon_);
  }

  kj::StringPtr address() override { return address_; }
  size_t connections() override { return links_.size(); }
  void useCertificate(const std::string& chain, const std::string& key) override {
    certificate_ = kj::refcounted<Certificate>(chain, key);
  }
  kj::Promise<void> drain() override {
    close(MHD_quiesce_daemon(daemon_));
    if (address_.startsWith("unix:")) unlink(address_.slice(5).cStr());
    draining_ = true;
    return untilIdle();
  }

 private:
  using Observer = kj::UnixEventPort::FdObserver;
  struct Link {
    unsigned leftSec = kHeaderSec;  // until a whole header must be there
    std::string url;
    kj::TimePoint idleSince = kj::origin<kj::TimePoint>();
    kj::Own<Certificate> certificate;
    kj::Own<Exchange> exchange;
    bool busy() const { return exchange.get() != nullptr; }
  };

  void start(int socket) {
    unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME;
    std::vector<MHD_OptionItem> items = {
        {MHD_OPTION_LISTEN_SOCKET, socket, nullptr},
        {MHD_OPTION_CONNECTION_LIMIT, options_.connectionsMax, nullptr},
        {MHD_OPTION_CONNECTION_TIMEOUT, kIdleSec, nullptr},
        {MHD_OPTION_CONNECTION_MEMORY_LIMIT, kConnectionBytes, nullptr},
        {MHD_OPTION_SIGPIPE_HANDLED_BY_APP, 1, nullptr}};
    if (!options_.certificate.empty()) {
      flags |= MHD_USE_TLS;
      items.push_back({MHD_OPTION_HTTPS_MEM_CERT, 0, options_.certificate.data()});
      items.push_back({MHD_OPTION_HTTPS_MEM_KEY, 0, options_.key.data()});
      items.push_back({MHD_OPTION_HTTPS_PRIORITIES, 0, const_cast<char*>(kTlsPriorities)});
    }
    items.push_back({MHD_OPTION_END, 0, nullptr});
    daemon_ = MHD_start_daemon(flags, 0, nullptr, nullptr, &onProgress, this, MHD_OPTION_ARRAY,
                               items.data(), MHD_OPTION_NOTIFY_CONNECTION, &onConnection, this,
                               MHD_OPTION_URI_LOG_CALLBACK, &onUrl, this,
                               MHD_OPTION_NOTIFY_COMPLETED, &onEnd, this, MHD_OPTION_END);
    KJ_REQUIRE(daemon_ != nullptr, "the HTTP server does not start", address_);
  }

  Task<void> run() {
    for (;;) {
      bool wasFull = isFull();
      MHD_run(daemon_);
      if (wasFull && !isFull()) MHD_run(daemon_);  // only its next run listens again
      MHD_UNSIGNED_LONG_LONG ms = kIdleSec * 1000;
      MHD_get_timeout(daemon_, &ms);
      // A delay of 0 lets the loop look at its other sockets first.
      auto soon = resumed_.next().then([this]() { return timer_.afterDelay(0 * kj::SECONDS); });
      auto due = timer_.afterDelay(ms * kj::MILLISECONDS).exclusiveJoin(kj::mv(soon));
      co_await observer_->whenBecomesReadable().exclusiveJoin(kj::mv(due));
    }
  }

  Task<void> keepTime() {
    // The library's own timeout begins anew with each byte.
    for (;;) {
      co_await timer_.afterDelay(1 * kj::SECONDS);
      for (auto& [connection, link] : links_) {
        if (link.busy()) {
          link.exchange->tick();
        } else if (link.leftSec-- == 0) {
          shutdown(socketOf(connection), SHUT_RDWR);
        }
      }
    }
  }

  bool isFull() const { return links_.size() >= options_.connectionsMax; }
  bool othersWait() {
    pollfd listener{MHD_get_daemon_info(daemon_, MHD_DAEMON_INFO_LISTEN_FD)->listen_fd, POLLIN, 0};
    return poll(&listener, 1, 0) > 0;
  }

  Task<void> keepRoom() {
    for (;;) {
      if (!isFull()) co_await filled_.next();
      co_await timer_.afterDelay(kCrowdedPatience / 5);
      if (isFull() && othersWait()) closeIdleOfOnePeer();
    }
  }

  void closeIdleOfOnePeer() {
    // Of the one that has the most.
    std::map<std::string, std::vector<MHD_Connection*>> idle;
    for (auto& [connection, link] : links_) {
      if (!link.busy() || link.exchange->isExpendable())
        idle[peerOf(connection)].push_back(connection);
    }
    auto fewer = [](auto& a, auto& b) { return a.second.size() < b.second.size(); };
    auto most = std::max_element(idle.begin(), idle.end(), fewer);
    if (most == idle.end()) return;
    for (auto connection : most->second) {
      if (timer_.now() - links_[connection].idleSince >= kCrowdedPatience)
        shutdown(socketOf(connection), SHUT_RDWR);
    }
  }

  void opened(MHD_Connection* connection) {
    auto& link = links_[connection];
    link.idleSince = timer_.now();
    if (auto tls = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION))
      link.certificate = certificate_->presentIn(static_cast<gnutls_session_t>(tls->tls_session));
    if (isFull()) filled_.wake();
  }

  Task<void> untilIdle() {
    while (std::any_of(links_.begin(), links_.end(), [](auto& one) { return one.second.busy(); })) {
      co_await timer_.afterDelay(20 * kj::MILLISECONDS);
    }
  }

  Task<void> handle(kj::Own<Exchange> exchange, std::string_view version) {
    auto handled = kj::evalNow([&]() {
      exchange->checkHeader(version);
      return handler_(exchange->request());
    });
    auto answered = handled.catch_([](kj::Exception&& e) { return responseTo(kj::mv(e)); });
    auto response = co_await kj::mv(answered);
    if (draining_ || (isFull() && othersWait())) response.add("Connection", "close");
    exchange->respond(kj::mv(response));
  }

  // --- the library's callbacks
  static LoopServer& of(void* self) { return *static_cast<LoopServer*>(self); }

  static void onConnection(void* self, MHD_Connection* connection, void**,
                           MHD_ConnectionNotificationCode code) {
    if (code == MHD_CONNECTION_NOTIFY_STARTED) {
      of(self).opened(connection);
    } else {
      onEnd(self, connection, nullptr, MHD_REQUEST_TERMINATED_WITH_ERROR);
      of(self).links_.erase(connection);
    }
  }

  static void* onUrl(void* self, const char* url, MHD_Connection* connection) {
    // The only place where the URL is seen before the library decodes it.
    auto& link = of(self).links_[connection];
    link.url = url == nullptr ? "" : url;
    link.leftSec = std::min(link.leftSec, kHeaderSec);
    return nullptr;
  }

  static MHD_Result onProgress(void* self, MHD_Connection* connection, const char*,
                               const char* method, const char* version, const char* data,
                               size_t* bytes, void**) {
    auto& link = of(self).links_[connection];
    if (!link.busy()) {
      link.exchange =
          kj::refcounted<Exchange>(connection, of(self).resumed_, method, kj::mv(link.url));
      of(self).tasks_->add(of(self).handle(kj::addRef(*link.exchange), version));
    }
    return link.exchange->proceed(data, *bytes);
  }

  static void onEnd(void* self, MHD_Connection* connection, void**, MHD_RequestTerminationCode) {
    auto& link = of(self).links_[connection];
    if (link.busy()) link.exchange->ended();
    link.exchange = nullptr;
    link.leftSec = kIdleSec;
    link.idleSince = of(self).timer_.now();
  }

  kj::Timer& timer_;
  ServerOptions options_;
  Handler handler_;
  kj::String address_;
  bool draining_ = false;
  kj::Own<Certificate> certificate_;
  Signal resumed_, filled_;
  std::unordered_map<MHD_Connection*, Link> links_;
  MHD_Daemon* daemon_ = nullptr;
  kj::Own<Observer> observer_;
  kj::Own<BackgroundTasks> tasks_;
};

}  // namespace

kj::Own<Server> newServer(kj::UnixEventPort& port, kj::Timer& timer, ServerOptions options,
                          Handler handler) {
  return kj::heap<LoopServer>(port, timer, kj::mv(options), kj::mv(handler));
}

}  // namespace dfs::gateway
