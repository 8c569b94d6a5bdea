#pragma once
// One request and its response: turns libmicrohttpd's callbacks into promises. The connection is
// suspended whenever it is the handler's turn, which holds the client back.
//
// Thread: the loop's. Owners: the connection until the request ends, and the handler's task.

#include "common/async/waiting.h"
#include "tools/gateway/http/message.h"

#include <kj/refcount.h>
#include <microhttpd.h>

namespace dfs::gateway {

class Exchange final : public kj::Refcounted, private Input {
 public:
  Exchange(MHD_Connection* connection, Signal& resumed, const char* method, std::string url);
  // The exchange wakes `resumed` to make the server run libmicrohttpd again.

  Request& request() { return request_; }
  void checkHeader(std::string_view version);  // Refuses a header that is too long or ambiguous.
  void respond(Response response);

  // The server calls these:
  MHD_Result proceed(const char* data, size_t& bytes);
  // Leaves in `bytes` the number of bytes that it has not consumed.

  void tick();  // Called each second.
  void resume();
  bool isExpendable() const { return response_ && request_.slot.get() == nullptr; }
  void cutOff();  // Called before the library closes a connection whose response may be unfinished.
  void ended();   // Called when the connection no longer belongs to this request.

 private:
  enum class Stage { HEADER, BODY, COMPLETE };

  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override;
  bool reading() { return reader_.get() != nullptr && reader_->isWaiting(); }
  void endRead();
  MHD_Result afterHeader();
  MHD_Result take(const char* data, size_t& bytes);
  MHD_Result suspend();
  MHD_Result queueResponse();
  void interrupt();
  ssize_t give(char* into, size_t room);
  void fetchPiece();
  void setResetsOnClose(bool resets);

  MHD_Connection* connection_;  // Null once the request has ended.
  Signal& resumed_;
  Request request_;
  Stage stage_ = Stage::HEADER;
  bool suspended_ = false;
  bool badField_ = false;
  bool knowsChunks_ = true;
  // False for HTTP/1.0, where closing the connection ends a body of unknown length.

  bool resetsOnClose_ = false;
  // Set during such a body, so that a close resets the connection, even if this process is killed.

  bool framed_ = false;  // It is certain where the request's body ends.
  unsigned waitedSec_ = 0;
  // The time spent waiting for the next bytes of the body or, once there is a response, for its
  // end.

  kj::Own<kj::PromiseFulfiller<size_t>> reader_;
  kj::ArrayPtr<kj::byte> into_;
  size_t filled_ = 0;

  std::optional<Response> response_;
  bool interrupted_ = false;  // The response was sent while the body was still arriving.
  kj::Array<kj::byte> piece_;
  size_t given_ = 0;
  ssize_t streamEnd_ = 0;  // libmicrohttpd's code for how the response's stream has ended.
  kj::Promise<void> fetching_ = nullptr;
};

int socketOf(MHD_Connection* connection);
std::string peerOf(MHD_Connection* connection);  // Has the form of Request::peer.

}  // namespace dfs::gateway
