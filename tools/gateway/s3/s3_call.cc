#include "tools/gateway/s3/s3_call.h"

#include "common/crypto/secrets.h"
#include "common/text/name_text.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/s3/documents.h"

namespace dfs::gateway::s3 {

std::string S3Call::parameter(const char* name) const {
  auto found = address.query.find(name);
  return found == address.query.end() ? "" : found->second;
}

uint64_t S3Call::count(const char* name, uint64_t limit) const {
  if (parameter(name).empty()) return limit;
  auto number = parseNumber(parameter(name));
  if (!number) refuse(400, "InvalidArgument", std::string(name) + " must be a number, 0 or more");
  return std::min(*number, limit);
}

std::string S3Call::ownerXml() const {
  return element("ID", identity.caller.uid) + element("DisplayName", shown(identity.user));
}

Task<Bucket> S3Call::findBucket(std::string name) {
  Outcome<HeldInode> named = Errno::NO_ENT;
  if (mayBeBucket(name)) named = co_await top.find(name, LastLink::KEEP);
  if (named.err() == Errno::NO_ENT || (named.ok() && !named->isDirectory()))
    refuse(404, "NoSuchBucket", "the key's directory has no subdirectory of this name");
  auto directory = must(kj::mv(named));
  auto below = co_await must(top.below(name));
  auto entered = co_await must(below.find("/"));
  if (entered->ino != directory->ino) refuse(503, "the bucket was just replaced; try again");
  if (!identity.history) below.hideHistory();
  co_return Bucket{kj::mv(below), kj::mv(directory)};
}

Task<void> S3Call::enterBucket() {
  auto found = co_await findBucket(address.bucket);
  tree = found.tree;
  bucket = found.directory->ino;
  identity.subtree.push_back(address.bucket);
}

Task<std::string> S3Call::readDocument() {
  if (request.length > kDocumentBytesMax)
    refuse(400, "MaxMessageLengthExceeded", "an XML body may have 2 MiB at most");
  checkLoad();
  return readBody(kDocumentBytesMax);
}

Validators objectValidators(const Attr& attr) {
  constexpr size_t kEtagBytes = 16;
  // A folder is the same object whatever lies in it.
  bool isFolder = attr.kind == schema::Kind::DIRECTORY;
  auto version = isFolder ? std::to_string(attr.ino.value) : versionTag(attr);
  return {'"' + page::escapeHex(sha256(version).substr(0, kEtagBytes)) + "-1\"",
          isFolder ? attr.btime.sec : attr.mtime.sec, attr.mtimeSet};
}

std::string quotedEtags(std::string_view list) {
  std::string quoted;
  for (auto tag : itemsOf(list)) {
    const char* quote = tag == "*" || tag.ends_with('"') ? "" : "\"";
    quoted.append(quoted.empty() ? "" : ",").append(quote).append(tag).append(quote);
  }
  return quoted;
}

void refuseMissingKey() {
  refuse(404, "NoSuchKey", "there is no such file");
}

}  // namespace dfs::gateway::s3
