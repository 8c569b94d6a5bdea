#include "tools/gateway/s3/chunk_decoder.h"

#include "tools/gateway/http/refusal.h"

#include <charconv>
#include <cstring>
#include <utility>

namespace dfs::gateway::s3 {
namespace {

constexpr size_t kFramingBytesMax = 1024;  // of a chunk's header, and of the trailer
constexpr std::string_view kTrailerSignature = "x-amz-trailer-signature";

[[noreturn]] void refuseFraming() {
  refuse(400, "InvalidRequest", "the aws-chunked encoding of the body is malformed");
}

}  // namespace

size_t ChunkDecoder::decode(kj::ArrayPtr<kj::byte> bytes) {
  size_t size = 0;
  for (size_t at = 0; at < bytes.size();) {
    if (stage_ != Stage::DATA) {
      takeFraming(static_cast<char>(bytes[at++]));
      continue;
    }
    auto count = static_cast<size_t>(std::min<uint64_t>(left_, bytes.size() - at));
    if (signer_) chunkHash_.add(bytes.slice(at, at + count));
    if (at != size) memmove(bytes.begin() + size, bytes.begin() + at, count);
    at += count;
    size += count;
    left_ -= count;
    if (left_ == 0) stage_ = Stage::END_OF_DATA;
  }
  return size;
}

void ChunkDecoder::takeFraming(char c) {
  line_ += c;
  if (line_.size() > kFramingBytesMax) refuseFraming();
  if (c != '\n' || stage_ == Stage::TRAILER) return;
  auto line = std::exchange(line_, "");
  if (!line.ends_with("\r\n")) refuseFraming();
  line.resize(line.size() - 2);
  if (stage_ == Stage::HEADER) return beginChunk(line);
  if (!line.empty()) refuseFraming();
  endChunk();
  stage_ = Stage::HEADER;
}

void ChunkDecoder::beginChunk(std::string_view header) {
  auto digits = takeUntil(header, ';');
  auto [end, error] = std::from_chars(digits.begin(), digits.end(), left_, 16);
  if (error != std::errc() || end != digits.end()) refuseFraming();
  if (takeUntil(header, '=') != (signer_ ? "chunk-signature" : "")) refuseFraming();
  claimed_ = header;
  stage_ = left_ == 0 ? Stage::TRAILER : Stage::DATA;
  if (left_ == 0) endChunk();
}

void ChunkDecoder::endChunk() {
  if (signer_) signer_->verifyChunk(chunkHash_.finish(), claimed_);
}

Fields ChunkDecoder::finish() {
  if (stage_ != Stage::TRAILER)
    refuse(400, "IncompleteBody", "the body ends before its last chunk; send it again");
  Fields trailer;
  std::string signedLines, claimed;
  for (std::string_view rest = line_; !rest.empty();) {
    auto value = takeUntil(rest, '\n');
    if (value.ends_with('\r')) value.remove_suffix(1);
    if (value.empty()) continue;
    auto name = lowered(takeUntil(value, ':'));
    if (!isFieldName(name)) refuseFraming();
    if (name == kTrailerSignature) {
      claimed = trimmed(value);
    } else {
      trailer.add(name, value);
      signedLines.append(name).append(":").append(trimmed(value)).append("\n");
    }
  }
  if (signer_ && !signedLines.empty()) signer_->verifyTrailer(signedLines, claimed);
  return trailer;
}

}  // namespace dfs::gateway::s3
