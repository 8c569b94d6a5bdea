#include "tools/gateway/s3/objects.h"

#include "fuse-client/paths/new_file.h"
#include "tools/gateway/page/unicode.h"
#include "tools/gateway/routes/file_writer.h"

#include <fcntl.h>
#include <algorithm>

namespace dfs::gateway::s3 {
namespace {

constexpr unsigned kTriesBesidePruning = 8;

template <typename T> Task<T> despitePruning(S3Call& call, kj::Function<kj::Promise<T>()> work) {
  // A DELETE may remove an empty parent at any moment.
  for (unsigned tries = 0; tries < kTriesBesidePruning; ++tries) {
    auto tried = co_await attempt(work());
    KJ_IF_MAYBE(value, tried.value) co_return kj::mv(*value);
    auto& failure = KJ_ASSERT_NONNULL(tried.failure);
    auto refusal = refusalIn(failure);
    bool mayPass =
        refusal && refusal->code.empty() && (refusal->status == 404 || refusal->status == 409);
    if (!mayPass) kj::throwFatalException(kj::mv(failure));
    co_await call.findBucket(call.address.bucket);
  }
  refuse(503, "SlowDown", "others keep changing the folders of this key; try again");
}

void checkNewKey(const S3Call& call) {
  if (call.address.key.size() > kNewKeyBytesMax)
    refuse(400, "KeyTooLongError", "a key may have 1,024 bytes at most");
  if (!page::isUtf8(call.address.key)) refuse(400, "InvalidURI", "a key must be UTF-8");
  if (std::ranges::any_of(call.target.names, isPartName))
    refuse(400, "InvalidArgument", "a name like .NAME.dfs-part marks an unfinished file");
}

Task<OpenFile> admitObject(S3Call& call, uint64_t bytes) {
  // The file is made in the deepest directory that exists. New ones inherit all that it does.
  auto names = co_await firstMissing(call, call.target.names);
  auto spot = co_await call.place(names, LastLink::KEEP);
  bool isWhole = names.size() == call.target.names.size();
  if (spot.inode && !isWhole) refuse(Errno::NO_ENT);  // it was made meanwhile
  spot = co_await asRead(call, names, spot);
  if (spot.inode && !spot.inode->isFile()) refuseKeyConflict();
  if (!spot.inode && call.request.fields.has("if-match")) refuseMissingKey();
  kj::Promise<OpenFile> admitted = admit(call, names, bytes);
  co_return co_await admitted.catch_([isWhole](kj::Exception&& failure) -> OpenFile {
    auto refusal = refusalIn(failure);
    if (!isWhole && refusal && refusal->status == refusalOf(Errno::IS_DIR).status)
      refuse(Errno::NO_ENT);  // likewise
    kj::throwFatalException(kj::mv(failure));
  });
}

Task<Attr> withParents(S3Call& call, kj::Function<kj::Promise<Attr>()> naming) {
  auto once = [&]() {
    return kj::Promise<void>(makeParents(call, call.target.names)).then([&]() { return naming(); });
  };
  auto tried = co_await attempt(kj::Promise<Attr>(despitePruning<Attr>(call, once)));
  KJ_IF_MAYBE(attr, tried.value) co_return *attr;
  co_await pruneParents(call, call.target.names);
  kj::throwFatalException(kj::mv(KJ_ASSERT_NONNULL(tried.failure)));
}

void checkSourceConditions(const S3Call& call, const Attr& source) {
  Fields conditions;
  for (std::string name :
       {"if-match", "if-none-match", "if-modified-since", "if-unmodified-since"}) {
    auto value = call.field("x-amz-copy-source-" + name);
    if (!value.empty())
      conditions.add(name, name.ends_with("match") ? quotedEtags(value) : std::string(value));
  }
  if (judge(conditions, objectValidators(call.told(source)), true) != Verdict::GO_ON)
    refuse(412, "the source does not match the request's precondition");
}

}  // namespace

Task<HeldInode> findObject(Tree& tree, std::string key) {
  auto found = co_await tree.find(pathOf(namesOfKey(key)));
  if (found.err() == Errno::NO_ENT || found.err() == Errno::NOT_DIR) refuseMissingKey();
  auto inode = must(kj::mv(found));
  if (key.ends_with('/') ? !inode.isDirectory() : !inode.isFile()) refuseMissingKey();
  if (inode.isFile()) co_return inode;
  co_await must(tree.may(*inode, kToRead));
  auto kind = co_await folderKind(tree.vfs(), *inode);
  if (kind == FolderKind::IMPLIED) refuseMissingKey();
  co_return inode;
}

Task<OpenFile> beginObject(S3Call& call, uint64_t bytes) {
  checkNewKey(call);
  if (call.namesFolder())
    refuse(400, "InvalidArgument", "a key that ends in / is a directory, and cannot hold data");
  return despitePruning<OpenFile>(
      call, [&call, bytes]() -> kj::Promise<OpenFile> { return admitObject(call, bytes); });
}

Task<Attr> commitObject(S3Call& call, OpenFile& written, Metadata metadata) {
  co_await call.confirmLogin();
  // This saves a command for most uploads.
  auto type = metadata.find("content-type");
  if (metadata.size() == 1 && type != metadata.end() &&
      type->second == call.services.types.of(call.target.names.back()))
    metadata.clear();
  auto naming = [&]() {
    kj::Promise<Arrived> arrived = commit(call, call.target.names, written, annotationOf(metadata));
    return arrived.then([](Arrived&& done) { return done.attr; });
  };
  co_return co_await withParents(call, naming);
}

Task<Attr> commitFolder(S3Call& call, Metadata metadata) {
  checkNewKey(call);
  auto naming = [&]() {
    kj::Promise<HeldInode> made = putFolder(call, call.target.names, metadata);
    return made.then([](HeldInode&& directory) { return *directory; });
  };
  co_return co_await withParents(call, naming);
}

Task<CopySource> openCopySource(S3Call& call) {
  auto url = call.field("x-amz-copy-source");
  for (std::string_view slash : {"/", "%2F"})
    url.remove_prefix(url.starts_with(slash) ? slash.size() : 0);
  auto address = parseAddress("/" + std::string(url));
  if (address.key.empty()) refuse(400, "InvalidArgument", "x-amz-copy-source must be BUCKET/KEY");
  if (!address.query.empty() && address.query != Query{{"versionId", "null"}})
    refuse(501, "NotImplemented", "objects have no versions here; history is in .snap");
  auto bucket = co_await call.findBucket(address.bucket);
  auto inode = co_await findObject(bucket.tree, address.key);
  CopySource source{*inode, {}, {}};
  if (inode.isFile()) {
    auto file = co_await must(bucket.tree.open(inode, O_RDONLY));
    source.reader.emplace(call.tree.vfs(), kj::mv(file));
  }
  checkSourceConditions(call, *inode);
  LossCheck losses(call.tree.vfs());
  co_await refuseLostData(losses, *inode);
  source.metadata = co_await metadataOf(call.tree.vfs(), *inode);
  source.metadata.erase(kCompletionEntry);
  if (inode.isFile())
    source.metadata.try_emplace("content-type",
                                call.services.types.of(namesOfKey(address.key).back()));
  co_return kj::mv(source);
}

Task<void> refuseLostData(LossCheck& losses, Attr source) {
  auto verdict = co_await must(losses.mayCopy(source, true));
  if (verdict.refusal == kDataLost)
    refuse(409, "InvalidObjectState", refusalOf(kDataLost).sentence);
  must(verdict.refusal);
}

Task<void> receiveBody(S3Call& call, OpenFile& file, uint64_t offset) {
  auto end = call.request.length ? offset + *call.request.length : kFileBytesMax;
  FileWriter writer(call, *call.request.body, file, offset, end);
  for (bool more = true; more;) more = co_await writer.step();
  writer.requireWhole();
  co_await writer.flush();
}

void addChecksum(Response& response, const std::optional<Checksum>& checksum) {
  if (checksum)
    response.add(std::string(kChecksumPrefix) + nameOf(checksum->algorithm), checksum->value);
}

}  // namespace dfs::gateway::s3
