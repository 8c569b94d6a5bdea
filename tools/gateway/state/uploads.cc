#include "tools/gateway/state/uploads.h"

#include "common/crypto/secrets.h"
#include "common/text/split.h"
#include "fuse-client/paths/text_attribute.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/state/multipart_uploads.h"

namespace dfs::gateway {
namespace {

constexpr const char* kNoteAttribute = "trusted.dfs.upload";
constexpr size_t kIdBytes = kSecretBytes;  // of newToken()

std::string partOf(const std::string& id) {
  return id + ".part";
}

}  // namespace

Task<void> addUpload(State& state, Upload& upload) {
  upload.id = newToken();
  auto& tree = state.tree();
  auto shelf = co_await state.shelf(Shelf::UPLOADS);
  auto linked = tree.vfs().link((*upload.part)->ino, shelf->ino, partOf(upload.id), Caller());
  co_await must(hold(tree.host(), kj::mv(linked)));
  auto note = co_await tree.create(shelf, upload.id, 0600);
  if (note.err() == Errno::QUOTA) co_await dropPart(state, upload.id);
  must(kj::mv(note));
  co_await saveUpload(state, upload);
  co_await state.sync();
}

Task<std::optional<Upload>> findUpload(State& state, std::string id) {
  if (id.size() != 2 * kIdBytes) co_return std::nullopt;
  auto part = co_await state.spot(Shelf::UPLOADS, partOf(id));
  auto note = co_await state.spot(Shelf::UPLOADS, id);
  if (!note.inode) co_return std::nullopt;
  auto text = co_await must(textAttribute(state.tree().vfs(), (*note.inode)->ino, kNoteAttribute));
  auto values = parseQuery(text);
  auto length = parseNumber(values["length"]);
  auto offset = part.inode ? parseNumber(values["offset"]) : length;
  if (!length || !offset) co_return std::nullopt;
  co_return Upload{id,
                   values["owner"],
                   split(values["path"], '/'),
                   *length,
                   *offset,
                   parseQuery(values["fields"]),
                   part.inode,
                   (*note.inode)->ctime.sec,
                   InodeId(parseNumber(values["quota"]).value_or(0)),
                   values["copied"] == "1"};
}

Task<void> saveUpload(State& state, Upload& upload) {
  auto text = queryText({{"owner", upload.owner},
                         {"path", pathOf(upload.names)},
                         {"length", std::to_string(upload.length)},
                         {"offset", std::to_string(upload.offset)},
                         {"quota", std::to_string(upload.quota.value)},
                         {"copied", upload.isCopied ? "1" : "0"},
                         {"fields", queryText(upload.fields)}});
  auto note = co_await state.spot(Shelf::UPLOADS, upload.id);
  if (!note.inode) refuse(404, "this upload has expired; begin it again");
  co_await must(state.tree().vfs().setxattr((*note.inode)->ino, kNoteAttribute, copyOf(text),
                                            Vfs::Replace::EITHER, Caller()));
  upload.touched = state.nowSec();
}

Task<void> dropPart(State& state, const std::string& id) {
  return state.erase(Shelf::UPLOADS, partOf(id));
}

Task<void> removeUpload(State& state, std::string id) {
  co_await state.erase(Shelf::UPLOADS, id);
  co_await dropPart(state, id);
}

Task<void> removeUploadsBefore(State& state, int64_t touched) {
  auto shelf = co_await state.shelf(Shelf::UPLOADS);
  DirectoryReader reader(state.tree(), shelf);
  for (;;) {
    auto entries = co_await must(reader.next());
    if (entries.empty()) co_return;
    for (auto& entry : entries) {
      auto id = entry.name.substr(0, 2 * kIdBytes);
      auto note = co_await state.spot(Shelf::UPLOADS, id);
      if (note.inode.value_or(entry.inode)->ctime.sec < touched) co_await removeUpload(state, id);
    }
  }
}

Task<Usage> pendingUploads(State& state, InodeId quota) {
  auto shelf = co_await state.shelf(Shelf::UPLOADS);
  DirectoryReader reader(state.tree(), shelf);
  Usage pending = co_await pendingMultipartUploads(state, quota);
  for (;;) {
    auto entries = co_await must(reader.next());
    if (entries.empty()) co_return pending;
    for (auto& entry : entries) {
      auto id = entry.name.substr(0, 2 * kIdBytes);
      if (entry.name != partOf(id)) continue;
      auto upload = co_await findUpload(state, id);
      if (!upload || !upload->part || upload->quota != quota) continue;
      // Only the root's quota covers the parts themselves.
      auto counted = quota == kRootInode ? Usage{upload->offset, 1} : Usage();
      pending = pending + Usage{upload->length, 1}.less(counted);
    }
  }
}

}  // namespace dfs::gateway
