#pragma once
// Requests and responses, as handlers see them. Bodies of any size pass in pieces.
//
// Thread: the loop's.

#include "tools/gateway/http/fair_share.h"
#include "tools/gateway/http/fields.h"

#include <kj/async.h>

namespace dfs::gateway {

class Input {
  // A stream of bytes from a client. They are taken from the socket only while a read is waiting.
 public:
  virtual kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) = 0;
  // Waits for at least one byte, and returns zero at the end. If the body broke off, it refuses
  // (400) once all bytes that had arrived were read.
  // REQUIRES: one call at a time; `into` is not empty.
};

class Output {
  // A stream of bytes for a client.
 public:
  virtual ~Output() noexcept(false) {}
  virtual kj::Promise<kj::Array<kj::byte>> next() = 0;
  // Called when the previous piece has been sent. An empty piece ends the stream. A failure cuts
  // the connection, so that the client cannot take a part for the whole.
};

inline constexpr unsigned kIdleSec = 60;

struct Request {
  std::string method;
  std::string url;  // As the client sent it.
  Fields fields;
  std::string peer;                // An IP address. Empty on a Unix socket.
  std::optional<uint64_t> length;  // The body's length. Not set if the body comes in chunks.
  Input* body = nullptr;
  unsigned silenceSec = kIdleSec;
  // After this long without bytes, the body counts as broken off. A handler may lower it.

  kj::Own<FairShare::Slot> slot;
  // The handler sets it. Once a request without a slot is answered, a full server may close its
  // connection.
};

struct Response {
  explicit Response(unsigned code) : status(code) {}
  Response(unsigned code, std::string type, std::string body = "")
      : status(code), text(kj::mv(body)) {
    add("Content-Type", kj::mv(type));
  }
  void add(std::string name, std::string value) {
    fields.emplace_back(kj::mv(name), kj::mv(value));
  }
  void addUnlessThere(const char* name, const char* value) {
    for (auto& field : fields) {
      if (field.first == name) return;
    }
    add(name, value);
  }

  unsigned status;
  std::vector<std::pair<std::string, std::string>> fields;
  std::string text;                // The body, unless there is a stream.
  kj::Own<Output> stream;          // It is not read in the response to a HEAD.
  std::optional<uint64_t> length;  // The stream's length, if it is known.
};

inline constexpr const char* kTextType = "text/plain; charset=utf-8";
inline constexpr const char* kHtmlType = "text/html; charset=utf-8";
inline constexpr const char* kXmlType = "application/xml; charset=utf-8";
inline constexpr const char* kJsonType = "application/json";

std::string statusLine(unsigned status);  // "HTTP/1.1 404 Not Found"

inline kj::Array<kj::byte> copyOf(std::string_view text) {
  return kj::heapArray(reinterpret_cast<const kj::byte*>(text.data()), text.size());
}

}  // namespace dfs::gateway
