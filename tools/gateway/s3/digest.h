#pragma once
// The hashes and checksums that S3 uses. Results are raw bytes, and a CRC is big-endian.
//
// Thread: any; values only.

#include <kj/common.h>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

struct hash_hd_st;

namespace dfs::gateway::s3 {

enum class Algorithm { MD5, SHA1, SHA256, CRC32, CRC32C, CRC64NVME };

std::optional<Algorithm> checksumAlgorithm(std::string_view name);
// `name` is the NAME of x-amz-checksum-NAME.

std::string nameOf(Algorithm algorithm);  // In lower case.

class Digest {
 public:
  explicit Digest(Algorithm algorithm);
  Algorithm algorithm() const { return algorithm_; }
  void add(kj::ArrayPtr<const kj::byte> bytes);
  std::string finish();  // Returns the result, and resets the digest.

 private:
  Algorithm algorithm_;
  std::unique_ptr<hash_hd_st, void (*)(hash_hd_st*)> hash_;
  uint64_t crc_ = 0;
};

std::string hmacSha256(std::string_view key, std::string_view text);
bool areEqualSecrets(std::string_view a, std::string_view b);  // Compares in constant time.
std::string base64Of(std::string_view bytes);

}  // namespace dfs::gateway::s3
