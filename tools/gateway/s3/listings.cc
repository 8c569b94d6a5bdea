// ListObjects, ListObjectsV2 and ListMultipartUploads. Any gateway can continue a listing from its last key.

#include "common/crypto/secrets.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/key_walk.h"
#include "tools/gateway/s3/operations.h"
#include "tools/gateway/state/multipart_uploads.h"

namespace dfs::gateway::s3 {
namespace {

constexpr uint64_t kKeysPerPageMax = 1000;

KeyQuery keyQueryOf(const S3Call& call, const char* countName, std::string after) {
  auto encoding = call.parameter("encoding-type");
  if (!encoding.empty() && encoding != "url")
    refuse(400, "InvalidArgument", "encoding-type can only be url");
  return {call.parameter("prefix"), call.parameter("delimiter"), kj::mv(after),
          call.count(countName, kKeysPerPageMax), !encoding.empty()};
}

std::string keyElement(const KeyQuery& query, const char* name, const std::string& key) {
  return element(name, query.takesAnyBytes ? page::escapeUrlPath(key) : key);
}

std::string queryXml(const KeyQuery& query, bool isTruncated) {
  auto xml = keyElement(query, "Prefix", query.prefix) + flagElement("IsTruncated", isTruncated);
  if (!query.delimiter.empty()) xml += keyElement(query, "Delimiter", query.delimiter);
  return query.takesAnyBytes ? xml + element("EncodingType", "url") : xml;
}

std::string prefixXml(const KeyQuery& query, const std::string& prefix) {
  return enclosed("CommonPrefixes", keyElement(query, "Prefix", prefix));
}

Response pageResponse(const S3Call& call, const KeyQuery& query, const KeyWalk& walk,
                      bool hasOwners, const std::string& position) {
  auto xml = element("Name", call.address.bucket) + queryXml(query, walk.isTruncated()) +
             element("MaxKeys", query.countMax) + position;
  std::string prefixes;
  for (const auto& [key, attr] : walk.keys()) {
    if (!attr) {
      prefixes += prefixXml(query, key);
      continue;
    }
    auto validators = objectValidators(*attr);
    auto owner = hasOwners ? enclosed("Owner", element("ID", attr->uid)) : "";
    xml += enclosed("Contents", keyElement(query, "Key", key) +
                                    timeElement("LastModified", {validators.modified, 0}) +
                                    element("ETag", validators.etag) +
                                    element("Size", key.ends_with('/') ? 0 : attr->size) + owner +
                                    enclosed("StorageClass", "STANDARD"));
  }
  return documentResponse("ListBucketResult", xml + prefixes);
}

using UploadsByKey = std::map<std::pair<std::string, std::string>, std::optional<Time>>;

Task<UploadsByKey> uploadsAfter(S3Call& call, KeyQuery query, std::string idMarker) {
  // By key and id. A common prefix has no id and no time.
  auto ids = co_await multipartUploadsIn(call.services.state, call.bucket);
  UploadsByKey found;
  for (auto& id : ids) {
    auto upload = co_await findMultipartUpload(call.services.state, id);
    if (!upload || upload->uid != call.identity.caller.uid ||
        !upload->key.starts_with(query.prefix))
      continue;
    if (auto common = query.commonPrefixOf(upload->key)) {
      if (*common > query.after) found[{*common, ""}] = std::nullopt;
    } else if (upload->key > query.after ||
               (upload->key == query.after && !idMarker.empty() && id > idMarker)) {
      found[{upload->key, id}] = upload->parsedId.began;
    }
  }
  co_return found;
}

}  // namespace

Task<Response> listObjects(S3Call& call) {
  auto query = keyQueryOf(call, "max-keys", call.parameter("marker"));
  auto ticketFor = [&](const std::string& marker) { return call.accessKey + " after " + marker; };
  query.ticket = ticketFor(query.after);
  KeyWalk walk(call, query);
  co_await walk.run();
  auto position = keyElement(query, "Marker", query.after);
  if (walk.isTruncated()) {
    position += keyElement(query, "NextMarker", walk.keys().back().key);
    walk.continueWith(ticketFor(walk.keys().back().key));
  }
  co_return pageResponse(call, query, walk, true, position);
}

Task<Response> listObjectsV2(S3Call& call) {
  // A token is a random name for the listing, a dot, and the last key in hexadecimal.
  if (call.parameter("list-type") != "2") refuse(400, "InvalidArgument", "list-type can only be 2");
  auto token = call.parameter("continuation-token"), start = call.parameter("start-after");
  std::string_view lastKey = token;
  auto name = token.empty() ? newToken() : std::string(takeUntil(lastKey, '.'));
  bool isHex = lastKey.size() % 2 == 0 &&
               lastKey.find_first_not_of("0123456789abcdef") == std::string_view::npos;
  if (!token.empty() && (name.size() != 2 * kSecretBytes || lastKey.empty() || !isHex))
    refuse(400, "InvalidArgument", "the continuation token is not one of this gateway's");
  auto query = keyQueryOf(call, "max-keys", token.empty() ? start : hexDecoded(lastKey));
  query.ticket = call.accessKey + name;
  KeyWalk walk(call, query);
  co_await walk.run();
  auto position = element("KeyCount", walk.keys().size());
  if (call.address.query.contains("continuation-token"))
    position += element("ContinuationToken", token);
  if (!start.empty()) position += keyElement(query, "StartAfter", start);
  if (walk.isTruncated()) {
    position +=
        element("NextContinuationToken", name + "." + page::escapeHex(walk.keys().back().key));
    walk.continueWith(query.ticket);
  }
  co_return pageResponse(call, query, walk, call.parameter("fetch-owner") == "true", position);
}

Task<Response> listMultipartUploads(S3Call& call) {
  auto query = keyQueryOf(call, "max-uploads", call.parameter("key-marker"));
  auto idMarker = call.parameter("upload-id-marker");
  auto uploads = co_await uploadsAfter(call, query, idMarker);
  bool isTruncated = query.countMax > 0 && uploads.size() > query.countMax;
  while (uploads.size() > query.countMax) uploads.erase(std::prev(uploads.end()));
  auto xml = element("Bucket", call.address.bucket) + queryXml(query, isTruncated) +
             keyElement(query, "KeyMarker", query.after) + element("UploadIdMarker", idMarker) +
             element("MaxUploads", query.countMax);
  if (isTruncated) {
    const auto& last = uploads.rbegin()->first;
    xml +=
        keyElement(query, "NextKeyMarker", last.first) + element("NextUploadIdMarker", last.second);
  }
  std::string prefixes;
  for (auto& [name, began] : uploads) {
    if (!began) {
      prefixes += prefixXml(query, name.first);
      continue;
    }
    xml += enclosed(
        "Upload", keyElement(query, "Key", name.first) + element("UploadId", name.second) +
                      enclosed("Initiator", call.ownerXml()) + enclosed("Owner", call.ownerXml()) +
                      enclosed("StorageClass", "STANDARD") + timeElement("Initiated", *began));
  }
  co_return documentResponse("ListMultipartUploadsResult", xml + prefixes);
}

}  // namespace dfs::gateway::s3
