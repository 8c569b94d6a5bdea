#include "tools/gateway/state/multipart_uploads.h"

#include "common/crypto/secrets.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/text_attribute.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/gateway/http/message.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr const char* kMultipartAttribute = "trusted.dfs.multipart";  // of uploads and of parts
constexpr size_t kMultipartIdBytesMax = 128;
constexpr size_t kPartsAtOnce = 64;

Task<void> putRecord(State& state, InodeId ino, Query values) {
  co_await must(state.tree().vfs().setxattr(ino, kMultipartAttribute, copyOf(queryText(values)),
                                            Vfs::Replace::EITHER, Caller()));
}

Task<Query> recordOf(State& state, InodeId ino) {
  auto text = co_await must(textAttribute(state.tree().vfs(), ino, kMultipartAttribute));
  co_return parseQuery(text);
}

struct UploadEntry {
  std::string name;
  MultipartId id;
  Attr attr;
};

Task<std::vector<UploadEntry>> uploadEntries(State& state) {
  std::vector<UploadEntry> all;
  bool exists = co_await state.has(Shelf::MULTIPART);
  if (!exists) co_return all;
  auto shelf = co_await state.shelf(Shelf::MULTIPART);
  auto entries = co_await must(listDirectory(state.tree(), shelf));
  for (auto& entry : entries) {
    if (auto id = MultipartId::parse(entry.name)) all.push_back({entry.name, *id, *entry.inode});
  }
  co_return all;
}

bool isGoneAlready(Errno err) {
  return err == Errno::NO_ENT || err == Errno::STALE;
}

Task<void> removeParts(Tree& tree, HeldInode directory) {
  DirectoryReader reader(tree, directory);
  for (;;) {
    auto page = co_await reader.nextNames(kPartsAtOnce);
    if (isGoneAlready(page.err())) co_return;
    auto entries = must(kj::mv(page));
    if (entries.empty()) co_return;
    auto removing = KJ_MAP(one, entries) {
      return tree.vfs().unlink(directory->ino, one.name, Caller());
    };
    auto outcomes = co_await kj::joinPromises(kj::mv(removing));
    for (auto err : outcomes) must(isGoneAlready(err) ? Errno::OK : err);
  }
}

}  // namespace

std::string MultipartId::newText() const {
  constexpr int64_t kNanosPerSec = 1'000'000'000;
  return std::to_string(began.sec * kNanosPerSec + began.nsec) + "-" +
         std::to_string(bucket.value) + "-" + std::to_string(quota.value) + "-" +
         std::to_string(lifeSec) + "-" + newToken();
}

std::optional<MultipartId> MultipartId::parse(std::string_view text) {
  constexpr uint64_t kNanosPerSec = 1'000'000'000;
  if (text.size() > kMultipartIdBytesMax ||
      text.find_first_not_of("0123456789abcdef-") != std::string_view::npos)
    return {};
  std::array<uint64_t, 4> numbers{};
  for (auto& number : numbers) {
    auto parsed = parseNumber(takeUntil(text, '-'));
    if (!parsed) return {};
    number = *parsed;
  }
  Time began{static_cast<int64_t>(numbers[0] / kNanosPerSec),
             static_cast<uint32_t>(numbers[0] % kNanosPerSec)};
  return MultipartId{began, InodeId(numbers[1]), InodeId(numbers[2]), numbers[3]};
}

Task<std::string> addMultipartUpload(State& state, MultipartId id, uint32_t uid, std::string key,
                                     Query metadata) {
  auto text = id.newText();
  auto spot = co_await state.spot(Shelf::MULTIPART, text);
  auto directory = co_await must(state.tree().makeDirectory(spot, 0700));
  Query record{{"uid", std::to_string(uid)}, {"key", key}, {"metadata", queryText(metadata)}};
  co_await putRecord(state, directory->ino, kj::mv(record));
  co_await state.sync();
  co_return text;
}

Task<std::optional<MultipartUpload>> findMultipartUpload(State& state, std::string id) {
  auto parsed = MultipartId::parse(id);
  bool mayExist = co_await state.has(Shelf::MULTIPART);
  if (!parsed || !mayExist) co_return std::nullopt;
  auto spot = co_await state.spot(Shelf::MULTIPART, id);
  if (!spot.inode) co_return std::nullopt;
  auto record = co_await recordOf(state, (*spot.inode)->ino);
  auto uid = parseNumber(record["uid"]);
  if (!uid) co_return std::nullopt;
  co_return MultipartUpload{id,
                            *parsed,
                            *spot.inode,
                            static_cast<uint32_t>(*uid),
                            record["key"],
                            parseQuery(record["metadata"])};
}

Task<std::vector<std::string>> multipartUploadsIn(State& state, InodeId bucket) {
  auto entries = co_await uploadEntries(state);
  std::vector<std::string> ids;
  for (auto& entry : entries) {
    if (entry.id.bucket == bucket) ids.push_back(entry.name);
  }
  co_return ids;
}

Task<void> removeMultipartUpload(State& state, std::string id) {
  auto& tree = state.tree();
  auto spot = co_await state.spot(Shelf::MULTIPART, id);
  if (!spot.inode) co_return;
  auto err = co_await tree.vfs().removexattr((*spot.inode)->ino, kMultipartAttribute, Caller());
  if (err != Errno::NO_DATA && !isGoneAlready(err)) must(err);
  do {  // parts may still arrive
    co_await removeParts(tree, *spot.inode);
    err = co_await tree.remove(spot);
  } while (err == Errno::NOT_EMPTY);
  if (!isGoneAlready(err)) must(err);
  co_await state.sync();
}

Task<void> removeExpiredMultipartUploads(State& state, uint64_t trustedSec) {
  auto entries = co_await uploadEntries(state);
  for (auto& [name, id, attr] : entries) {
    bool hasExpired = state.nowSec() - attr.mtime.sec > static_cast<int64_t>(id.lifeSec);
    if (hasExpired && id.lifeSec <= trustedSec) co_await removeMultipartUpload(state, name);
  }
}

Task<Usage> pendingMultipartUploads(State& state, InodeId quota) {
  Usage pending;
  if (quota == kRootInode) co_return pending;  // it covers the parts themselves
  auto entries = co_await uploadEntries(state);
  for (auto& entry : entries) {
    if (entry.id.quota != quota) continue;
    auto usage =
        co_await state.tree().vfs().quotas().usage(entry.attr.ino, Quotas::Freshness::COMMITTED);
    if (!isGoneAlready(usage.err())) pending = pending + Usage{must(kj::mv(usage)).used.bytes, 1};
  }
  co_return pending;
}

Task<bool> storePart(State& state, HeldInode directory, UploadPart part, OpenFile& written) {
  Query record{{"offset", std::to_string(part.offset)},
               {"size", std::to_string(part.size)},
               {"etag", part.etag},
               {"checksums", queryText(part.checksums)}};
  co_await putRecord(state, written.inode()->ino, kj::mv(record));
  Spot spot{directory, std::to_string(part.number), std::nullopt};
  Finishing how{IfTaken::DISPLACE};
  auto named = co_await finishFile(state.tree(), written, spot, how);
  if (!isGoneAlready(named.err())) must(named.err());
  co_return named.ok();
}

Task<std::vector<UploadPart>> partsOf(State& state, HeldInode directory, uint32_t after,
                                      size_t countMax) {
  auto entries = co_await must(listDirectory(state.tree(), directory));
  std::vector<UploadPart> parts;
  for (auto& entry : entries) {
    auto number = parseNumber(entry.name).value_or(0);
    if (number > after)
      parts.push_back({.number = static_cast<uint32_t>(number), .file = entry.inode});
  }
  std::sort(parts.begin(), parts.end(), [](auto& a, auto& b) { return a.number < b.number; });
  parts.resize(std::min(parts.size(), countMax));
  for (size_t first = 0; first < parts.size(); first += kPartsAtOnce) {
    auto some = kj::arrayPtr(&parts[first], std::min(kPartsAtOnce, parts.size() - first));
    auto reading = KJ_MAP(part, some) {
      return kj::Promise<Query>(recordOf(state, (*part.file)->ino));
    };
    auto records = co_await kj::joinPromises(kj::mv(reading));
    for (size_t i = 0; i < some.size(); ++i) {
      some[i].offset = parseNumber(records[i]["offset"]).value_or(0);
      some[i].size = parseNumber(records[i]["size"]).value_or(0);
      some[i].etag = records[i]["etag"];
      some[i].checksums = parseQuery(records[i]["checksums"]);
    }
  }
  std::erase_if(parts, [](auto& part) { return part.etag.empty(); });  // replaced meanwhile
  co_return parts;
}

}  // namespace dfs::gateway
