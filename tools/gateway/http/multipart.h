#pragma once
// Reads the parts of a multipart/form-data body (RFC 7578) in order, in constant memory.
//
// Thread: the loop's. Owner: the request's handler. Errors: thrown as a Refusal (400).

#include "common/async/task.h"
#include "tools/gateway/http/message.h"

namespace dfs::gateway {

class Multipart final : public Input {
 public:
  Multipart(Input& body, std::string_view contentType);

  Task<std::optional<std::string>> nextFile();
  // Advances to the next part that has a file name, and returns that name as it was sent. Returns
  // nothing at the end of the body.

  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override;
  // Reads from the current part. It reports the end only when the closing boundary has arrived.

 private:
  std::string_view unread() const { return {buffer_.begin() + from_, end_ - from_}; }
  Task<void> fetch();
  Task<void> checkBoundary();  // Checks the boundary with which the unread bytes begin.
  Task<size_t> contentBytes();
  // Returns how many of the unread bytes belong to the current part, or zero at its end.

  Task<std::optional<Fields>> nextPart();

  Input& body_;
  std::string delimiter_;
  kj::Array<char> buffer_;
  size_t from_ = 0;
  size_t end_ = 0;
};

}  // namespace dfs::gateway
