#pragma once
// Escapes file names, which are arbitrary bytes, for pages and URLs.
//
// Thread: any; values only.

#include <string>
#include <string_view>

namespace dfs::page {

std::string escapeHtml(std::string_view bytes);
// Escapes text for display in an element or a quoted attribute. The result is valid in XML too.
// Bytes that are not UTF-8 or are invisible become \xHH, as in a terminal.

bool isShownExactly(std::string_view bytes);
// True if escapeHtml() writes no \xHH for these bytes.

std::string editable(std::string_view bytes);
// Escapes a name for a text field. It looks as it does on display, except that no two names look
// alike: a backslash that would begin an escape becomes \x5c.

std::string parseEditable(std::string_view text);
// The inverse of editable(). The only escapes are \x00 to \x1f, \x5c and \x7f to \xff, so \x2d
// stays four characters.

std::string escapeUrl(std::string_view name);
// The escaping is lossless: every byte except A-Z a-z 0-9 - . _ ~ becomes %HH.

std::string escapeUrlPath(std::string_view path);  // Like escapeUrl(), but keeps "/".
std::string escapeHex(std::string_view name);      // Writes two digits for each byte.

}  // namespace dfs::page
