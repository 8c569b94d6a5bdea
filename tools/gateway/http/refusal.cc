#include "tools/gateway/http/refusal.h"

#include <cstring>

namespace dfs::gateway {
namespace {

// These stand for the file; the line is the status.
constexpr const char *kRefusalMark = "(refusal)", *kCodedRefusalMark = "(refusal with a code)";

[[noreturn]] void throwRefusal(const char* mark, unsigned status, const std::string& text) {
  kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, mark, static_cast<int>(status),
                                        kj::str(text.c_str())));
}

}  // namespace

void refuse(unsigned status, const std::string& sentence) {
  throwRefusal(kRefusalMark, status, sentence);
}

void refuse(unsigned status, const std::string& code, const std::string& sentence) {
  throwRefusal(kCodedRefusalMark, status, code + " " + sentence);
}

std::optional<Refusal> refusalIn(const kj::Exception& exception) {
  auto status = static_cast<unsigned>(exception.getLine());
  std::string text = exception.getDescription().cStr();
  if (strcmp(exception.getFile(), kRefusalMark) == 0) return Refusal{status, text};
  if (strcmp(exception.getFile(), kCodedRefusalMark) != 0) return {};
  auto space = text.find(' ');
  return Refusal{status, text.substr(space + 1), text.substr(0, space)};
}

}  // namespace dfs::gateway
