#pragma once
// AWS Signature Version 4, in the header or in a presigned URL. Any region is accepted.
//
// Thread: any; values only. Errors: thrown as a Refusal.

#include "tools/gateway/http/fields.h"
#include "tools/gateway/s3/address.h"

namespace dfs::gateway::s3 {

inline constexpr int64_t kClockSkewSecMax = 15L * 60;
inline constexpr uint64_t kPresignedLifeSecMax = 7UL * 24 * 3600;
inline constexpr std::string_view kUnsignedPayload = "UNSIGNED-PAYLOAD";

struct Signature {
  std::string accessKey;
  std::string time;   // 20260131T120000Z
  std::string scope;  // 20260131/REGION/s3/aws4_request
  std::string signedHeaders;
  std::string value;
  std::string payloadHash;               // As in x-amz-content-sha256.
  int64_t signedAt = 0;                  // In seconds since 1970.
  std::optional<uint64_t> lifeSec = {};  // Set for a presigned URL.
};

Signature parseSignature(const Fields& fields, const Query& query);
// Refuses a signature that does not cover Host and all x-amz-* headers, apart from
// x-amz-content-sha256.

void checkTime(const Signature& signature, int64_t nowSec);

class Signer {
 public:
  Signer(const std::string& secret, const Signature& signature);
  void verifyRequest(const std::string& method, const Address& address, const Fields& fields) const;

  // Each of these continues the chain of signatures that begins with the request's:
  void verifyChunk(std::string_view sha256OfData, std::string_view claimed);
  void verifyTrailer(std::string_view lines, std::string_view claimed);

 private:
  std::string sign(const char* algorithm, const std::string& rest) const;
  void verifyNext(const char* algorithm, const std::string& hashes, std::string_view claimed);

  const Signature signature_;
  std::string key_;
  std::string previous_;
};

}  // namespace dfs::gateway::s3
