#include "tools/gateway/routes/call.h"

#include "common/text/name_text.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/version_reader.h"
#include "fuse-client/vfs/past.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/state/browser_logins.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

void refuseReserved(const Call& call, const Names& names, const Spot& spot) {
  // The second case is reached through a symbolic link.
  if ((!names.empty() && call.isReserved(names.front())) ||
      (spot.directory->ino == kRootInode && spot.name == kStateName)) {
    refuse(403, "the gateway uses this name itself; choose another");
  }
}

}  // namespace

bool Call::isReserved(const std::string& nameAtTheTop) const {
  if (!accessKey.empty()) return false;
  return nameAtTheTop == kStateName || (secret.empty() && isProbe(nameAtTheTop));
}

bool Call::isInternal(const Attr& directory, const std::string& name) const {
  return isPartName(name) || (name == kStateName && told(directory).ino == kRootInode);
}

bool Call::lists(const Attr& directory, const std::string& name) const {
  return !isInternal(directory, name) && !(target.names.empty() && isReserved(name));
}

page::Context Call::pageContext() const {
  page::Context context{identity.user, pathOf(target.names), at, !identity.readOnly,
                        identity.history};
  context.userName = userName;
  context.login = isLoginSecret(secret) ? page::Login::COOKIE : page::Login::TOKEN;
  if (secret.empty()) context.login = page::Login::VISITOR;
  context.administers = identity.admin;
  context.tokenId = tokenIdBehind(secret);
  return context;
}

Task<NamesByUid> Call::namesForPage(std::set<uint32_t> uids) {
  if (!wantsHtml(request) || secret.empty()) co_return NamesByUid();
  auto names = co_await services.userNames.of(kj::mv(uids));
  if (identity.isNamed()) names[identity.caller.uid] = identity.user;
  co_return kj::mv(names);
}

Task<bool> Call::mayAddEntries(std::string directory) {
  auto found = co_await tree.find(kj::mv(directory));
  if (!found.ok()) co_return true;
  auto err = co_await tree.may(**found, kToWrite | kToSearch);
  co_return err != Errno::ACCESS;
}

Attr Call::told(Attr attr) const {
  attr.ino = tree.vfs().past().origin(attr.ino);
  return attr;
}

bool Call::isPast(const Spot& spot) const {
  return tree.isPast(spot.inode ? **spot.inode : *spot.directory);
}

Task<std::string> readSmallBody(Services& services, Request& request, size_t bytesMax) {
  Share share(services.buffers.inSmall, kj::min(request.length.value_or(bytesMax), bytesMax) + 1);
  auto buffer = kj::heapArray<kj::byte>(share.bytes);
  size_t size = 0;
  for (size_t bytes = 1; bytes > 0; size += bytes) {
    if (size == buffer.size())
      refuse(413, "this body may have " + std::to_string(bytesMax >> 10) + " KiB at most");
    bytes = co_await request.body->read(buffer.slice(size, buffer.size()));
  }
  co_return std::string(buffer.asChars().begin(), size);
}

Task<void> chargeRequest(Services& services, uint32_t uid) {
  constexpr LoadCounts kOne{.operations = 1};
  auto& host = services.state.tree().host();
  host.count(uid, kOne);
  return host.awaitLimit(uid, kOne);
}

Task<std::string> Call::readBody(size_t bytesMax) {
  auto body = co_await readSmallBody(services, request, bytesMax);
  co_await confirmLogin();
  co_return body;
}

Task<Form> Call::readForm(const char* knownFields) {
  auto body = co_await readBody(kFormBytesMax);
  co_return Form(std::string(queryOf(request.url)) + "&" + body, knownFields);
}

std::string Call::typedName(const std::string& text) const {
  return asks(page::kPageTokenField) ? page::parseEditable(text) : text;
}

Caller Call::administrator() const {
  if (!identity.admin) {
    refuse(secret.empty() ? 401 : 403,
           "this needs an administrator's token, from `dfs token create USER --admin`");
  }
  return rootOnBehalfOf(identity.caller.uid);
}

Task<HeldInode> Call::administeredDirectory() {
  Tree asRoot(tree.host(), administrator());
  if (!at.empty()) refuse(409, "this request needs a directory in its present state");
  asRoot.hideHistory();
  auto directory = co_await must(asRoot.find("/"));
  for (auto& name : inCluster(target.names)) {
    auto spot = co_await must(asRoot.spotIn(directory, name));
    if (!spot.inode || isPast(spot)) refuse(Errno::NO_ENT);
    if (!spot.inode->isDirectory())
      refuse(409, "this request needs a directory, and a path without symbolic links");
    directory = *spot.inode;
  }
  co_return directory;
}

Response Call::changed(std::string pageUrl) const {
  return wantsHtml(request) ? redirect(303, kj::mv(pageUrl)) : Response(204);
}

Task<void> Call::confirmLogin() {
  Identity now;
  if (accessKey.empty()) {
    now = co_await services.logins.identify(secret);
  } else {
    auto key = co_await services.logins.s3Key(accessKey);
    now = co_await services.logins.identityOf(kj::mv(key));
  }
  auto& groups = now.caller.groups;
  for (auto gid : identity.caller.groups) {
    if (std::find(groups.begin(), groups.end(), gid) == groups.end())
      refuse(403, "your account has left a group during this request; send it again");
  }
}

kj::Promise<HeldInode> Call::find() {
  return must(tree.findAt(pathOf(target.names), at));
}

Task<HeldInode> Call::readableDirectory() {
  auto inode = co_await find();
  if (!inode.isDirectory()) refuse(409, "this request needs a directory");
  co_await must(tree.may(*inode, kToRead | kToSearch));
  co_return inode;
}

Task<HeldInode> Call::presentDirectory() {
  auto inode = co_await readableDirectory();
  if (tree.isPast(*inode)) refuse(409, "this request needs a directory in its present state");
  co_return inode;
}

Task<Spot> Call::existing(LastLink last) {
  auto path = pathOf(target.names) + (target.endsInSlash ? "/" : "");
  auto spot = co_await must(tree.locate(path, last));
  refuseReserved(*this, target.names, spot);
  if (!spot.inode) refuse(Errno::NO_ENT);
  co_return spot;
}

Task<Spot> Call::place(Names names, LastLink last) {
  auto located = co_await tree.locate(pathOf(names), last);
  if (located.err() == Errno::NO_ENT || located.err() == Errno::NOT_DIR) {
    refuse(409, "the parent directory does not exist; create it first, with MKCOL");
  }
  auto spot = must(kj::mv(located));
  refuseReserved(*this, names, spot);
  bool storesSnap = !spot.inode && tree.vfs().past().isPlaceholder(spot.directory->ino);
  if (isPast(spot) && !storesSnap) refuse(Errno::RO_FS);
  if (isPartName(spot.name)) refuse(403, "such a name marks an unfinished file; choose another");
  co_return spot;
}

kj::Promise<Spot> Call::again(const Spot& spot) {
  if (spot.name.empty()) return kj::cp(spot);
  return must(tree.spotIn(spot.directory, spot.name));
}

Task<Turn> Call::turn(std::vector<std::string> subjects) {
  tree.deferLimit();
  return takeTurn(services.state, kj::mv(subjects), services.patienceMs);
}

std::optional<SnapPath> parseSnapPath(Names names) {
  auto snap = std::find(names.begin(), names.end(), kSnapName);
  if (names.end() - snap < 2) return {};
  auto name = snap[1];
  names.erase(snap, snap + 2);
  return SnapPath{kj::mv(name), kj::mv(names)};
}

bool isProbe(std::string_view name) {
  return name == "healthz" || name == "readyz" || name == "metrics";
}

bool wantsHtml(const Request& request) {
  for (auto item : itemsOf(request.fields["accept"])) {
    auto type = mainValueOf(item);
    if (type == kJsonType || type == "text/html") return type != kJsonType;
  }
  return false;
}

Validators validatorsOf(const Attr& attr) {
  return {'"' + versionTag(attr) + '"', attr.mtime.sec, attr.mtimeSet};
}

page::Entry entryOf(std::string name, const Attr& attr) {
  auto kind = page::Kind::OTHER;
  if (attr.kind == schema::Kind::FILE) kind = page::Kind::FILE;
  if (attr.kind == schema::Kind::DIRECTORY) kind = page::Kind::DIRECTORY;
  if (attr.kind == schema::Kind::SYMLINK) kind = page::Kind::SYMLINK;
  return {.name = kj::mv(name),
          .kind = kind,
          .bytes = attr.size,
          .modified = attr.mtime.sec,
          .uid = attr.uid};
}

void addWarning(Response& response, const std::string& text) {
  if (!text.empty()) response.add("DFS-Warning", page::escapeUrl(shown(text)));
}

Response redirect(unsigned status, std::string url) {
  Response response(status);
  response.add("Location", kj::mv(url));
  return response;
}

}  // namespace dfs::gateway
