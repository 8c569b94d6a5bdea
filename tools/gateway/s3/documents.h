#pragma once
// S3's XML: the few documents that clients send, the pieces of replies, and errors.
//
// Thread: any; values only. Errors: thrown as a Refusal (400).

#include "common/base/ids.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/s3/digest.h"

namespace dfs::gateway::s3 {

inline constexpr size_t kDocumentBytesMax = 2U << 20;
inline constexpr size_t kDeletesMax = 1000;
inline constexpr uint32_t kPartsMax = 10'000;

struct Deletes {
  struct Object {
    std::string key;
    std::string etag = {};         // If it is not empty, the object must have this ETag.
    std::string unsupported = {};  // The name of an element that asks for an unsupported feature.
  };
  std::vector<Object> objects;
  bool isQuiet = false;
};
Deletes parseDeletes(std::string_view document);

struct ChosenPart {
  uint32_t number = 0;
  std::string etag = {};  // Without the quotes.
  std::map<Algorithm, std::string> checksums = {};
};
std::vector<ChosenPart> parseChosenParts(std::string_view document);
// Returns at least one part, in ascending order.

void checkBucketConfiguration(std::string_view document);
// Refuses the document unless it is empty, or names only a region.

std::string element(std::string_view name, std::string_view text);
std::string element(std::string_view name, uint64_t number);
std::string enclosed(std::string_view name, std::string_view xml);
std::string flagElement(std::string_view name, bool value);
std::string timeElement(std::string_view name, Time time);
std::string checksumElementName(Algorithm algorithm);
Response documentResponse(std::string_view root, std::string_view xml);

Refusal asS3Error(Refusal refusal);  // Gives the error S3's code and status.
Response errorResponse(const Refusal& refusal);

}  // namespace dfs::gateway::s3
