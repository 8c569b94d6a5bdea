// PutObject, CopyObject, DeleteObject and DeleteObjects. Each is on disk before it is answered.

#include "common/text/name_text.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/objects.h"
#include "tools/gateway/s3/operations.h"

namespace dfs::gateway::s3 {
namespace {

Task<Response> copyObject(S3Call& call) {
  auto directive = call.field("x-amz-metadata-directive");
  if (!directive.empty() && directive != "COPY" && directive != "REPLACE")
    refuse(400, "InvalidArgument", "x-amz-metadata-directive must be COPY or REPLACE");
  if (call.request.fields.has("x-amz-copy-source-range"))
    refuse(400, "InvalidArgument", "only a part of a multipart upload can be a copy of a range");
  if (checksumIn(call.request.fields)) refuse(501, "NotImplemented", "a copy takes no checksum");
  auto source = co_await openCopySource(call);
  auto metadata = directive == "REPLACE" ? metadataIn(call.request.fields) : source.metadata;
  auto size = source.reader ? source.reader->size() : 0;
  Attr attr;
  if (call.namesFolder() && size == 0) {
    attr = co_await commitFolder(call, kj::mv(metadata));
  } else {
    auto file = co_await beginObject(call, std::min(size, source.attr.allocated));
    if (source.reader) co_await must(source.reader->copyRange(0, size, file, 0));
    if (size > kLargePieceBytes) co_await must(file.sync());  // before the name's turn is taken
    attr = co_await commitObject(call, file, kj::mv(metadata));
  }
  auto validators = objectValidators(attr);
  co_return documentResponse(
      "CopyObjectResult",
      timeElement("LastModified", {validators.modified, 0}) + element("ETag", validators.etag));
}

Task<void> removeObject(S3Call& call, std::string key) {
  // Not its parents, and without a sync.
  checkKeyToChange(key);
  auto names = namesOfKey(key);
  auto isObject = [&key](const Spot& spot) {
    return spot.inode && (key.ends_with('/') ? spot.inode->isDirectory()
                                             : spot.inode->isFile() || spot.inode->isSymlink());
  };
  bool isConditional = call.request.fields.has("if-match");
  co_await parentsOf(call, names);
  auto located = co_await call.tree.locate(pathOf(names), LastLink::KEEP);
  bool isAbsent = located.err() == Errno::NO_ENT || located.err() == Errno::NOT_DIR;
  if (!isAbsent) must(located.err());
  std::optional<Turn> turn;
  if (!isAbsent && isObject(*located)) {
    auto taken = co_await call.turn({subjectOf(*located)});
    turn.emplace(kj::mv(taken));
    located = co_await call.tree.spotIn(located->directory, located->name);
    isAbsent = located.err() == Errno::NO_ENT || located.err() == Errno::STALE;
    if (!isAbsent) must(located.err());
  }
  std::optional<Spot> read;
  if (!isAbsent && isObject(*located)) read = co_await asRead(call, names, *located);
  if (isConditional && (!read || !isObject(*read))) refuseMissingKey();
  // A link goes also if it leads nowhere: its target may have been deleted just before.
  if (!read || (read->inode && !isObject(*read))) co_return;
  auto spot = *located;
  if (call.isPast(spot)) refuse(Errno::RO_FS);
  co_await checkConditions(call, names, *read);
  co_await checkDavLocks(call, names, Change::NAME);
  co_await checkProgramLocks(call, spot);
  spot.expecting = expectedOfTarget(call);
  if (key.ends_with('/')) co_return co_await removeFolder(call, spot);
  auto err = co_await call.tree.remove(spot);
  if (err != Errno::NO_ENT || isConditional) must(err);
}

Task<void> removeListed(S3Call& call, Deletes::Object object) {
  if (!object.unsupported.empty())
    refuse(501, "NotImplemented", object.unsupported + " is not supported");
  call.request.fields.erase("if-match");
  if (!object.etag.empty()) call.request.fields.add("if-match", quotedEtags(object.etag));
  call.tree.countOperation();
  co_await call.tree.awaitLimit();
  co_await removeObject(call, object.key);
}

}  // namespace

Task<Response> putObject(S3Call& call) {
  if (call.request.fields.has("x-amz-copy-source")) co_return co_await copyObject(call);
  auto metadata = metadataIn(call.request.fields);
  Attr attr;
  if (call.namesFolder() && call.request.length.value_or(0) == 0) {
    co_await call.readBody(0);
    attr = co_await commitFolder(call, kj::mv(metadata));
  } else {
    auto file = co_await beginObject(call, call.request.length.value_or(0));
    co_await receiveBody(call, file, 0);
    attr = co_await commitObject(call, file, kj::mv(metadata));
  }
  Response response(200);
  response.add("ETag", objectValidators(attr).etag);
  addChecksum(response, call.payload->checksum());
  co_return response;
}

Task<Response> deleteObject(S3Call& call) {
  co_await removeObject(call, call.address.key);
  co_await pruneParents(call, call.target.names);
  co_await call.services.state.sync();
  co_return Response(204);
}

Task<Response> deleteObjects(S3Call& call) {
  auto document = co_await call.readDocument();
  auto deletes = parseDeletes(document);
  std::string xml;
  std::map<Names, Names, std::greater<>> byParent;  // children come before their parents
  for (auto& object : deletes.objects) {
    auto failure = co_await attempt(kj::Promise<void>(removeListed(call, object)));
    KJ_IF_MAYBE(e, failure) {
      auto error = asS3Error(refusalFor(*e));
      if (error.status == 503) kj::throwFatalException(kj::mv(*e));  // each key would wait as long
      xml += enclosed("Error", element("Key", object.key) + element("Code", error.code) +
                                   element("Message", shown(error.sentence)));
      continue;
    }
    if (!deletes.isQuiet) xml += enclosed("Deleted", element("Key", object.key));
    auto names = namesOfKey(object.key);
    byParent[Names(names.begin(), names.end() - 1)] = names;
  }
  for (auto& entry : byParent) co_await pruneParents(call, entry.second);
  co_await call.services.state.sync();
  co_return documentResponse("DeleteResult", xml);
}

}  // namespace dfs::gateway::s3
