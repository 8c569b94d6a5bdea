#pragma once
// The table of gRPC methods. It replaces gRPC's generated services, which are slow to compile and
// would run on gRPC's threads.
//
// Thread: the loop's. Owner: main(). Errors: handlers throw as in status.h.

#include "tools/csi/status.h"

#include <kj/async.h>
#include <tools/csi/csi.pb.h>

#include <functional>
#include <map>

namespace dfs::csi {

namespace v1 = ::csi::v1;

class Methods {
 public:
  template <typename Service, typename Result, typename Request, typename Response>
  void add(const std::string& path, Service& service,
           Result (Service::*handler)(const Request&, Response&)) {
    // `path` has the form "/PACKAGE.SERVICE/METHOD". The handler returns void, a promise or a task,
    // and both messages live until it has completed. The service must outlive all calls.
    handlers_[path] = [&service, handler](const std::string& bytes) {
      auto request = kj::heap<Request>();
      auto response = kj::heap<Response>();
      requireArgument(request->ParseFromString(bytes), "the request is malformed");
      kj::Promise<void> done = kj::READY_NOW;
      if constexpr (std::is_void_v<Result>) {
        (service.*handler)(*request, *response);
      } else {
        done = (service.*handler)(*request, *response);
      }
      return respond(kj::mv(done), kj::mv(request), kj::mv(response));
    };
  }

  kj::Promise<std::string> call(const std::string& path, const std::string& request) const {
    auto handler = handlers_.find(path);
    if (handler == handlers_.end()) fail(grpc::UNIMPLEMENTED, "this method is not served here");
    return handler->second(request);
  }

 private:
  using Message = kj::Own<google::protobuf::MessageLite>;
  static kj::Promise<std::string> respond(kj::Promise<void> done, Message request,
                                          Message response) {
    return done.attach(kj::mv(request)).then([response = kj::mv(response)]() {
      return response->SerializeAsString();
    });
  }

  std::map<std::string, std::function<kj::Promise<std::string>(const std::string&)>> handlers_;
};

}  // namespace dfs::csi
