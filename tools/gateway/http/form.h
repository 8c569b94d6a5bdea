#pragma once
// The fields of a request that changes a setting, encoded as by an HTML form. Values are trimmed,
// and an empty field counts as omitted.
//
// Thread: any; values only. Errors: refusals (400) that name the field.

#include "tools/gateway/http/target.h"

#include <cstdint>
#include <optional>

namespace dfs::gateway {

inline constexpr size_t kFormBytesMax = 16U << 10;

class Form {
 public:
  Form(std::string_view encoded, std::string_view knownFields);
  // knownFields: "a, b". Others are refused, so that a misspelt restriction is not ignored.

  std::string exact(const char* field) const;  // not trimmed
  std::string text(const char* field) const;
  std::optional<bool> flag(const char* field) const;         // "yes" or "no"
  std::optional<uint64_t> seconds(const char* field) const;  // above 0, with a unit: "12h"
  // Limits above 0; "none" gives 0.
  std::optional<uint64_t> bytes(const char* field) const;  // "10G"
  std::optional<uint64_t> count(const char* field) const;  // "500k" is 500,000

  [[noreturn]] void refuseValue(const char* field, const char* expected) const;

 private:
  Query values_;
};

}  // namespace dfs::gateway
