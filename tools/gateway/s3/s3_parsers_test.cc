// The signatures are those of the examples in Amazon's API reference.

#include "common/base/identity.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/s3/chunk_decoder.h"
#include "tools/gateway/s3/documents.h"

#include <gtest/gtest.h>

#include <functional>

namespace dfs::gateway::s3 {
namespace {

constexpr const char* kExampleSecret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY";

std::string errorCodeOf(const std::function<void()>& work) {
  KJ_IF_MAYBE(e, kj::runCatchingExceptions(work)) {
    return refusalIn(*e).value_or(Refusal{0, "", "no refusal"}).code;
  }
  return "";
}

TEST(S3Digest, EachAlgorithmGivesItsCheckValueHoweverTheBytesArrive) {
  std::map<Algorithm, std::string> expected{{Algorithm::CRC32, "cbf43926"},
                                            {Algorithm::CRC32C, "e3069283"},
                                            {Algorithm::CRC64NVME, "ae8b14860a799888"},
                                            {Algorithm::MD5, "25f9e794323b453885f5181f1b624d0b"}};
  std::string_view text = "123456789";
  for (auto& [algorithm, value] : expected) {
    Digest digest(algorithm);
    for (size_t cut = 0; cut <= text.size(); ++cut) {
      digest.add(asBytes(text.substr(0, cut)));
      digest.add(asBytes(text.substr(cut)));
      EXPECT_EQ(page::escapeHex(digest.finish()), value) << cut;
    }
  }
}

TEST(S3Signature, ARequestIsVerifiedAndAnyChangeIsRefused) {
  Fields fields;
  fields.add("host", "examplebucket.s3.amazonaws.com");
  fields.add("range", "bytes=0-9");
  fields.add("x-amz-date", "20130524T000000Z");
  fields.add("x-amz-content-sha256",
             "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855");
  fields.add("authorization",
             "AWS4-HMAC-SHA256 Credential=KEY/20130524/us-east-1/s3/aws4_request,"
             "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date,"
             "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  auto verify = [&](const char* method, const char* url, int64_t lateSec = 0) {
    return errorCodeOf([&]() {
      auto address = parseAddress(url);
      auto signature = parseSignature(fields, address.query);
      checkTime(signature, 1'369'353'600 + lateSec);
      Signer(kExampleSecret, signature).verifyRequest(method, address, fields);
    });
  };
  EXPECT_EQ(verify("GET", "/test.txt", kClockSkewSecMax), "");
  EXPECT_EQ(verify("GET", "/test.txt", kClockSkewSecMax + 1), "RequestTimeTooSkewed");
  EXPECT_EQ(verify("GET", "/test.txt", -kClockSkewSecMax - 1), "RequestTimeTooSkewed");
  EXPECT_EQ(verify("DELETE", "/test.txt"), "SignatureDoesNotMatch");
  EXPECT_EQ(verify("GET", "/test.txt/"), "SignatureDoesNotMatch");
  EXPECT_EQ(verify("GET", "/test.txt?acl"), "SignatureDoesNotMatch");
  fields.add("x-amz-copy-source", "other/secret");
  EXPECT_EQ(verify("GET", "/test.txt"), "AccessDenied");
}

TEST(S3Chunks, SignedChunksAreVerified) {
  Signature seed{.time = "20130524T000000Z",
                 .scope = "20130524/us-east-1/s3/aws4_request",
                 .value = "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"};
  auto first =
      "10000;chunk-signature=ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648\r\n" +
      std::string(65536, 'a') + "\r\n";
  auto second =
      "400;chunk-signature=0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497\r\n" +
      std::string(1024, 'a') + "\r\n";
  std::string last =
      "0;chunk-signature=b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9\r\n\r\n";
  auto decode = [&](std::string body) {
    return errorCodeOf([&]() {
      ChunkDecoder decoder(Signer(kExampleSecret, seed));
      body.resize(decoder.decode(kj::arrayPtr(body.data(), body.size()).asBytes()));
      decoder.finish();
      EXPECT_EQ(body, std::string(66560, 'a'));
    });
  };
  EXPECT_EQ(decode(first + second + last), "");
  EXPECT_EQ(decode(first + second), "IncompleteBody");
  EXPECT_EQ(decode(first + last), "SignatureDoesNotMatch");
  EXPECT_EQ(decode(first + second + last + "x-amz-checksum-crc32:AAAAAA==\r\n"),
            "SignatureDoesNotMatch");
  first[1000] = 'b';
  EXPECT_EQ(decode(first + second + last), "SignatureDoesNotMatch");
}

TEST(S3Address, OnlyPathsAreKeys) {
  EXPECT_EQ(namesOfKey(parseAddress("/bucket/a%2Fb+c/").key), (Names{"a", "b+c"}));
  for (const char* key : {"/", "/a", "a//b", "a//", "..", "a/../b", "./a"})
    EXPECT_EQ(errorCodeOf([&]() { namesOfKey(key); }), "InvalidArgument") << key;
  EXPECT_EQ(errorCodeOf([]() { namesOfKey(std::string(256, 'a')); }), "KeyTooLongError");
  EXPECT_EQ(errorCodeOf([]() { checkKeyToChange("a/.snap/b"); }), "AccessDenied");
  for (const char* name : {"", ".", "..", ".dfs", ".snap"}) EXPECT_FALSE(mayBeBucket(name)) << name;
}

TEST(S3Documents, TheLargestUploadCanBeCompleted) {
  std::string parts;
  for (uint32_t number = 1; number <= kPartsMax; ++number) {
    parts += enclosed("Part", element("ETag", '"' + std::string(32, 'e') + '"') +
                                  element("ChecksumSHA256", std::string(44, 'c')) +
                                  element("PartNumber", number));
  }
  auto document = documentResponse("CompleteMultipartUpload", parts).text;
  EXPECT_LE(document.size(), kDocumentBytesMax);
  EXPECT_EQ(parseChosenParts(document).size(), kPartsMax);
}

}  // namespace
}  // namespace dfs::gateway::s3
