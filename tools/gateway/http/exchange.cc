#include "tools/gateway/http/exchange.h"

#include "tools/gateway/http/refusal.h"

#include <arpa/inet.h>
#include <gnutls/gnutls.h>
#include <kj/debug.h>
#include <poll.h>

#include <cstring>
#include <utility>

namespace dfs::gateway {
namespace {

constexpr size_t kHeaderBytesMax = 32u << 10;
constexpr uint64_t kSendBytes = 128u << 10;
constexpr unsigned kInterruptSec = 2;  // so long the rest of a refused body may delay the answer
constexpr unsigned kLingerSec = 30;    // so long it is read: to close may destroy the answer

}  // namespace

std::string peerOf(MHD_Connection* connection) {
  auto info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
  const sockaddr* address = info == nullptr ? nullptr : info->client_addr;
  if (address == nullptr || address->sa_family == AF_UNIX) return "";
  const void* number = &reinterpret_cast<const sockaddr_in*>(address)->sin_addr;
  if (address->sa_family == AF_INET6)
    number = &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
  char host[INET6_ADDRSTRLEN] = "?";
  inet_ntop(address->sa_family, number, host, sizeof host);
  std::string text = host;
  return text.starts_with("::ffff:") && text.find('.') != text.npos ? text.substr(7) : text;
}

int socketOf(MHD_Connection* connection) {
  return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

std::string statusLine(unsigned status) {
  return "HTTP/1.1 " + std::to_string(status) + " " + MHD_get_reason_phrase_for(status);
}

Exchange::Exchange(MHD_Connection* connection, Signal& resumed, const char* method, std::string url)
    : connection_(connection), resumed_(resumed) {
  request_.method = method;
  request_.url = kj::mv(url);
  request_.peer = peerOf(connection);
  request_.body = this;
  auto add = [](void* to, MHD_ValueKind, const char* name, const char* value) {
    auto& self = *static_cast<Exchange*>(to);
    if (!isFieldName(name) || strchr(value, '\r') != nullptr) self.badField_ = true;
    self.request_.fields.add(name, value);
    return MHD_YES;
  };
  MHD_get_connection_values(connection, MHD_HEADER_KIND, add, this);
}

void Exchange::checkHeader(std::string_view version) {
  auto info = MHD_get_connection_info(connection_, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);
  if (info->header_size > kHeaderBytesMax) refuse(431, "a header may have 32 KiB at most");
  if (badField_) refuse(400, "a header field is malformed");
  knowsChunks_ = version != MHD_HTTP_VERSION_1_0;
  auto& fields = request_.fields;
  if (fields.has("transfer-encoding")) {
    // As the library reads it, which does not trim it in every version.
    auto first = MHD_lookup_connection_value(connection_, MHD_HEADER_KIND, "Transfer-Encoding");
    bool chunked = lowered(first) == "chunked" && fields["transfer-encoding"] == first;
    if (!chunked || fields.has("content-length") || !knowsChunks_) {
      refuse(400, "send either Content-Length or, with HTTP/1.1, Transfer-Encoding: chunked");
    }
  } else {
    request_.length = fields.has("content-length") ? parseNumber(fields["content-length"]) : 0;
    if (!request_.length) refuse(400, "Content-Length must be one number");
  }
  framed_ = true;
}

MHD_Result Exchange::suspend() {
  if (!std::exchange(suspended_, true)) MHD_suspend_connection(connection_);
  return MHD_YES;
}

void Exchange::resume() {
  if (!std::exchange(suspended_, false)) return;
  MHD_resume_connection(connection_);
  resumed_.wake();
}

void Exchange::setResetsOnClose(bool resets) {
  resetsOnClose_ = resets;
  linger option{resets ? 1 : 0, 0};
  setsockopt(socketOf(connection_), SOL_SOCKET, SO_LINGER, &option, sizeof option);
}

void Exchange::cutOff() {
  if (!resetsOnClose_) return;
  // This resets a TCP connection at once. The library's shutdown() would end it in good order.
  sockaddr nobody{AF_UNSPEC, {}};
  if (connect(socketOf(connection_), &nobody, sizeof nobody) != 0 && request_.peer.empty()) {
    KJ_LOG(WARNING, "a cut answer looks complete to this client; make the proxy use HTTP/1.1",
           request_.url.c_str());
  }
}

void Exchange::ended() {
  connection_ = nullptr;
  suspended_ = false;
  endRead();
}

void Exchange::tick() {
  if (stage_ != Stage::BODY || suspended_) return;
  ++waitedSec_;
  if (response_ && waitedSec_ == kInterruptSec) interrupt();
  pollfd socket{socketOf(connection_), POLLRDHUP, 0};
  if (waitedSec_ > (response_ ? kLingerSec : request_.silenceSec)) {
    shutdown(socket.fd, SHUT_RDWR);
  } else if (poll(&socket, 1, 0) > 0) {
    // The library misses the end of a stream that comes together with its last bytes.
    shutdown(socket.fd, SHUT_RD);
  }
}

// --- the request's body ---

MHD_Result Exchange::proceed(const char* data, size_t& bytes) {
  if (stage_ == Stage::HEADER) return afterHeader();
  if (bytes > 0) return take(data, bytes);
  stage_ = Stage::COMPLETE;
  endRead();
  if (interrupted_) return MHD_NO;
  return response_ ? queueResponse() : suspend();
}

MHD_Result Exchange::afterHeader() {
  // An answer at this stage closes the connection. To go on says "100 Continue" if that is expected.
  bool asksFirst = request_.length != 0 && lowered(request_.fields["expect"]) == "100-continue";
  if (!framed_ || (asksFirst && !reading())) return response_ ? queueResponse() : suspend();
  stage_ = Stage::BODY;
  return MHD_YES;
}

MHD_Result Exchange::take(const char* data, size_t& bytes) {
  if (response_) {
    bytes = 0;
    return MHD_YES;
  }
  waitedSec_ = 0;
  if (!reading()) return suspend();
  size_t taken = kj::min(bytes, into_.size() - filled_);
  memcpy(into_.begin() + filled_, data, taken);
  filled_ += taken;
  bytes -= taken;
  if (filled_ == into_.size()) endRead();
  return bytes > 0 ? suspend() : MHD_YES;
}

kj::Promise<size_t> Exchange::read(kj::ArrayPtr<kj::byte> into) {
  auto pair = kj::newPromiseAndFulfiller<size_t>();
  reader_ = kj::mv(pair.fulfiller);
  into_ = into;
  filled_ = 0;
  if (stage_ == Stage::COMPLETE || connection_ == nullptr) {
    endRead();
  } else {
    resume();
  }
  return pair.promise.then([this](size_t bytes) {
    if (bytes == 0 && stage_ != Stage::COMPLETE)
      refuse(400, "the body was truncated; send it again");
    return bytes;
  });
}

void Exchange::endRead() {
  if (reading()) reader_->fulfill(kj::cp(filled_));
  reader_ = nullptr;
}

// --- the response ---

void Exchange::respond(Response response) {
  response_.emplace(kj::mv(response));
  waitedSec_ = 0;
  resume();
}

MHD_Result Exchange::queueResponse() {
  MHD_Response* made = nullptr;
  if (response_->stream.get() == nullptr) {
    auto& text = response_->text;
    made = MHD_create_response_from_buffer(text.size(), text.data(), MHD_RESPMEM_PERSISTENT);
  } else {
    auto reader = [](void* self, uint64_t, char* into, size_t room) {
      return static_cast<Exchange*>(self)->give(into, room);
    };
    auto length = response_->length.value_or(MHD_SIZE_UNKNOWN);
    if (!response_->length && !knowsChunks_ && request_.method != "HEAD") setResetsOnClose(true);
    made = MHD_create_response_from_callback(length, kSendBytes, reader, this, nullptr);
  }
  if (made == nullptr) return MHD_NO;
  KJ_DEFER(MHD_destroy_response(made));
  for (auto& [name, value] : response_->fields)
    MHD_add_response_header(made, name.c_str(), value.c_str());
  return MHD_queue_response(connection_, response_->status, made);
}

void Exchange::interrupt() {
  // The library answers only before a body or after it, and an upload may go on for hours. So this
  // answer goes past it. If the socket has no room for it, the client learns by the close.
  if (response_->status < 400) return;
  interrupted_ = true;
  auto text = statusLine(response_->status) + "\r\nConnection: close\r\n";
  response_->add("Content-Length", std::to_string(response_->text.size()));
  for (auto& [name, value] : response_->fields)
    text.append(name).append(": ").append(value).append("\r\n");
  text += "\r\n" + response_->text;
  if (auto tls = MHD_get_connection_info(connection_, MHD_CONNECTION_INFO_GNUTLS_SESSION)) {
    gnutls_record_send(static_cast<gnutls_session_t>(tls->tls_session), text.data(), text.size());
  } else {
    send(socketOf(connection_), text.data(), text.size(), MSG_NOSIGNAL);
  }
}

ssize_t Exchange::give(char* into, size_t room) {
  if (streamEnd_ == MHD_CONTENT_READER_END_OF_STREAM && resetsOnClose_) setResetsOnClose(false);
  if (streamEnd_ == MHD_CONTENT_READER_END_WITH_ERROR) cutOff();
  if (streamEnd_ != 0) return streamEnd_;
  if (given_ == piece_.size()) {
    if (!suspended_) fetchPiece();
    return 0;
  }
  size_t bytes = kj::min(room, piece_.size() - given_);
  memcpy(into, piece_.begin() + given_, bytes);
  given_ += bytes;
  return static_cast<ssize_t>(bytes);
}

void Exchange::fetchPiece() {
  suspend();
  piece_ = nullptr;
  given_ = 0;
  auto arrived = [this](kj::Array<kj::byte> piece) {
    piece_ = kj::mv(piece);
    if (piece_.size() == 0) streamEnd_ = MHD_CONTENT_READER_END_OF_STREAM;
    resume();
  };
  auto failed = [this](kj::Exception&& failure) {
    KJ_LOG(WARNING, "an answer was cut off", request_.url.c_str(), failure.getDescription());
    streamEnd_ = MHD_CONTENT_READER_END_WITH_ERROR;
    resume();
  };
  fetching_ = kj::evalNow([this]() { return response_->stream->next(); })
                  .then(kj::mv(arrived))
                  .eagerlyEvaluate(kj::mv(failed));
}

}  // namespace dfs::gateway
