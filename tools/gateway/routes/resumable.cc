// Uploads that go on after a break: tus 1.0.0 with creation, expiration and termination.
// The offset reaches the length only when the file has its name: clients take that for success.
// Parts lie in /.dfs, outside the quota of their destination. So an upload begins only if all the
// unfinished ones fit in that quota together. Under another storage policy than that of /.dfs, the
// last request copies the bytes.

#include "fuse-client/paths/policy_border.h"
#include "tools/gateway/routes/arrival.h"
#include "tools/gateway/routes/file_writer.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"
#include "tools/gateway/state/uploads.h"

#include <fcntl.h>

namespace dfs::gateway {
namespace {

constexpr int64_t kCheckpointSec = 2;  // of an upload a killed gateway loses so much, and a piece
constexpr unsigned kPatchSilenceSec = 15;  // then the turn is free for the client's next connection
constexpr size_t kKeptFieldBytesMax = 4096;
constexpr const char* kKeptFields[] = {
    "upload-metadata", "if", "if-match", "if-none-match", "if-unmodified-since", "x-oc-mtime"};

void checkTusVersion(const Call& call) {
  if (call.field("tus-resumable") != kTusVersion) refuse(412, "send Tus-Resumable: 1.0.0");
}

std::string ownerOf(const Call& call) {
  return std::to_string(call.identity.caller.uid) + pathOf(call.identity.subtree);
}

Names namesOfUpload(const Call& call, bool toDirectory) {
  if (!toDirectory) return call.target.names;
  for (auto value : itemsOf(call.field("upload-metadata"))) {
    if (takeUntil(value, ' ') != "filename") continue;
    auto name = parseBase64(value);
    if (!name) break;
    checkName(*name);
    return joined(call.target.names, {*name});
  }
  refuse(400, "name the file in the URL, or by Upload-Metadata: filename BASE64");
}

Response progressOf(unsigned status, const Call& call, const Upload& upload) {
  Response response(status);
  response.add("Upload-Offset", std::to_string(upload.offset));
  response.add("Upload-Length", std::to_string(upload.length));
  response.add("Upload-Expires", httpDate(upload.touched + int64_t(call.services.uploadLifeSec)));
  response.add("Cache-Control", "no-store");
  auto metadata = upload.fields.find("upload-metadata");
  if (metadata != upload.fields.end()) response.add("Upload-Metadata", metadata->second);
  return response;
}

Task<void> markFinished(Call& call, Upload& upload) {
  co_await dropPart(call.services.state, upload.id);
  co_await call.services.state.sync();
  upload.part.reset();
  upload.offset = upload.length;
}

Task<void> addWithinQuota(Call& call, Upload& upload) {
  auto& state = call.services.state;
  auto spot = co_await call.place(upload.names, LastLink::FOLLOW);
  auto quota = co_await quotaOver(call, spot.directory->ino);
  upload.quota = quota ? quota->quota : InodeId();
  Usage needed{upload.length, 1};
  auto turn = co_await reserveRoom(call, upload.quota, needed);
  co_await addUpload(state, upload);
}

Task<OpenFile> createPart(Call& call, Upload& upload) {
  auto file = co_await admit(call, upload.names);
  auto shelf = co_await call.services.state.shelf(Shelf::UPLOADS);
  auto spot = co_await call.place(upload.names, LastLink::FOLLOW);
  upload.isCopied = co_await must(policiesDiffer(call.tree.vfs(), shelf->ino, spot.directory->ino));
  if (!upload.isCopied) co_return kj::mv(file);
  co_return co_await must(call.services.state.tree().create(shelf, "", 0600));
}

Task<void> finishUpload(Call& call, Upload& upload, OpenFile& file) {
  for (auto& [name, value] : upload.fields) {
    if (!call.request.fields.has(name)) call.request.fields.add(name, value);
  }
  auto shelf = co_await call.services.state.shelf(Shelf::UPLOADS);
  auto spot = co_await call.place(upload.names, LastLink::FOLLOW);
  bool crosses = co_await crossesQuota(call, shelf->ino, spot.directory->ino);
  if (crosses || upload.isCopied) {  // no hard link leads there
    auto copy = co_await admitCopy(call, upload.names, file, upload.length);
    co_await commit(call, upload.names, copy);
  } else {
    co_await commit(call, upload.names, file);
  }
  co_await markFinished(call, upload);
}

Task<void> recover(Call& call, Upload& upload) {
  // A gateway died while it gave the file its name. What has a name is never written again.
  auto there = co_await call.tree.find(pathOf(upload.names));
  if (there.err() == Errno::IO) refuse(Errno::IO);
  if (!there.ok() || (*there)->ino != (*upload.part)->ino) {
    co_await removeUpload(call.services.state, upload.id);
    refuse(410, "this upload was lost with a gateway; start it again");
  }
  co_await markFinished(call, upload);
}

Task<void> checkpoint(Call& call, Upload& upload, OpenFile& file, FileWriter& writer) {
  co_await call.confirmLogin();
  co_await writer.flush();
  co_await must(file.sync());
  upload.offset = kj::min(writer.offset(), upload.length - 1);
  co_await saveUpload(call.services.state, upload);
}

void checkPatch(const Call& call, const Upload& upload) {
  if (mainValueOf(call.field("content-type")) != "application/offset+octet-stream") {
    refuse(415, "send Content-Type: application/offset+octet-stream");
  }
  if (parseNumber(call.field("upload-offset")) != upload.offset) {
    refuse(409, "resume from Upload-Offset: " + std::to_string(upload.offset));
  }
  if (call.request.length > upload.length - upload.offset)
    refuse(413, "the body goes past Upload-Length");
}

Task<void> append(Call& call, Upload& upload, Turn& turn) {
  auto& state = call.services.state;
  call.request.silenceSec = kPatchSilenceSec;
  auto file = co_await must(state.tree().open(*upload.part, O_RDWR));
  FileWriter writer(call, *call.request.body, file, upload.offset, upload.length);
  for (bool more = true; more;) {
    more = co_await writer.step();
    co_await must(call.tree.vfs().flush(turn.handle()));  // fails if the turn was lost (S3)
    bool due = state.nowSec() - upload.touched >= kCheckpointSec;
    if (due || !more) co_await checkpoint(call, upload, file, writer);
  }
  writer.requireWhole();
  if (writer.offset() == upload.length) co_await finishUpload(call, upload, file);
}

}  // namespace

Task<Response> beginUpload(Call& call) {
  checkTusVersion(call);
  auto length = parseNumber(call.field("upload-length"));
  if (!length) refuse(400, "send the size of the file as Upload-Length");
  auto spot = co_await call.place(call.target.names, LastLink::FOLLOW);
  Upload upload;
  upload.owner = ownerOf(call);
  upload.names =
      namesOfUpload(call, call.target.endsInSlash || (spot.inode && spot.inode->isDirectory()));
  upload.length = *length;
  for (auto name : kKeptFields) {
    if (call.field(name).size() > kKeptFieldBytesMax)
      refuse(431, std::string(name) + " may have 4 KiB at most");
    if (call.request.fields.has(name)) upload.fields[name] = call.field(name);
  }
  auto file = co_await createPart(call, upload);
  upload.part = file.inode();
  co_await addWithinQuota(call, upload);
  if (upload.length == 0) co_await finishUpload(call, upload, file);
  auto response = progressOf(201, call, upload);
  response.add("Location", urlOf({kStateName, "uploads", upload.id}, false));
  co_return response;
}

Task<Response> continueUpload(Call& call, std::string id) {
  auto method = call.request.method;
  if (method == "POST") method = call.field("x-http-method-override");
  if (method != "HEAD" && method != "PATCH" && method != "DELETE")
    refuse(405, "an upload takes HEAD, PATCH and DELETE");
  checkTusVersion(call);
  auto turn = co_await call.turn({"upload " + id});
  auto upload = co_await findUpload(call.services.state, id);
  if (!upload || upload->owner != ownerOf(call))
    refuse(404, "you have no such upload, or it has expired; begin it again");
  if (method == "DELETE") {
    co_await removeUpload(call.services.state, id);
    co_return Response(204);
  }
  if (upload->part && (*upload->part)->nlink > 1) co_await recover(call, *upload);
  if (method == "HEAD") co_return progressOf(200, call, *upload);
  checkPatch(call, *upload);
  if (upload->part) co_await append(call, *upload, turn);
  co_return progressOf(204, call, *upload);
}

}  // namespace dfs::gateway
