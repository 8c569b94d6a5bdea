#pragma once
// What an S3 request names: /BUCKET/KEY?QUERY. A key is a path below its bucket, or is refused.
//
// Thread: any; values only. Errors: refusals (400).

#include "tools/gateway/http/target.h"

#include <optional>

namespace dfs::gateway::s3 {

inline constexpr size_t kNewKeyBytesMax = 1024;
inline constexpr size_t kKeyBytesMax = 4095;  // of files that were made otherwise

struct Address {
  std::string path;  // as it was sent
  std::string bucket;
  std::string key;
  Query query;
};
Address parseAddress(std::string_view url);  // also of x-amz-copy-source, with a leading "/"

std::optional<Names> pathOfKey(std::string_view key);  // a last "/" is dropped. Nothing: it is none
Names namesOfKey(std::string_view key);                // likewise, or a refusal
void checkKeyToChange(std::string_view key);           // it must not lie in history

bool mayBeBucket(std::string_view name);     // of a directory that exists
void checkNewBucket(std::string_view name);  // by Amazon's rules

}  // namespace dfs::gateway::s3
