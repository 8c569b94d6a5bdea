#pragma once
// UTF-8 handling that does not depend on the locale of the process.
//
// Thread: any. Throws if the C library lacks its built-in locale C.UTF-8.

#include <clocale>
#include <string>
#include <string_view>

namespace dfs::page {

locale_t utf8Locale();  // The result lives as long as the process.
bool isUtf8(std::string_view bytes);
std::u32string caseFolded(std::string_view bytes);
// Returns the text in lower case, with accents composed (NFC). Invalid bytes become U+FFFD.

}  // namespace dfs::page
