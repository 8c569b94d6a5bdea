#pragma once
// Conditional requests and ranges (RFC 9110, sections 13 and 14), and WebDAV's If (RFC 4918, 10.4).
//
// Thread: any; values only.

#include "tools/gateway/http/fields.h"

namespace dfs::gateway {

struct Validators {
  std::string etag;  // with its quotes
  int64_t modified;  // seconds since 1970
  bool dateIsWeak = false;  // other contents may have had the same date
};

enum class Verdict { GO_ON, NOT_MODIFIED, FAILED };
Verdict judge(const Fields& fields, const std::optional<Validators>& current, bool reading);
// If-Match, If-Unmodified-Since, If-None-Match, If-Modified-Since. No `current`: nothing is there.

struct ByteRange {
  uint64_t from;
  uint64_t end;  // one past the last byte
  bool operator==(const ByteRange&) const = default;
};
std::optional<std::vector<ByteRange>> rangesOf(const Fields& fields, const Validators& current,
                                               uint64_t size);
// Range and If-Range. Empty: none lies within the file. Nothing: send the whole, as also for ranges
// that are malformed, more than 64, or together longer than the file.

struct IfTerm {
  bool negated = false;
  bool isEtag = false;  // else a lock token
  std::string value;
};
struct IfList {
  std::string url;            // empty: the request's own
  std::vector<IfTerm> terms;  // all must hold
};
std::vector<IfList> parseIf(std::string_view value);  // one list must hold. Refuses with 400

}  // namespace dfs::gateway
