#pragma once
// Parses what an S3 request names: /BUCKET/KEY?QUERY. A key that is not a valid path below its
// bucket is refused.
//
// Thread: any; values only. Errors: thrown as a Refusal (400).

#include "tools/gateway/http/target.h"

#include <optional>

namespace dfs::gateway::s3 {

inline constexpr size_t kNewKeyBytesMax = 1024;
inline constexpr size_t kKeyBytesMax = 4095;
// The limit for files that were not created through S3.

struct Address {
  std::string path;  // As the client sent it.
  std::string bucket;
  std::string key;
  Query query;
};
Address parseAddress(std::string_view url);
// Also parses x-amz-copy-source, if that is given a leading "/".

std::optional<Names> pathOfKey(std::string_view key);
// Drops a final "/". Returns nothing if the key is not a valid path.

Names namesOfKey(std::string_view key);       // Like pathOfKey(), but refuses an invalid key.
void checkKeyToChange(std::string_view key);  // Refuses a key that leads through .snap.

bool mayBeBucket(std::string_view name);
// Returns true if an existing directory of this name can serve as a bucket.

void checkNewBucket(std::string_view name);  // Refuses a name that breaks Amazon's rules.

}  // namespace dfs::gateway::s3
