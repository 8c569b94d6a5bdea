#include "common/text/name_text.h"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <cstdio>

namespace dfs {
namespace {

constexpr uint32_t kNone = 0;           // no character begins here
constexpr uint32_t kByteBase = 0xEF00;  // of the characters that stand for bytes in JSON
constexpr uint32_t kByteFirst = 0xEF80;
constexpr uint32_t kByteLast = 0xEFFF;

struct Character {
  uint32_t code = kNone;
  size_t bytes = 1;
  bool standsForByte() const { return code >= kByteFirst && code <= kByteLast; }
};

Character characterAt(std::string_view text, size_t at) {
  // As RFC 3629 has it: no longer forms, no surrogates, nothing past U+10FFFF.
  auto byte = [&](size_t i) { return static_cast<uint8_t>(text[i]); };
  uint8_t first = byte(at);
  if (first < 0x80) return {first, 1};
  size_t bytes = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || at + bytes > text.size()) return {};
  uint32_t code = first & (0xFF >> (bytes + 1));
  for (size_t i = 1; i < bytes; ++i) {
    if ((byte(at + i) & 0xC0) != 0x80) return {};
    code = code << 6 | (byte(at + i) & 0x3F);
  }
  constexpr uint32_t kLeast[] = {0, 0, 0x80, 0x800, 0x10000};
  bool valid = code >= kLeast[bytes] && code <= 0x10FFFF && (code < 0xD800 || code > 0xDFFF);
  return valid ? Character{code, bytes} : Character{};
}

bool isSeen(uint32_t code) {
  bool control = code < 0x20 || (code >= 0x7F && code < 0xA0);
  bool endsLine = code == 0x2028 || code == 0x2029;
  bool turnsLine = code == 0x61C || code == 0x200E || code == 0x200F ||
                   (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
  return !control && !endsLine && !turnsLine;
}

void addByte(std::string& to, uint8_t byte) {
  char escaped[8];
  snprintf(escaped, sizeof escaped, "\\x%02x", byte);
  to += escaped;
}

std::string toJson(std::string_view bytes) {
  std::string text;
  for (size_t at = 0; at < bytes.size();) {
    auto c = characterAt(bytes, at);
    bool plain = (c.code != kNone || bytes[at] == 0) && !c.standsForByte();
    for (size_t end = at + c.bytes; at < end; ++at) {
      auto byte = static_cast<uint8_t>(bytes[at]);
      if (plain) {
        text += bytes[at];
      } else {
        text += '\xEE';
        text += static_cast<char>(0x80 | ((kByteBase | byte) >> 6 & 0x3F));
        text += static_cast<char>(0x80 | (byte & 0x3F));
      }
    }
  }
  return text;
}

std::string fromJson(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size();) {
    auto c = characterAt(text, at);
    if (c.standsForByte()) {
      bytes += static_cast<char>(c.code - kByteBase);
    } else {
      bytes += text.substr(at, c.bytes);
    }
    at += c.bytes;
  }
  return bytes;
}

template <typename Json> void change(Json& json, std::string (*changed)(std::string_view)) {
  // Keys are words of ours.
  if (json.is_string()) json = changed(json.template get_ref<const std::string&>());
  if (json.is_structured()) {
    for (auto& part : json) change(part, changed);
  }
}

}  // namespace

std::string shown(std::string_view text) {
  std::string seen;
  for (size_t at = 0; at < text.size();) {
    auto c = characterAt(text, at);
    if (c.standsForByte()) {
      addByte(seen, static_cast<uint8_t>(c.code - kByteBase));
    } else if (c.code != kNone && isSeen(c.code)) {
      seen += text.substr(at, c.bytes);
    } else {
      for (size_t i = 0; i < c.bytes; ++i) addByte(seen, static_cast<uint8_t>(text[at + i]));
    }
    at += c.bytes;
  }
  return seen;
}

std::string dumped(nlohmann::json json, int indent) {
  change(json, toJson);
  return json.dump(indent);
}
std::string dumped(nlohmann::ordered_json json, int indent) {
  change(json, toJson);
  return json.dump(indent);
}

nlohmann::json parsed(const std::string& text) {
  auto json = nlohmann::json::parse(text, nullptr, false);
  change(json, fromJson);
  return json;
}

}  // namespace dfs
