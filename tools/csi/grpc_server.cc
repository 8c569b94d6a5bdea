#include "tools/csi/grpc_server.h"

#include "common/async/background_tasks.h"
#include "common/host/launch.h"
#include "common/program/command_failure.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dfs::csi {
namespace {

constexpr int kRequestBytesMax = 256 << 10;
constexpr size_t kErrorTextBytesMax = 1024;  // clients refuse large trailers
constexpr uint32_t kRunningCallsMax = 1024;

class UnaryCall final : public grpc::ServerGenericBidiReactor {
  // Deletes itself after reply() or Finish().
 public:
  using Receiver = std::function<void(UnaryCall&, const std::string& request)>;
  explicit UnaryCall(Receiver receiver) : receiver_(kj::mv(receiver)) { StartRead(&request_); }

  void reply(const std::string& bytes) {
    grpc::Slice slice(bytes);
    response_ = grpc::ByteBuffer(&slice, 1);
    StartWriteAndFinish(&response_, {}, grpc::Status::OK);
  }

 private:
  void OnReadDone(bool ok) override {
    grpc::Slice bytes;
    if (ok && request_.DumpToSingleSlice(&bytes).ok()) {
      receiver_(*this, std::string(bytes.begin(), bytes.end()));
    } else {
      Finish({grpc::INVALID_ARGUMENT, "there is no request"});
    }
  }
  void OnDone() override { delete this; }

  Receiver receiver_;
  grpc::ByteBuffer request_, response_;
};

class UnaryService final : public grpc::CallbackGenericService {
  // Passes each call to the loop on which it was constructed.
 public:
  using Starter =
      std::function<void(UnaryCall&, const std::string& method, const std::string& request)>;
  explicit UnaryService(Starter start) : start_(kj::mv(start)) {}

 private:
  grpc::ServerGenericBidiReactor* CreateReactor(
      grpc::GenericCallbackServerContext* context) override {
    return new UnaryCall([this, context](UnaryCall& call, const std::string& request) {
      loop_.executeSync([&]() { start_(call, context->method(), request); });
    });
  }

  const kj::Executor& loop_ = kj::getCurrentThreadExecutor();
  Starter start_;
};

class SocketServer final : public GrpcServer {
 public:
  SocketServer(const Methods& methods, const std::vector<std::string>& sockets)
      : methods_(methods),
        sockets_(sockets),
        service_(std::bind_front(&SocketServer::start, this)) {
    grpc::ServerBuilder builder;
    builder.SetMaxReceiveMessageSize(kRequestBytesMax);
    builder.RegisterCallbackGenericService(&service_);
    for (auto& socket : sockets) {
      KJ_REQUIRE(!takesConnections("unix:" + socket), "the socket is in use", socket.c_str());
      builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
    }
    auto mask = umask(0077);
    server_ = builder.BuildAndStart();
    umask(mask);
    KJ_REQUIRE(server_ != nullptr,
               "cannot create a socket; its directory must exist and be writable");
  }

  kj::Promise<void> drain() override {
    draining_ = true;
    for (auto& socket : sockets_) unlink(socket.c_str());
    return calls_.onEmpty();
  }

 private:
  void start(UnaryCall& call, const std::string& method, const std::string& request) {
    ++running_;
    auto response = kj::evalNow([&]() {
      if (draining_) fail(grpc::UNAVAILABLE, "the driver is stopping");
      if (running_ > kRunningCallsMax) fail(grpc::UNAVAILABLE, "too many calls are running");
      return methods_.call(method, request);
    });
    auto answered =
        response.then([&call](const std::string& bytes) { call.reply(bytes); },
                      [&call, method](kj::Exception&& failure) {
                        auto reason = sentenceOfFailure(failure).substr(0, kErrorTextBytesMax);
                        KJ_LOG(WARNING, "a call failed", method.c_str(), reason.c_str());
                        call.Finish({statusCodeOf(failure), reason});
                      });
    calls_.add(answered.attach(kj::defer([this]() { --running_; })));
  }

  const Methods& methods_;
  const std::vector<std::string> sockets_;
  bool draining_ = false;
  uint32_t running_ = 0;
  BackgroundTasks calls_{"cannot answer a call"};
  UnaryService service_;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace

kj::Own<GrpcServer> serveGrpc(const Methods& methods, const std::vector<std::string>& sockets) {
  return kj::heap<SocketServer>(methods, sockets);
}

}  // namespace dfs::csi
