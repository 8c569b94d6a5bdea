// What the S3 gateway parses. An input is a letter that chooses the grammar, and then the text.

#include "tests/fuzz/fuzzing.h"
#include "tools/gateway/http/xml.h"
#include "tools/gateway/s3/chunk_decoder.h"
#include "tools/gateway/s3/documents.h"

namespace dfs::fuzz {
namespace {

using namespace gateway;
using namespace gateway::s3;

bool isAcceptedByS3(kj::FunctionParam<void()> work) {
  KJ_IF_MAYBE(e, failureOf(kj::mv(work))) {
    auto refusal = refusalIn(*e);
    verify(refusal && (refusal->status / 100 == 4 || refusal->status == 501),
           "a bad request gets a status of 4xx or 501");
    verify(parseXml(errorResponse(*refusal).text, 1 << 20).has_value(), "an error is XML");
    return false;
  }
  return true;
}

void fuzzS3Request(std::string_view text) {
  // A URL, and a header in each further line.
  auto url = takeUntil(text, '\n');
  Fields fields;
  while (!text.empty()) {
    auto value = takeUntil(text, '\n');
    auto name = takeUntil(value, ':');
    fields.add(name, value);
  }
  Address address;
  if (!isAcceptedByS3([&]() { address = parseAddress(url); })) return;
  for (auto& name : pathOfKey(address.key).value_or(Names())) checkName(name);
  if (mayBeBucket(address.bucket)) checkName(address.bucket);
  bool isVerified = isAcceptedByS3([&]() {
    auto signature = parseSignature(fields, address.query);
    checkTime(signature, signature.signedAt + 60);
    Signer("unknown to the fuzzer", signature).verifyRequest("GET", address, fields);
  });
  verify(!isVerified, "no signature is right without the secret");
}

std::optional<std::string> decodedChunks(std::string body, size_t step, bool isSigned) {
  ChunkDecoder decoder(isSigned ? std::optional(Signer("secret", {})) : std::nullopt);
  std::string data;
  bool isWhole = isAcceptedByS3([&]() {
    for (size_t at = 0; at < body.size(); at += step) {
      auto piece = kj::arrayPtr(&body[at], std::min(step, body.size() - at));
      data.append(piece.begin(), decoder.decode(piece.asBytes()));
    }
    decoder.finish();
  });
  return isWhole ? std::optional(data) : std::nullopt;
}

void fuzzChunks(std::string_view input) {
  size_t step = takeByte(input) + 1;
  std::string body(input);
  verify(decodedChunks(body, step, false) == decodedChunks(body, SIZE_MAX / 2, false),
         "it does not matter how a body arrives");
  verify(!decodedChunks(body, step, true), "no chunk is signed without the secret");
  std::string framed;
  for (size_t at = 0; at < body.size(); at += step) {
    auto chunk = body.substr(at, step);
    framed.append(kj::str(kj::hex(chunk.size()), "\r\n").cStr()).append(chunk).append("\r\n");
  }
  verify(decodedChunks(framed + "0\r\n\r\n", 1000, false) == body, "data survives a round trip");
  verify(!decodedChunks(framed, 1000, false), "a body without its last chunk is refused");
}

void runS3(std::string_view input, kj::WaitScope& /*scope*/) {
  auto grammar = takeByte(input);
  auto text = stretched(input, 32 << 10);
  if (grammar == 'r') fuzzS3Request(text);
  if (grammar == 'c') fuzzChunks(text);
  if (grammar == 'd') isAcceptedByS3([&]() { parseDeletes(text); });
  if (grammar == 'p') isAcceptedByS3([&]() { parseChosenParts(text); });
  if (grammar == 'b') isAcceptedByS3([&]() { checkBucketConfiguration(text); });
}

Seeds s3Seeds(kj::WaitScope& /*scope*/) {
  std::string credential = "Credential=key/20260131/us-east-1/s3/aws4_request";
  std::string parts =
      "p<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>\"a\"</ETag>"
      "<ChecksumCRC32>b</ChecksumCRC32></Part></CompleteMultipartUpload>";
  return {
      "r/bucket/a%20b//../c/?list-type=2&prefix=a+b\nhost:h\nx-amz-date:20260131T120000Z\n"
      "x-amz-content-sha256:UNSIGNED-PAYLOAD\nauthorization:AWS4-HMAC-SHA256 " +
          credential + ", SignedHeaders=host;x-amz-date, Signature=00",
      "r/bucket/key?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Date=20260131T120000Z&X-Amz-" +
          credential + "&X-Amz-Expires=600&X-Amz-SignedHeaders=host&X-Amz-Signature=00",
      "c\0024\r\ndata\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n",
      "c\1774;chunk-signature=00\r\ndata\r\n0;chunk-signature=00\r\nx-amz-trailer-signature:0\r\n",
      "d<Delete><Quiet>true</Quiet><Object><Key>a</Key><VersionId>1</VersionId></Object></Delete>",
      parts,
      "b<CreateBucketConfiguration><LocationConstraint/></CreateBucketConfiguration>"};
}

}  // namespace

const FuzzTarget kS3{"s3", runS3, s3Seeds};

}  // namespace dfs::fuzz
