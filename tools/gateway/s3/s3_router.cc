#include "tools/gateway/s3/s3_router.h"

#include "tools/gateway/s3/metadata.h"
#include "tools/gateway/s3/operations.h"

#include <algorithm>

namespace dfs::gateway::s3 {
namespace {

using Scope = Operation::Scope;

constexpr std::string_view kReadParameters =
    "partNumber versionId response-cache-control response-content-disposition "
    "response-content-encoding response-content-language response-content-type response-expires";

// The first that matches counts.
constexpr Operation kOperations[] = {
    {Scope::SERVICE, "GET", "", "prefix max-buckets continuation-token", listBuckets},
    {Scope::BUCKET, "PUT", "", "", createBucket},
    {Scope::BUCKET, "DELETE", "", "", deleteBucket},
    {Scope::IN_BUCKET, "HEAD", "", "", headBucket},
    {Scope::IN_BUCKET, "GET", "location", "", getBucketLocation},
    {Scope::IN_BUCKET, "GET", "versioning", "", getBucketVersioning},
    {Scope::IN_BUCKET, "GET", "uploads",
     "prefix delimiter encoding-type max-uploads key-marker upload-id-marker",
     listMultipartUploads},
    {Scope::IN_BUCKET, "GET", "list-type",
     "prefix delimiter encoding-type max-keys continuation-token start-after fetch-owner",
     listObjectsV2},
    {Scope::IN_BUCKET, "GET", "", "prefix delimiter encoding-type max-keys marker", listObjects},
    {Scope::IN_BUCKET, "POST", "delete", "", deleteObjects},
    {Scope::OBJECT, "GET", "uploadId", "max-parts part-number-marker", listParts},
    {Scope::OBJECT, "GET", "tagging", "versionId", getObjectTagging},
    {Scope::OBJECT, "GET", "", kReadParameters, getObject},
    {Scope::OBJECT, "HEAD", "", kReadParameters, getObject},
    {Scope::OBJECT, "PUT", "uploadId", "partNumber", uploadPart},
    {Scope::OBJECT, "PUT", "", "", putObject},
    {Scope::OBJECT, "POST", "uploads", "", createMultipartUpload},
    {Scope::OBJECT, "POST", "uploadId", "", completeMultipartUpload},
    {Scope::OBJECT, "DELETE", "uploadId", "", abortMultipartUpload},
    {Scope::OBJECT, "DELETE", "", "versionId", deleteObject}};

// Without "x-amz-". These are understood, or ask for nothing.
constexpr std::string_view kKnownHeaders =
    "date content-sha256 decoded-content-length trailer user-agent api-version te request-payer "
    "checksum-algorithm checksum-mode checksum-type sdk-checksum-algorithm mp-object-size "
    "copy-source copy-source-range copy-source-if-match copy-source-if-none-match "
    "copy-source-if-modified-since copy-source-if-unmodified-since metadata-directive "
    "tagging-directive bypass-governance-retention";

// These are accepted with the values that ask for what holds anyway.
constexpr std::pair<std::string_view, std::string_view> kDefaultHeaders[] = {
    {"acl", "private bucket-owner-full-control"},
    {"storage-class", "standard"},
    {"object-ownership", "bucketownerenforced"},
    {"bucket-object-lock-enabled", "false"},
    {"object-lock-legal-hold", "off"},
    {"server-side-encryption-bucket-key-enabled", "false"}};

constexpr std::string_view kAmzPrefix = "x-amz-";

bool isAmong(std::string_view word, std::string_view words) {
  while (!words.empty()) {
    if (takeUntil(words, ' ') == word) return true;
  }
  return false;
}

[[noreturn]] void refuseUnsupported(const std::string& what) {
  refuse(501, "NotImplemented", what + " is not supported; dfs-s3(8) lists what is");
}

void checkHeader(const std::string& name, const std::string& value) {
  if (name == "content-range") refuseUnsupported("a partial upload");
  if (!name.starts_with(kAmzPrefix) || isStoredHeader(name) || value.empty()) return;
  auto rest = std::string_view(name).substr(kAmzPrefix.size());
  if (rest.ends_with("checksum-algorithm") && !checksumAlgorithm(value))
    refuseUnsupported("the checksum " + value);
  if (isAmong(rest, kKnownHeaders)) return;
  if (name.starts_with(kChecksumPrefix) && checksumAlgorithm(name.substr(kChecksumPrefix.size())))
    return;
  for (auto [header, values] : kDefaultHeaders) {
    if (header != rest) continue;
    if (isAmong(lowered(value), values)) return;
    refuseUnsupported(std::string(name).append(": ").append(value));
  }
  refuseUnsupported("the header " + name);
}

bool matches(const Operation& operation, const std::string& method, const Address& address) {
  bool isOfBucket = operation.scope == Scope::BUCKET || operation.scope == Scope::IN_BUCKET;
  bool hasScope = address.bucket.empty() ? operation.scope == Scope::SERVICE
                  : address.key.empty()  ? isOfBucket
                                         : operation.scope == Scope::OBJECT;
  return hasScope && operation.method == method &&
         (operation.selector.empty() || address.query.contains(std::string(operation.selector)));
}

}  // namespace

void normalizeFields(Fields& fields, Query& query) {
  query.erase("x-id");  // the operation's name
  std::erase_if(query, [&](const auto& parameter) {
    auto name = lowered(parameter.first);
    if (!name.starts_with(kAmzPrefix)) return false;
    bool isOfSignature = isAmong(name.substr(kAmzPrefix.size()),
                                 "algorithm credential date expires signedheaders signature");
    if (!isOfSignature && !fields.has(name)) fields.add(name, parameter.second);
    return true;
  });
  for (const char* name : {"if-match", "if-none-match"}) {
    auto tags = quotedEtags(fields[name]);
    fields.erase(name);
    if (!tags.empty()) fields.add(name, tags);
  }
  // WebDAV's, which the shared code would heed.
  fields.erase("if");
  fields.erase("x-oc-mtime");
}

const Operation& operationOf(const std::string& method, const Address& address,
                             const Fields& fields) {
  const auto* found = std::ranges::find_if(
      kOperations, [&](const Operation& one) { return matches(one, method, address); });
  if (found == std::end(kOperations)) refuseUnsupported("this " + method + " request");
  for (const auto& [name, value] : address.query) {
    if (name != found->selector && !isAmong(name, found->parameters))
      refuseUnsupported(std::string(method).append(" ?").append(name));
    if (name == "versionId" && value != "null") refuseUnsupported("versioning");
  }
  for (const auto& [name, value] : fields) checkHeader(name, value);
  return *found;
}

}  // namespace dfs::gateway::s3
