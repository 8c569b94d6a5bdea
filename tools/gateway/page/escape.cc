#include "tools/gateway/page/escape.h"

#include "common/text/name_text.h"

#include <kj/encoding.h>

#include <optional>
#include <utility>

namespace dfs::page {
namespace {

using Replacement = std::pair<std::string_view, std::string_view>;

std::string replacedAll(std::string text, std::initializer_list<Replacement> replacements) {
  for (auto [from, to] : replacements) {
    for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + to.size())) {
      text.replace(at, from.size(), to);
    }
  }
  return text;
}

std::string readable(std::string_view bytes) {
  // These two are no characters to XML.
  return replacedAll(shown(bytes),
                     {{"\xef\xbf\xbe", R"(\xef\xbf\xbe)"}, {"\xef\xbf\xbf", R"(\xef\xbf\xbf)"}});
}

std::optional<char> leadingEscape(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  if (text.size() < 4 || !text.starts_with("\\x")) return {};
  auto high = kDigits.find(text[2]), low = kDigits.find(text[3]);
  if (high == kDigits.npos || low == kDigits.npos) return {};
  auto byte = high * 16 + low;
  if (byte >= ' ' && byte <= '~' && byte != '\\') return {};
  return static_cast<char>(byte);
}

std::string percentEncoded(std::string_view bytes, std::string_view kept) {
  constexpr const char* kDigits = "0123456789ABCDEF";
  std::string out;
  for (char c : bytes) {
    bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    auto byte = static_cast<unsigned char>(c);
    if (plain || kept.find(c) != std::string_view::npos) {
      out += c;
    } else {
      out += {'%', kDigits[byte >> 4], kDigits[byte & 15]};
    }
  }
  return out;
}

}  // namespace

std::string escapeHtml(std::string_view bytes) {
  return replacedAll(
      readable(bytes),
      {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}, {"\"", "&quot;"}, {"'", "&#39;"}});
}

bool isShownExactly(std::string_view bytes) {
  return readable(bytes) == bytes;
}

std::string editable(std::string_view bytes) {
  std::string text;
  for (; !bytes.empty(); bytes.remove_prefix(1))
    text += leadingEscape(bytes) ? R"(\x5c)" : bytes.substr(0, 1);
  // shown() would take U+EF80 to U+EFFF for single bytes.
  return readable(replacedAll(text, {{"\xee\xbe", R"(\xee\xbe)"}, {"\xee\xbf", R"(\xee\xbf)"}}));
}

std::string parseEditable(std::string_view text) {
  std::string bytes;
  while (!text.empty()) {
    auto escaped = leadingEscape(text);
    bytes += escaped.value_or(text[0]);
    text.remove_prefix(escaped ? 4 : 1);
  }
  return bytes;
}

std::string escapeUrl(std::string_view name) {
  return percentEncoded(name, "-._~");
}

std::string escapeUrlPath(std::string_view path) {
  return percentEncoded(path, "-._~/");
}

std::string escapeHex(std::string_view name) {
  return kj::encodeHex(kj::arrayPtr(name.data(), name.size()).asBytes()).cStr();
}

}  // namespace dfs::page
