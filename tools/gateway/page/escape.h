#pragma once
// Names, which are bytes, in pages and URLs.
//
// Thread: any; values only.

#include <string>
#include <string_view>

namespace dfs::page {

std::string escapeHtml(std::string_view bytes);
// To be read, in an element or a quoted attribute; valid in XML too. What is no UTF-8 or cannot be
// seen becomes \xHH, as in a terminal.

bool isShownExactly(std::string_view bytes);  // escapeHtml() writes no \xHH for it

std::string editable(std::string_view bytes);
// For a text field: as it is shown, but no two names look alike. A backslash that would begin an
// escape is \x5c.
std::string parseEditable(std::string_view text);
// The inverse. Escapes are \x00 to \x1f, \x5c and \x7f to \xff; \x2d is four characters.

std::string escapeUrl(std::string_view name);      // exact: all but A-Z a-z 0-9 - . _ ~ is %HH
std::string escapeUrlPath(std::string_view path);  // the same, but "/" stays
std::string escapeHex(std::string_view name);      // two digits for each byte

}  // namespace dfs::page
