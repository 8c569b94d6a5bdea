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

inline constexpr int64_t kEndOf9999 = 253'402'300'799;
// The last second that an HTTP date can express.

class Fields {
  // The header fields of a request. Callers must give names in lower case to look them up.
 public:
  void add(std::string_view name, std::string_view value);
  // Joins the values of a repeated field with commas.

  bool has(std::string_view name) const { return values_.contains(name); }
  std::string_view operator[](std::string_view name) const;  // Empty if the field is absent.
  void erase(const std::string& name) { values_.erase(name); }
  auto begin() const { return values_.begin(); }  // Yields pairs of name and value, sorted.
  auto end() const { return values_.end(); }

 private:
  std::map<std::string, std::string, std::less<>> values_;
};

std::string lowered(std::string_view text);
std::string_view trimmed(std::string_view text);
std::string_view takeUntil(std::string_view& text, char end);
// Returns the text before the first `end`, or all of it, and leaves what follows in `text`.

std::vector<std::string_view> itemsOf(std::string_view list, char between = ',');
// Returns the items trimmed, and omits empty ones. Nothing is split inside double quotes.

std::string mainValueOf(std::string_view value);  // `Text/Plain; a=b` gives `text/plain`
std::optional<std::string> parameterOf(std::string_view value, std::string_view name);
// Returns the parameter's value without its quotes. A backslash is an ordinary byte, as in the
// forms that browsers send.

std::optional<uint64_t> parseNumber(std::string_view text);
// Accepts only digits, up to INT64_MAX.

std::optional<std::string> parseBase64(std::string_view text);
std::optional<int64_t> parseHttpDate(std::string_view text);  // Accepts all three formats.
std::string httpDate(int64_t since1970);  // Clamps the time to the years 1970 to 9999.

bool isFieldName(std::string_view text);

}  // namespace dfs::gateway
