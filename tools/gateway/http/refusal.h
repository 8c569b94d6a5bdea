#pragma once
// The end of a request that cannot be done: a status, and a sentence for the client.
//
// It is a kj::Exception, so it passes through tasks like any other failure.
//
// Thread: any.

#include <kj/exception.h>

#include <optional>
#include <string>

namespace dfs::gateway {

struct Refusal {
  unsigned status;
  std::string sentence;
  std::string code = {};  // for a protocol that has error codes of its own; one word
};

[[noreturn]] void refuse(unsigned status, const std::string& sentence);
[[noreturn]] void refuse(unsigned status, const std::string& code, const std::string& sentence);
std::optional<Refusal> refusalIn(const kj::Exception& exception);  // nothing: another failure

}  // namespace dfs::gateway
