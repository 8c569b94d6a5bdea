#pragma once
// Conditional requests and ranges (RFC 9110, sections 13 and 14), and WebDAV's If (RFC 4918, 10.4).
//
// Thread: any; values only.

#include "tools/gateway/http/fields.h"

namespace dfs::gateway {

struct Validators {
  std::string etag;         // Includes the quotes.
  int64_t modified;         // In seconds since 1970.
  bool dateIsWeak = false;  // Other contents may have had the same date.
};

enum class Verdict { GO_ON, NOT_MODIFIED, FAILED };
Verdict judge(const Fields& fields, const std::optional<Validators>& current, bool reading);
// Evaluates If-Match, If-Unmodified-Since, If-None-Match and If-Modified-Since. `current` is not
// set if the resource does not exist.

struct ByteRange {
  uint64_t from;
  uint64_t end;  // One past the last byte.
  bool operator==(const ByteRange&) const = default;
};
std::optional<std::vector<ByteRange>> rangesOf(const Fields& fields, const Validators& current,
                                               uint64_t size);
// Evaluates Range and If-Range. An empty list means that no range lies within the file. No value
// means that the whole file is to be sent. That is also the result if the ranges are malformed,
// more than 64, or together longer than the file.

struct IfTerm {
  bool negated = false;
  bool isEtag = false;  // If false, `value` is a lock token.
  std::string value;
};
struct IfList {
  std::string url;            // Empty means the request's own URL.
  std::vector<IfTerm> terms;  // All terms must hold.
};
std::vector<IfList> parseIf(std::string_view value);
// The header holds if any one of the lists does. Refuses (400) a malformed header.

}  // namespace dfs::gateway
