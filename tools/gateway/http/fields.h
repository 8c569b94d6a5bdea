#pragma once
// Header fields, and the small grammars of their values (RFC 9110).
//
// Thread: any; values only.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dfs::gateway {

inline constexpr int64_t kEndOf9999 = 253'402'300'799;  // the last second that a date can say

class Fields {
  // Of a request. Names are asked for in lower case.
 public:
  void add(std::string_view name, std::string_view value);  // repeats are joined by commas
  bool has(std::string_view name) const { return values_.contains(name); }
  std::string_view operator[](std::string_view name) const;  // empty if it is absent
  void erase(const std::string& name) { values_.erase(name); }
  auto begin() const { return values_.begin(); }  // pairs of name and value, sorted
  auto end() const { return values_.end(); }

 private:
  std::map<std::string, std::string, std::less<>> values_;
};

std::string lowered(std::string_view text);
std::string_view trimmed(std::string_view text);
std::string_view takeUntil(std::string_view& text, char end);
// Returns what stands before the first `end`, or all; `text` keeps what follows.
std::vector<std::string_view> itemsOf(std::string_view list, char between = ',');
// Trimmed, without empty ones. Nothing is split inside double quotes.

std::string mainValueOf(std::string_view value);  // `Text/Plain; a=b` gives `text/plain`
std::optional<std::string> parameterOf(std::string_view value, std::string_view name);
// Without its quotes. A backslash is an ordinary byte, as in the forms of browsers.

std::optional<uint64_t> parseNumber(std::string_view text);  // digits only, up to INT64_MAX
std::optional<std::string> parseBase64(std::string_view text);
std::optional<int64_t> parseHttpDate(std::string_view text);  // any of the three forms
std::string httpDate(int64_t since1970);                      // held within 1970 to 9999

bool isFieldName(std::string_view text);

}  // namespace dfs::gateway
