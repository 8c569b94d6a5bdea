#include "tools/gateway/s3/payload.h"

#include "common/base/identity.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/page/escape.h"

namespace dfs::gateway::s3 {
namespace {

constexpr size_t kSmallestRawRead = 4096;  // or a trailer would come byte by byte
constexpr size_t kMd5Bytes = 16, kSha256Digits = 64;

std::optional<Algorithm> algorithmOfField(std::string_view name) {
  if (!name.starts_with(kChecksumPrefix)) return {};
  return checksumAlgorithm(name.substr(kChecksumPrefix.size()));
}

[[noreturn]] void refuseSecondChecksum() {
  refuse(400, "InvalidRequest", "send one x-amz-checksum-* at most");
}

}  // namespace

std::optional<Checksum> checksumIn(const Fields& fields) {
  std::optional<Checksum> found;
  for (const auto& [name, value] : fields) {
    auto algorithm = algorithmOfField(name);
    if (algorithm && found) refuseSecondChecksum();
    if (algorithm) found = {*algorithm, value};
  }
  return found;
}

Payload::Payload(Request& request, const Signature& signature, Signer signer, bool checksumIsOfBody)
    : raw_(*request.body), length_(request.length) {
  const auto& fields = request.fields;
  const auto& form = signature.payloadHash;
  if (checksumIsOfBody) checksum_ = checksumIn(fields);
  if (form.starts_with("STREAMING-")) {
    expectChunks(fields, form, kj::mv(signer));
  } else if (fields.has("x-amz-trailer") ||
             lowered(fields["content-encoding"]).find("aws-chunked") != std::string::npos) {
    refuse(400, "InvalidRequest", "aws-chunked needs x-amz-content-sha256: STREAMING-...");
  } else if (form.size() == kSha256Digits) {
    sha256_.emplace(Algorithm::SHA256);
    claimedSha256_ = lowered(form);
  } else if (form != kUnsignedPayload) {
    refuse(400, "InvalidArgument",
           "x-amz-content-sha256 must be a SHA-256, UNSIGNED-PAYLOAD or STREAMING-...");
  }
  if (fields.has("content-md5")) {
    claimedMd5_ = parseBase64(fields["content-md5"]).value_or("");
    if (claimedMd5_.size() != kMd5Bytes)
      refuse(400, "InvalidDigest", "Content-MD5 must be 16 bytes in base64");
    computeMd5();
  }
  if (checksum_) checksumDigest_.emplace(checksum_->algorithm);
  request.body = this;
  request.length = length_;
}

void Payload::expectChunks(const Fields& fields, const std::string& form, Signer signer) {
  if (form == "STREAMING-UNSIGNED-PAYLOAD-TRAILER") {
    chunks_.emplace(std::nullopt);
  } else if (form == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" ||
             form == "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") {
    chunks_.emplace(kj::mv(signer));
  } else {
    refuse(501, "NotImplemented", "the body form " + form + " is not supported");
  }
  // A client that streams from a pipe does not know the length.
  length_ = parseNumber(fields["x-amz-decoded-content-length"]);
  if (!length_ && fields.has("x-amz-decoded-content-length"))
    refuse(400, "InvalidArgument", "x-amz-decoded-content-length must be a number");
  if (!fields.has("x-amz-trailer")) return;
  auto algorithm = algorithmOfField(lowered(fields["x-amz-trailer"]));
  if (!algorithm) refuse(501, "NotImplemented", "a trailer can only be a CRC or SHA checksum");
  if (checksum_) refuseSecondChecksum();
  checksum_ = {*algorithm, ""};
}

kj::Promise<size_t> Payload::read(kj::ArrayPtr<kj::byte> into) {
  return readAny(into);
}

Task<size_t> Payload::readAny(kj::ArrayPtr<kj::byte> into) {
  if (spare_.empty()) {
    if (!chunks_ || into.size() >= kSmallestRawRead) co_return co_await readData(into);
    auto buffer = kj::heapArray<kj::byte>(kSmallestRawRead);
    auto size = co_await readData(buffer);
    spare_ = asString(buffer.slice(0, size));
  }
  auto size = spare_.copy(into.asChars().begin(), into.size());
  spare_.erase(0, size);
  co_return size;
}

Task<size_t> Payload::readData(kj::ArrayPtr<kj::byte> into) {
  size_t size = 0;
  while (size == 0 && !hasEnded_) {
    size = co_await raw_.read(into);
    if (size == 0) finish();
    if (chunks_) size = chunks_->decode(into.slice(0, size));
  }
  size_ += size;
  if (size_ > length_.value_or(size_))
    refuse(400, "IncompleteBody", "the body is longer than x-amz-decoded-content-length");
  for (auto* digest : {&sha256_, &md5_, &checksumDigest_}) {
    if (*digest) (*digest)->add(into.slice(0, size));
  }
  co_return size;
}

void Payload::finish() {
  if (auto trailed = chunks_ ? checksumIn(chunks_->finish()) : std::nullopt) {
    if (!checksum_ || !checksum_->value.empty() || checksum_->algorithm != trailed->algorithm)
      refuse(400, "MalformedTrailerError", "the trailer is not the one that x-amz-trailer names");
    checksum_ = trailed;
  }
  if (size_ != length_.value_or(size_))
    refuse(400, "IncompleteBody", "the body is shorter than x-amz-decoded-content-length");
  if (sha256_ && page::escapeHex(sha256_->finish()) != claimedSha256_)
    refuse(400, "XAmzContentSHA256Mismatch", "the body does not match x-amz-content-sha256");
  if (md5_) md5Value_ = md5_->finish();
  if (!claimedMd5_.empty() && md5Value_ != claimedMd5_)
    refuse(400, "BadDigest", "the body does not match Content-MD5");
  if (checksum_ && checksumDigest_ && base64Of(checksumDigest_->finish()) != checksum_->value)
    refuse(400, "BadDigest", "the body does not match its " + nameOf(checksum_->algorithm));
  hasEnded_ = true;
}

}  // namespace dfs::gateway::s3
