#pragma once
// Names are bytes: any but NUL, and '/' in a file's. Here they become text, wherever people or programs read them.
//
// Thread: any; values only.

#include <nlohmann/json_fwd.hpp>

#include <string>
#include <string_view>

namespace dfs {

std::string shown(std::string_view text);
// For a terminal, a table, a log: on one line, without colours and the like, whatever names it holds. What is no UTF-8 and what
// is no character to be seen (control characters, those that end or turn lines) becomes \xHH for each byte; all else stays. Text
// out of JSON may be given as it stands there.

// JSON is UTF-8. In it each byte of a string that is no part of valid UTF-8 is the character U+EF00 + byte (U+EF80 to U+EFFF), and so
// are the bytes of those characters themselves: so every string can be had back, and all others are as they are.
std::string dumped(nlohmann::json json, int indent = -1);
std::string dumped(nlohmann::ordered_json json, int indent = -1);

nlohmann::json parsed(const std::string& text);
// With the bytes back in all strings. is_discarded() if it is no JSON.

}  // namespace dfs
