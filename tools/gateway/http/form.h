#pragma once
// The fields of a request that changes a setting, encoded as by an HTML form. Values are trimmed,
// and an empty field counts as omitted.
//
// Thread: any; values only. Errors: thrown as a Refusal (400) that names the field.

#include "tools/gateway/http/target.h"

#include <cstdint>
#include <optional>

namespace dfs::gateway {

inline constexpr size_t kFormBytesMax = 16U << 10;

class Form {
 public:
  Form(std::string_view encoded, std::string_view knownFields);
  // `knownFields` is a list like "a, b". Other fields are refused, so that a misspelt restriction
  // is not ignored.

  std::string exact(const char* field) const;  // Returns the value untrimmed.
  std::string text(const char* field) const;
  std::optional<bool> flag(const char* field) const;  // Accepts "yes" or "no".
  std::optional<uint64_t> seconds(const char* field) const;
  // Accepts a duration above zero with a unit, like "12h".

  // These two parse a limit above zero, and return zero for "none":
  std::optional<uint64_t> bytes(const char* field) const;  // Accepts a size like "10G".
  std::optional<uint64_t> count(const char* field) const;  // "500k" is 500,000.

  [[noreturn]] void refuseValue(const char* field, const char* expected) const;

 private:
  Query values_;
};

}  // namespace dfs::gateway
