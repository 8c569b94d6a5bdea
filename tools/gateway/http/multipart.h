#pragma once
// The parts of a multipart/form-data body (RFC 7578), one after the other, in constant memory.
//
// Thread: the loop's. Owner: the request's handler. Errors: refusals (400).

#include "common/async/task.h"
#include "tools/gateway/http/message.h"

namespace dfs::gateway {

class Multipart final : public Input {
 public:
  Multipart(Input& body, std::string_view contentType);

  Task<std::optional<std::string>> nextFile();
  // Goes to the next part that has a file name, and returns that as it was sent. Nothing: the end.
  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override;
  // Of that part. It has ended only when its closing boundary has come.

 private:
  std::string_view unread() const { return {buffer_.begin() + from_, end_ - from_}; }
  Task<void> fetch();
  Task<void> checkBoundary();   // with which the unread bytes begin
  Task<size_t> contentBytes();  // how many of the unread bytes are the part's; 0 at its end
  Task<std::optional<Fields>> nextPart();

  Input& body_;
  std::string delimiter_;
  kj::Array<char> buffer_;
  size_t from_ = 0;
  size_t end_ = 0;
};

}  // namespace dfs::gateway
