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
  // resumed: tells the server to run the library again.

  Request& request() { return request_; }
  void checkHeader(std::string_view version);  // refuses one that is too long or ambiguous
  void respond(Response response);

  // --- from the server
  MHD_Result proceed(const char* data, size_t& bytes);  // leaves in `bytes` what it has not taken
  void tick();                                          // each second
  void resume();
  bool isExpendable() const { return response_ && request_.slot.get() == nullptr; }
  void cutOff();  // before the library closes a connection whose response may be unfinished
  void ended();   // the connection is no longer this request's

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

  MHD_Connection* connection_;  // null once it has ended
  Signal& resumed_;
  Request request_;
  Stage stage_ = Stage::HEADER;
  bool suspended_ = false;
  bool badField_ = false;
  bool knowsChunks_ = true;     // not HTTP/1.0, where the close ends a body of unknown length
  bool resetsOnClose_ = false;  // amid such a body; also if this process is killed
  bool framed_ = false;         // it is certain where the body ends
  unsigned waitedSec_ = 0;      // for the next bytes of the body; once answered, for its end

  kj::Own<kj::PromiseFulfiller<size_t>> reader_;
  kj::ArrayPtr<kj::byte> into_;
  size_t filled_ = 0;

  std::optional<Response> response_;
  bool interrupted_ = false;  // it was sent amid the body
  kj::Array<kj::byte> piece_;
  size_t given_ = 0;
  ssize_t streamEnd_ = 0;  // libmicrohttpd's word for how it has ended
  kj::Promise<void> fetching_ = nullptr;
};

int socketOf(MHD_Connection* connection);
std::string peerOf(MHD_Connection* connection);  // as Request::peer

}  // namespace dfs::gateway
