#pragma once
// What all status documents share: enums that tolerate unknown values, and parsing.
//
// Readers may be older or newer than writers. Unknown keys are ignored, and a member whose key is
// missing, null or of another type keeps its default. Strings hold raw bytes
// (common/text/name_text.h).
//
// Thread: any; values only.

#include <cstdint>
#include <optional>
#include <string>

namespace dfs::status {

inline constexpr uint32_t kSchema = 1;  // raised when a key changes its meaning, not for new keys

using Timestamp = std::optional<std::string>;  // ISO 8601, UTC
Timestamp timestamp(int64_t unixSec);          // Returns nothing for 0.

template <typename E> const char* enumName(E value);
// Returns the value's name in JSON. Each enum specializes this.

template <typename E> class OpenEnum {
  // A value of E, or a value that only a newer version knows. The latter equals no E, but can be
  // printed.
 public:
  OpenEnum() = default;
  OpenEnum(E value) : name_(enumName(value)) {}
  explicit OpenEnum(std::string name) : name_(std::move(name)) {}

  bool operator==(E value) const { return name_ == enumName(value); }
  bool isReported() const { return !name_.empty(); }
  const std::string& name() const { return name_; }

 private:
  std::string name_;
};

template <typename Document> std::optional<Document> tryParse(const std::string& json);
// Returns nothing unless the text is a JSON object.

[[noreturn]] void throwMalformed();

template <typename Document> Document parse(const std::string& json) {
  auto document = tryParse<Document>(json);
  if (!document) throwMalformed();
  return std::move(*document);
}

}  // namespace dfs::status
