// Multipart uploads. Parts lie in /.dfs, outside the quota of their destination, so each is taken only
// if all unfinished uploads fit in that quota. The object shares their blocks where it can.

#include "common/crypto/secrets.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/usage.h"
#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/objects.h"
#include "tools/gateway/s3/operations.h"
#include "tools/gateway/state/multipart_uploads.h"

#include <fcntl.h>

namespace dfs::gateway::s3 {
namespace {

constexpr uint64_t kPartBytesMin = 5U << 20;  // but for the last
constexpr uint64_t kPartBytesMax = 5ULL << 30;
constexpr uint64_t kPartsPerPageMax = 1000;

[[noreturn]] void refuseMissingUpload() {
  refuse(404, "NoSuchUpload", "you have no such upload; it may be complete, aborted or expired");
}

Task<std::optional<MultipartUpload>> findOwnUpload(S3Call& call) {
  auto upload = co_await findMultipartUpload(call.services.state, call.parameter("uploadId"));
  bool isOwn = upload && upload->uid == call.identity.caller.uid &&
               upload->parsedId.bucket == call.bucket && upload->key == call.address.key;
  co_return isOwn ? kj::mv(upload) : std::nullopt;
}

Task<MultipartUpload> ownUpload(S3Call& call) {
  auto upload = co_await findOwnUpload(call);
  if (!upload) refuseMissingUpload();
  co_return kj::mv(*upload);
}

Task<Turn> turnOfUpload(S3Call& call, const std::string& id) {
  return call.turn({"upload " + id});
}

// --- parts ---

ByteRange copiedRange(const S3Call& call, uint64_t size) {
  if (!call.request.fields.has("x-amz-copy-source-range")) return {0, size};
  auto text = call.field("x-amz-copy-source-range");
  bool isOfBytes = takeUntil(text, '=') == "bytes";
  auto first = parseNumber(takeUntil(text, '-')), last = parseNumber(text);
  if (!isOfBytes || !first || !last || *first > *last)
    refuse(400, "InvalidArgument", "x-amz-copy-source-range must be bytes=FIRST-LAST");
  if (*last >= size) refuse(400, "InvalidRange", "the range lies past the end of the source");
  return {*first, *last + 1};
}

Task<OpenFile> beginPart(S3Call& call, const MultipartUpload& upload, uint64_t bytes) {
  if (bytes > kPartBytesMax) refuse(413, "a part may have 5 GiB at most");
  Usage needed{bytes, 0};
  co_await reserveRoom(call, upload.parsedId.quota, needed);
  auto made = co_await call.services.state.tree().create(upload.directory, "", 0600);
  if (made.err() == Errno::NO_ENT || made.err() == Errno::STALE) refuseMissingUpload();
  auto file = must(kj::mv(made));
  file.chargeTo(call.identity.caller.uid);
  co_return kj::mv(file);
}

Task<void> finishPart(S3Call& call, const MultipartUpload& upload, UploadPart part,
                      OpenFile& file) {
  co_await call.confirmLogin();
  if (upload.parsedId.quota) co_await must(file.sync());  // before the turn is taken
  Usage needed{part.size, 0};
  auto turn = co_await reserveRoom(call, upload.parsedId.quota, needed);
  bool isStored = co_await storePart(call.services.state, upload.directory, kj::mv(part), file);
  if (!isStored) refuseMissingUpload();
}

Task<Response> copyPart(S3Call& call, MultipartUpload upload, UploadPart part) {
  auto source = co_await openCopySource(call);
  if (!source.reader) refuse(400, "InvalidArgument", "a folder cannot be copied into a part");
  auto range = copiedRange(call, source.reader->size());
  part.size = range.end - range.from;
  auto file = co_await beginPart(call, upload, part.size);
  part.offset = range.from % file.inode()->blockBytes;
  part.etag = newToken();  // an MD5 would need the data
  co_await must(source.reader->copyRange(range.from, part.size, file, part.offset));
  co_await finishPart(call, upload, part, file);
  co_return documentResponse("CopyPartResult",
                             timeElement("LastModified", {call.services.state.nowSec(), 0}) +
                                 element("ETag", '"' + part.etag + '"'));
}

// --- completing ---

std::vector<UploadPart> chooseParts(const std::vector<ChosenPart>& chosen,
                                    std::vector<UploadPart> stored) {
  std::vector<UploadPart> parts;
  auto next = stored.begin();
  for (const auto& one : chosen) {
    while (next != stored.end() && next->number < one.number) ++next;
    bool matches = next != stored.end() && next->number == one.number && next->etag == one.etag;
    for (const auto& [algorithm, value] : one.checksums)
      matches = matches && next->checksums[nameOf(algorithm)] == value;
    if (!matches) {
      refuse(
          400, "InvalidPart",
          "part " + std::to_string(one.number) + " was not uploaded with that ETag and checksum");
    }
    if (!parts.empty() && parts.back().size < kPartBytesMin)
      refuse(400, "EntityTooSmall", "each part but the last must have 5 MiB or more");
    parts.push_back(kj::mv(*next++));
  }
  return parts;
}

Task<std::string> checksumOf(OpenFile& file, ByteRange range, Algorithm algorithm) {
  Digest digest(algorithm);
  while (range.from < range.end) {
    auto bytes = std::min<uint64_t>(kLargePieceBytes, range.end - range.from);
    auto data = co_await must(file.read(range.from, bytes));
    digest.add(data);
    range.from += bytes;
  }
  co_return digest.finish();
}

Task<void> verifyObject(S3Call& call, OpenFile& file, std::vector<UploadPart>& parts,
                        uint64_t size) {
  auto claimed = checksumIn(call.request.fields);
  if (!claimed) co_return;
  auto algorithm = claimed->algorithm;
  auto value = claimed->value.substr(0, claimed->value.find('-'));
  if (call.field("x-amz-checksum-type") != "FULL_OBJECT") {  // a checksum of the parts' checksums
    Digest composite(algorithm);
    ByteRange range{0, 0};
    for (auto& part : parts) {
      range = {range.end, range.end + part.size};
      auto own = parseBase64(part.checksums[nameOf(algorithm)]).value_or("");
      if (own.empty()) own = co_await checksumOf(file, range, algorithm);
      composite.add(asBytes(own));
    }
    if (base64Of(composite.finish()) == value) co_return;
  }
  ByteRange all{0, size};
  auto whole = co_await checksumOf(file, all, algorithm);
  if (base64Of(whole) != claimed->value)
    refuse(400, "BadDigest", "the object does not match its " + nameOf(algorithm));
}

std::string completionId(const S3Call& call, const std::vector<ChosenPart>& chosen) {
  // It covers all that joinParts() verifies, because a repeated completion is not verified again.
  auto text = call.parameter("uploadId");
  auto cover = [&text](Algorithm algorithm, const std::string& value) {
    text += " " + nameOf(algorithm) + "=" + value;
  };
  if (auto claimed = checksumIn(call.request.fields)) cover(claimed->algorithm, claimed->value);
  for (const auto* name : {"x-amz-checksum-type", "x-amz-mp-object-size"})
    text.append(" ").append(call.field(name));
  for (const auto& part : chosen) {
    text += " " + std::to_string(part.number) + "=" + part.etag;
    for (const auto& [algorithm, value] : part.checksums) cover(algorithm, value);
  }
  return page::escapeHex(sha256(text));
}

Task<Attr> joinParts(S3Call& call, MultipartUpload upload, std::vector<ChosenPart> chosen) {
  auto& state = call.services.state;
  auto stored = co_await partsOf(state, upload.directory, 0, kPartsMax);
  auto parts = chooseParts(chosen, kj::mv(stored));
  uint64_t size = 0;
  for (auto& part : parts) size += part.size;
  auto claimedSize = call.field("x-amz-mp-object-size");
  if (!claimedSize.empty() && parseNumber(claimedSize) != size)
    refuse(400, "the parts do not add up to x-amz-mp-object-size");
  auto file = co_await beginObject(call, size);
  LossCheck losses(call.tree.vfs());
  uint64_t at = 0;
  for (auto& part : parts) {
    if (!part.file) continue;
    co_await refuseLostData(losses, **part.file);
    auto opened = co_await state.tree().open(*part.file, O_RDONLY);
    if (opened.err() == Errno::STALE) refuse(400, "InvalidPart", "a part was just replaced");
    VersionReader reader(call.tree.vfs(), must(kj::mv(opened)));
    co_await must(reader.copyRange(part.offset, part.size, file, at));
    at += part.size;
  }
  co_await must(file.sync());  // before the name's turn is taken
  co_await verifyObject(call, file, parts, size);
  upload.metadata[kCompletionEntry] = completionId(call, chosen);
  co_return co_await commitObject(call, file, upload.metadata);
}

Task<std::optional<Attr>> completedEarlier(S3Call& call, std::string completion) {
  // The reply may have been lost, or a gateway has died before it removed the parts.
  auto found = co_await call.tree.find(pathOf(call.target.names));
  if (found.err() == Errno::IO) refuse(Errno::IO);
  if (!found.ok() || !found->isFile()) co_return std::nullopt;
  auto metadata = co_await metadataOf(call.tree.vfs(), **found);
  if (metadata[kCompletionEntry] != completion) co_return std::nullopt;
  co_await call.services.state.sync();
  co_return **found;
}

}  // namespace

Task<Response> createMultipartUpload(S3Call& call) {
  auto metadata = metadataIn(call.request.fields);
  co_await beginObject(call, 0);  // refuses now what would be refused in the end
  auto names = co_await firstMissing(call, call.target.names);
  auto spot = co_await call.tree.locate(pathOf(names), LastLink::KEEP);
  auto quota = co_await quotaOver(call, spot.ok() ? spot->directory->ino : call.bucket);
  MultipartId id{call.tree.host().env().clock.wallTime(), call.bucket,
                 quota ? quota->quota : InodeId(), call.services.uploadLifeSec};
  Usage needed{0, 1};
  auto turn = co_await reserveRoom(call, id.quota, needed);
  auto text = co_await addMultipartUpload(call.services.state, id, call.identity.caller.uid,
                                          call.address.key, kj::mv(metadata));
  co_return documentResponse("InitiateMultipartUploadResult",
                             element("Bucket", call.address.bucket) +
                                 element("Key", call.address.key) + element("UploadId", text));
}

Task<Response> uploadPart(S3Call& call) {
  auto number = parseNumber(call.parameter("partNumber")).value_or(0);
  if (number < 1 || number > kPartsMax)
    refuse(400, "InvalidArgument", "partNumber must be 1 to 10000");
  UploadPart part{static_cast<uint32_t>(number)};
  auto upload = co_await ownUpload(call);
  if (call.request.fields.has("x-amz-copy-source")) co_return co_await copyPart(call, upload, part);
  if (!call.request.length) refuse(411, "MissingContentLength", "a part needs its length");
  part.size = *call.request.length;
  auto file = co_await beginPart(call, upload, part.size);
  // If the parts before it are as long, its blocks lie as they will in the object.
  part.offset = (number - 1) * part.size % file.inode()->blockBytes;
  call.payload->computeMd5();
  co_await receiveBody(call, file, part.offset);
  part.etag = page::escapeHex(call.payload->md5());
  const auto& checksum = call.payload->checksum();
  if (checksum) part.checksums[nameOf(checksum->algorithm)] = checksum->value;
  co_await finishPart(call, upload, part, file);
  Response response(200);
  response.add("ETag", '"' + part.etag + '"');
  addChecksum(response, checksum);
  co_return response;
}

Task<Response> listParts(S3Call& call) {
  auto upload = co_await ownUpload(call);
  auto countMax = call.count("max-parts", kPartsPerPageMax);
  auto after = call.parameter("part-number-marker").empty()
                   ? 0
                   : call.count("part-number-marker", kPartsMax);
  auto parts = co_await partsOf(call.services.state, upload.directory, after, countMax + 1);
  bool isTruncated = countMax > 0 && parts.size() > countMax;
  parts.resize(std::min<size_t>(parts.size(), countMax));
  auto xml = element("Bucket", call.address.bucket) + element("Key", upload.key) +
             element("UploadId", upload.id) + enclosed("Initiator", call.ownerXml()) +
             enclosed("Owner", call.ownerXml()) + enclosed("StorageClass", "STANDARD") +
             element("PartNumberMarker", after) +
             element("NextPartNumberMarker", parts.empty() ? after : parts.back().number) +
             element("MaxParts", countMax) + flagElement("IsTruncated", isTruncated);
  for (auto& part : parts) {
    auto one = element("PartNumber", part.number) +
               timeElement("LastModified", part.file ? (*part.file)->mtime : Time()) +
               element("ETag", '"' + part.etag + '"') + element("Size", part.size);
    for (auto& [name, value] : part.checksums) {
      if (auto algorithm = checksumAlgorithm(name))
        one += element(checksumElementName(*algorithm), value);
    }
    xml += enclosed("Part", one);
  }
  co_return documentResponse("ListPartsResult", xml);
}

Task<Response> completeMultipartUpload(S3Call& call) {
  auto document = co_await call.readDocument();
  auto chosen = parseChosenParts(document);
  auto turn = co_await turnOfUpload(call, call.parameter("uploadId"));
  auto upload = co_await findOwnUpload(call);
  auto attr = co_await completedEarlier(call, completionId(call, chosen));
  if (!attr && !upload) refuseMissingUpload();
  if (!attr) attr = co_await joinParts(call, *upload, kj::mv(chosen));
  if (upload) co_await removeMultipartUpload(call.services.state, upload->id);
  co_return documentResponse(
      "CompleteMultipartUploadResult",
      element("Location", call.address.path) + element("Bucket", call.address.bucket) +
          element("Key", call.address.key) + element("ETag", objectValidators(*attr).etag));
}

Task<Response> abortMultipartUpload(S3Call& call) {
  auto turn = co_await turnOfUpload(call, call.parameter("uploadId"));
  auto upload = co_await ownUpload(call);
  co_await removeMultipartUpload(call.services.state, upload.id);
  co_return Response(204);
}

Task<void> abortUploadsIn(S3Call& call, InodeId bucket) {
  auto ids = co_await multipartUploadsIn(call.services.state, bucket);
  for (auto& id : ids) {
    auto turn = co_await turnOfUpload(call, id);
    co_await removeMultipartUpload(call.services.state, id);
  }
}

}  // namespace dfs::gateway::s3
