#pragma once
// Helpers for parsing sizes and durations that were copied from documents, or from lists saved on
// Windows.
//
// Thread: any.

#include <string>
#include <string_view>

namespace dfs {

inline std::string withPlainSpaces(std::string_view given) {
  // Tabs, line ends and no-break spaces become spaces, and none is left at either end.
  std::string text(given);
  for (std::string_view space : {"\t", "\r", "\n", "\u00a0", "\u2009", "\u202f"}) {
    for (size_t at = 0; (at = text.find(space, at)) != std::string::npos;)
      text.replace(at, space.size(), " ");
  }
  text.erase(text.find_last_not_of(' ') + 1);
  return text.erase(0, text.find_first_not_of(' '));
}

inline std::string_view takePrefix(std::string_view& text, std::string_view characters) {
  auto prefix = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(prefix.size());
  return prefix;
}

inline std::string inLowerCase(std::string_view given) {
  std::string text(given);
  for (auto& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return text;
}

}  // namespace dfs
