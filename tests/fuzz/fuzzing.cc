#include "tests/fuzz/fuzzing.h"

#include <cstdio>
#include <cstdlib>

namespace dfs::fuzz {

void verify(bool holds, const char* claim) {
  if (holds) return;
  fprintf(stderr, "ERROR: this does not hold: %s\n", claim);
  abort();
}

kj::Maybe<kj::Exception> failureOf(kj::FunctionParam<void()> work) {
  auto failure = kj::runCatchingExceptions([&work]() { work(); });
  KJ_IF_MAYBE(e, failure) {
    std::string_view file = e->getFile();
    bool foreign = file == "(unknown)";  // KJ's mark on an exception of another type
    if (foreign || (file.ends_with(".h") && file.find("kj/") != file.npos)) {
      fprintf(stderr, "%s\n", kj::str(*e).cStr());
      verify(false, "bad input is refused on purpose");
    }
  }
  return failure;
}

uint8_t takeByte(std::string_view& input) {
  if (input.empty()) return 0;
  auto byte = static_cast<uint8_t>(input.front());
  input.remove_prefix(1);
  return byte;
}

std::string_view takeCounted(std::string_view& input) {
  size_t low = takeByte(input), high = takeByte(input);
  auto bytes = input.substr(0, high << 8 | low);
  input.remove_prefix(bytes.size());
  return bytes;
}

std::string counted(std::string_view bytes) {
  verify(bytes.size() <= UINT16_MAX, "the length fits two bytes");
  return std::string{static_cast<char>(bytes.size()), static_cast<char>(bytes.size() >> 8)}.append(
      bytes);
}

std::string stretched(std::string_view input, size_t bytesMax) {
  std::string text;
  while (!input.empty() && text.size() < bytesMax) {
    auto plain = input.substr(0, input.find('\xff'));
    text += plain;
    input.remove_prefix(plain.size());
    takeByte(input);
    size_t root = takeByte(input);
    text.append(root * root, static_cast<char>(takeByte(input)));
  }
  text.resize(kj::min(text.size(), bytesMax));
  return text;
}

}  // namespace dfs::fuzz
