#include "tools/gateway/page/unicode.h"

#include <kj/debug.h>
#include <kj/encoding.h>
#include <uninorm.h>

#include <cstdlib>
#include <cwctype>
#include <vector>

namespace dfs::page {

locale_t utf8Locale() {
  static auto* const locale = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  KJ_REQUIRE(locale != nullptr, "the locale C.UTF-8 is missing");
  return locale;
}

bool isUtf8(std::string_view bytes) {
  return !kj::encodeUtf32(kj::arrayPtr(bytes.data(), bytes.size())).hadErrors;
}

std::u32string caseFolded(std::string_view bytes) {
  auto decoded = kj::encodeUtf32(kj::arrayPtr(bytes.data(), bytes.size()));
  std::vector<uint32_t> characters(decoded.begin(), decoded.end());
  size_t size = 0;
  auto* composed = u32_normalize(UNINORM_NFC, characters.data(), characters.size(), nullptr, &size);
  KJ_REQUIRE(composed != nullptr, "out of memory");
  KJ_DEFER(free(composed));
  std::u32string folded;
  for (auto c : kj::arrayPtr(composed, size))
    folded += static_cast<char32_t>(towlower_l(c, utf8Locale()));
  return folded;
}

}  // namespace dfs::page
