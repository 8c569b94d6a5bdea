#pragma once
// A request's body without its framing, checked against all that the request says of it.
//
// Thread: the loop's. Owner: the call. Errors: thrown as a Refusal.
// Invariant: read() reports the end only if length, signatures and checksums were right.

#include "common/async/task.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/s3/chunk_decoder.h"

namespace dfs::gateway::s3 {

inline constexpr std::string_view kChecksumPrefix = "x-amz-checksum-";

struct Checksum {
  Algorithm algorithm;
  std::string value;  // In base64.
};
std::optional<Checksum> checksumIn(const Fields& fields);
// Returns the field x-amz-checksum-*, and refuses more than one.

class Payload final : public Input {
 public:
  Payload(Request& request, const Signature& signature, Signer signer, bool checksumIsOfBody);
  // Installs itself as the request's body, and sets the request's length to that of the decoded
  // data.

  KJ_DISALLOW_COPY(Payload);

  kj::Promise<size_t> read(kj::ArrayPtr<kj::byte> into) override;

  void computeMd5() { md5_.emplace(Algorithm::MD5); }  // Call it before the first read.

  // These two are valid once read() has reported the end:
  const std::string& md5() const { return md5Value_; }
  const std::optional<Checksum>& checksum() const { return checksum_; }

 private:
  void expectChunks(const Fields& fields, const std::string& form, Signer signer);
  Task<size_t> readData(kj::ArrayPtr<kj::byte> into);
  Task<size_t> readAny(kj::ArrayPtr<kj::byte> into);
  void finish();

  Input& raw_;
  std::optional<uint64_t> length_;
  uint64_t size_ = 0;
  bool hasEnded_ = false;
  std::optional<ChunkDecoder> chunks_;
  std::string spare_;  // Decoded data that a small read has left over.

  std::optional<Digest> sha256_, md5_, checksumDigest_;
  std::string claimedSha256_, claimedMd5_, md5Value_;
  std::optional<Checksum> checksum_;  // A checksum in the trailer has no value until that arrives.
};

}  // namespace dfs::gateway::s3
