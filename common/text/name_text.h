#pragma once
// Converts names to text for people and programs. A name may hold any bytes except NUL, and a file
// name cannot hold '/' either.
//
// Thread: any; values only.

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>

namespace dfs {

std::string shown(std::string_view text);
// Escapes the text for a terminal, table or log, so that it stays on one line and carries no
// control sequences. Each byte of invalid UTF-8 or of an invisible character (control characters,
// line separators, direction marks) becomes \xHH. Everything else is unchanged. A string from JSON
// may be passed in the encoding that dumped() gives it.

// These serialize JSON, which must be UTF-8. Each byte of a string that is not part of valid UTF-8
// becomes the character U+EF00 + byte (U+EF80 to U+EFFF), and so do the bytes of those characters
// themselves. So every string can be recovered, and other strings are unchanged.
std::string dumped(nlohmann::json json, int indent = -1);
std::string dumped(nlohmann::ordered_json json, int indent = -1);

nlohmann::json parsed(const std::string& text);
// Parses JSON, and restores the original bytes of all strings. If the text is not JSON, the result
// is_discarded().

}  // namespace dfs
