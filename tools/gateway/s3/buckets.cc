// Buckets: the subdirectories of a key's directory.

#include "fuse-client/paths/new_file.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/folders.h"
#include "tools/gateway/s3/operations.h"

namespace dfs::gateway::s3 {
namespace {

constexpr uint64_t kBucketsPerPageMax = 10'000;
constexpr size_t kEmptyTreeDepthMax = 512;

[[noreturn]] void refuseFilledBucket() {
  refuse(409, "BucketNotEmpty",
         "the bucket has objects, or files that S3 does not list; remove them first");
}

Task<void> clearDirectories(S3Call& call, Spot spot, bool removes, size_t depth = 0) {
  // Directories and unfinished uploads are no objects, so a bucket with nothing else is empty.
  if (!spot.inode || !spot.inode->isDirectory() || depth > kEmptyTreeDepthMax) refuseFilledBucket();
  auto kind = co_await folderKind(call.tree.vfs(), **spot.inode);
  if (depth > 0 && kind == FolderKind::OBJECT) refuseFilledBucket();
  co_await must(call.tree.may(*spot.directory, kToWrite));
  DirectoryReader reader(call.tree, *spot.inode);
  for (;;) {
    auto entries = co_await must(reader.next());
    if (entries.empty()) break;
    for (auto& entry : entries) {
      Spot child{*spot.inode, entry.name, entry.inode};
      if (!entry.inode.isFile() || !isPartName(entry.name)) {
        co_await clearDirectories(call, child, removes, depth + 1);
      } else if (removes) {
        auto err = co_await call.tree.remove(child);
        if (err != Errno::NO_ENT) must(err);
      }
    }
  }
  if (!removes) {
    bool isKept = co_await hasSettings(call.tree.vfs(), **spot.inode);
    if (!isKept || depth == 0) co_return;
    refuse(409, "BucketNotEmpty",
           "a directory in the bucket has a quota or other settings; remove it on a mount");
  }
  auto err = co_await call.tree.remove(spot);
  if (err == Errno::NOT_EMPTY) refuseFilledBucket();
  if (err != Errno::NO_ENT) must(err);
}

}  // namespace

Task<Response> listBuckets(S3Call& call) {
  auto countMax = std::max<uint64_t>(1, call.count("max-buckets", kBucketsPerPageMax));
  auto prefix = call.parameter("prefix"), after = call.parameter("continuation-token");
  auto top = co_await must(call.top.find("/"));
  DirectoryReader reader(call.top, top);
  std::map<std::string, Time> first;
  bool hasMore = false;
  for (;;) {
    auto entries = co_await must(reader.next());
    if (entries.empty()) break;
    for (auto& [name, inode] : entries) {
      if (inode.isDirectory() && mayBeBucket(name) && name.starts_with(prefix) && name > after)
        first[name] = inode->btime;
    }
    for (; first.size() > countMax; hasMore = true) first.erase(std::prev(first.end()));
  }
  std::string xml;
  for (auto& [name, created] : first)
    xml += enclosed("Bucket", element("Name", name) + timeElement("CreationDate", created));
  xml = enclosed("Owner", call.ownerXml()) + enclosed("Buckets", xml);
  if (hasMore) xml += element("ContinuationToken", first.rbegin()->first);
  co_return documentResponse("ListAllMyBucketsResult", xml);
}

Task<Response> createBucket(S3Call& call) {
  auto document = co_await call.readDocument();
  checkBucketConfiguration(document);
  auto& name = call.address.bucket;
  if (!mayBeBucket(name)) checkNewBucket(name);
  Names names{name};
  auto spot = co_await call.place(names, LastLink::KEEP);
  if (!spot.inode) {
    checkNewBucket(name);
    co_await checkDavLocks(call, names, Change::NAME);
  }
  auto made = co_await call.tree.makeDirectory(spot);
  if (made.err() == Errno::EXIST && (!spot.inode || spot.inode->isDirectory()))
    refuse(409, "BucketAlreadyOwnedByYou", "this bucket exists already");
  if (made.err() == Errno::EXIST) refuse(409, "BucketAlreadyExists", "a file has this name");
  co_await must(call.tree.sync(must(kj::mv(made))));
  co_return redirect(200, urlOf(names, false));
}

Task<Response> deleteBucket(S3Call& call) {
  co_await call.findBucket(call.address.bucket);
  Names names{call.address.bucket};
  auto spot = co_await call.place(names, LastLink::KEEP);
  co_await checkDavLocks(call, names, Change::NAME);
  co_await clearDirectories(call, spot, false);
  co_await clearDirectories(call, spot, true);
  if (spot.inode) co_await abortUploadsIn(call, (*spot.inode)->ino);
  co_await call.services.state.sync();
  co_return Response(204);
}

Task<Response> headBucket(S3Call& call) {
  auto directory = co_await must(call.tree.find("/"));
  co_await must(call.tree.may(*directory, kToSearch));
  Response response(200);
  response.add("x-amz-bucket-region", "us-east-1");
  co_return response;
}

Task<Response> getBucketLocation(S3Call& /*call*/) {
  co_return documentResponse("LocationConstraint", "");  // us-east-1
}

Task<Response> getBucketVersioning(S3Call& /*call*/) {
  co_return documentResponse("VersioningConfiguration", "");  // never enabled
}

}  // namespace dfs::gateway::s3
