#pragma once
// Quotes words for a POSIX shell.
//
// Thread: any.

#include <string>

namespace dfs {

inline std::string shellQuoted(const std::string& word) {  // Accepts any bytes but NUL.
  std::string quoted = "'";
  for (char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

}  // namespace dfs
