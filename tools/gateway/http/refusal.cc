#include "tools/gateway/http/refusal.h"

#include <cstring>

namespace dfs::gateway {
namespace {

constexpr const char* kRefusalMark = "(refusal)";  // stands for the file; the line is the status

}  // namespace

void refuse(unsigned status, const std::string& sentence) {
  kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, kRefusalMark,
                                        static_cast<int>(status), kj::str(sentence.c_str())));
}

std::optional<Refusal> refusalIn(const kj::Exception& exception) {
  if (strcmp(exception.getFile(), kRefusalMark) != 0) return {};
  return Refusal{static_cast<unsigned>(exception.getLine()), exception.getDescription().cStr()};
}

}  // namespace dfs::gateway
