#pragma once
// An HTTP error that ends a request: a status, and a message for the client.
//
// It is thrown as a kj::Exception, so it passes through tasks like any other failure.
//
// Thread: any.

#include <kj/exception.h>

#include <optional>
#include <string>

namespace dfs::gateway {

struct Refusal {
  unsigned status;
  std::string sentence;
  std::string code = {};  // One word, for a protocol that has error codes of its own.
};

[[noreturn]] void refuse(unsigned status, const std::string& sentence);
[[noreturn]] void refuse(unsigned status, const std::string& code, const std::string& sentence);
std::optional<Refusal> refusalIn(const kj::Exception& exception);
// Returns nothing if the exception is another kind of failure.

}  // namespace dfs::gateway
