#include "fuse-client/attr/xattrs.h"

#include "common/async/detached.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

std::vector<std::string> visibleXattrs(std::vector<std::string> names, bool trusted) {
  std::erase_if(names, [trusted](const std::string& name) {
    auto space = xattrSpace(name);
    return !space.ok() || (!trusted && *space == XattrSpace::TRUSTED);
  });
  return names;
}

}  // namespace

Xattrs::Xattrs(Session& session, KernelCache& kernel, MetadataCache& cache, Mutations& mutations,
               MetadataClient& metadata, FileTable& files, FileLeases& leases, kj::TaskSet& tasks)
    : session_(session),
      kernel_(kernel),
      cache_(cache),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      leases_(leases),
      tasks_(tasks) {}

kj::Promise<Errno> Xattrs::set(InodeId ino, std::string name, kj::Array<kj::byte> value,
                               Vfs::Replace replace, Caller caller) {
  auto space = xattrSpace(name);
  if (!space.ok()) return space.err();
  if (value.size() > kXattrValueBytesMax) return Errno::INVAL;
  auto fill = [ino, name = kj::mv(name), value = kj::mv(value), replace,
               caller = kj::mv(caller)](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    auto to = command.getDo().initSetxattr();
    to.setIno(ino.value);
    to.setName(dataOf(name));
    to.setValue(value.asPtr());
    to.setCreate(replace == Vfs::Replace::CREATE);
    to.setReplace(replace == Vfs::Replace::REPLACE);
  };
  return detached<Errno>(tasks_, change(ino, kj::mv(fill)));
}

kj::Promise<Errno> Xattrs::remove(InodeId ino, std::string name, Caller caller) {
  auto space = xattrSpace(name);
  if (!space.ok()) return space.err();
  auto fill = [ino, name = kj::mv(name),
               caller = kj::mv(caller)](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    auto to = command.getDo().initSetxattr();
    to.setIno(ino.value);
    to.setName(dataOf(name));
    to.setRemove(true);
  };
  return detached<Errno>(tasks_, change(ino, kj::mv(fill)));
}

Task<Errno> Xattrs::change(InodeId ino, Mutations::Fill fill) {
  auto file = kernel_.inodes().kind(ino) == schema::Kind::FILE
                  ? kj::Maybe<kj::Own<File>>(files_.get(ino))
                  : kj::Maybe<kj::Own<File>>();
  uint64_t mark = 0;
  KJ_IF_MAYBE(f, file) mark = (*f)->xattrs().beginChange();
  auto applied = co_await mutations_.apply(kj::mv(fill));
  // Of this change it only notes that it has to ask: an earlier answer that a program takes now would count again.
  co_await kernel_.invalidateFile(ino);
  KJ_IF_MAYBE(f, file) {
    auto& state = **f;
    state.xattrs().endChange();
    if (applied.err != Errno::OK) co_return applied.err;
    bool some = true;
    KJ_IF_MAYBE(response, applied.response) {
      auto attr = response->getAttr();
      bool told = attr.getIno() == ino.value && state.held();
      if (told) state.setMode(attr.getMode());
      some = !told || attr.getXattrs();
    }
    state.xattrs().changed(some, mark);
  }
  co_return applied.err;
}

kj::Promise<Outcome<kj::Array<kj::byte>>> Xattrs::get(InodeId ino, std::string name) {
  using Result = Outcome<kj::Array<kj::byte>>;
  auto space = xattrSpace(name);
  if (!space.ok()) return Result(space.err());
  bool isAcl = name == kAccessAclName || name == kDefaultAclName;
  if (isAcl && files_.hasKernel()) return getAclForKernel(ino, kj::mv(name));
  return cachedOrFetched(ino, kj::mv(name));
}

bool Xattrs::isWatched(InodeId ino) {
  if (cache_.attributesSince(ino) != 0 || cache_.xattrs(ino) != nullptr) return true;
  auto* file = files_.find(ino);
  return file != nullptr && file->held() && !file->lease().recalled() && session_.leaseValid();
}

bool Xattrs::isKnownToLackAcls(InodeId ino) {
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) {
    if (attr->getXattrs() || !isWatched(ino)) return false;
    kernel_.mayHaveAcl(ino, true);
    return true;
  }
  return false;
}

Task<Outcome<kj::Array<kj::byte>>> Xattrs::getAclForKernel(InodeId ino, std::string name) {
  // The kernel keeps the answer until it is invalidated (V8), and the name server reports changes only of attributes that are cached.
  bool hasNone = false;
  if (!isWatched(ino) && !cache_.isBusy(ino)) {
    auto found = co_await metadata_.getattr(ino, true);
    hasNone = found.ok() && !found->first.xattrs;
  }
  bool watched = isWatched(ino);
  kernel_.mayHaveAcl(ino, watched);
  if (hasNone && !watched) co_return Errno::NO_DATA;
  co_return co_await cachedOrFetched(ino, kj::mv(name));
}

kj::Promise<Outcome<kj::Array<kj::byte>>> Xattrs::cachedOrFetched(InodeId ino, std::string name) {
  using Result = Outcome<kj::Array<kj::byte>>;
  KJ_IF_MAYBE(file, files_.find(ino)) {
    bool lacks = name == kCapabilityName ? file->lacksCapability() : file->lacksXattrs();
    if (lacks && session_.leaseValid()) return Result(Errno::NO_DATA);
  }
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) {
    if (!attr->getXattrs()) return Result(Errno::NO_DATA);
  }
  const auto* cached = cache_.xattrs(ino);
  if (const auto* value = cached == nullptr ? nullptr : cached->value(name)) {
    if (!*value) return Result(Errno::NO_DATA);
    return Result(kj::heapArray<kj::byte>(asBytes(**value)));
  }
  // The kernel asks this before a write. A writer that has lost the lease will need it again (G11).
  auto* file = files_.find(ino);
  if (name == kCapabilityName && file != nullptr && file->isOpenForWrite() && !file->held() &&
      file->lease().wasRecalled())
    return getCapabilityForWrite(kj::addRef(*file));
  return fetch(ino, kj::mv(name));
}

Task<Outcome<kj::Array<kj::byte>>> Xattrs::getCapabilityForWrite(kj::Own<File> file) {
  {
    auto leased = co_await leases_.acquire(*file);
    if (leased.ok() && file->lacksCapability() && session_.leaseValid()) co_return Errno::NO_DATA;
  }
  co_return co_await fetch(file->ino(), std::string(kCapabilityName));
}

Task<Outcome<kj::Array<kj::byte>>> Xattrs::fetch(InodeId ino, std::string name) {
  auto since = cache_.attributesSince(ino);
  auto answer = co_await metadata_.ask<schema::Session::GetxattrResults>(
      [ino, name](schema::Session::Client& session) {
        auto request = session.getxattrRequest();
        request.setIno(ino.value);
        request.setName(dataOf(name));
        return request;
      });
  if (answer.getErr() == Errno::NO_DATA)
    cache_.insertXattrs(ino, since, [&](CachedXattrs& to) { to.putValue(name, std::nullopt); });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto value = answer.getValue();
  cache_.insertXattrs(ino, since, [&](CachedXattrs& to) { to.putValue(name, textOf(value)); });
  co_return kj::heapArray<kj::byte>(value.begin(), value.size());
}

kj::Promise<Outcome<std::vector<std::string>>> Xattrs::list(InodeId ino, const Caller& caller) {
  using Result = Outcome<std::vector<std::string>>;
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->lacksXattrs() && session_.leaseValid()) return Result(std::vector<std::string>());
  }
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) {
    if (!attr->getXattrs()) return Result(std::vector<std::string>());
  }
  bool trusted = caller.seesTrustedXattrs();
  const auto* cached = cache_.xattrs(ino);
  if (cached != nullptr && cached->names()) return Result(visibleXattrs(*cached->names(), trusted));
  return fetchList(ino, trusted);
}

Task<Outcome<std::vector<std::string>>> Xattrs::fetchList(InodeId ino, bool trusted) {
  auto since = cache_.attributesSince(ino);
  auto answer = co_await metadata_.ask<schema::Session::ListxattrResults>(
      [ino](schema::Session::Client& session) {
        auto request = session.listxattrRequest();
        request.setIno(ino.value);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  std::vector<std::string> names;
  for (auto bytes : answer.getNames()) names.push_back(textOf(bytes));
  cache_.insertXattrs(ino, since, [&](CachedXattrs& to) { to.putNames(names); });
  co_return visibleXattrs(kj::mv(names), trusted);
}

Task<Outcome<Acl>> Xattrs::accessAclOf(Attr attr) {
  if (!attr.xattrs) co_return Acl();
  auto value = co_await fetch(attr.ino, std::string(kAccessAclName));
  if (value.err() == Errno::NO_DATA) co_return Acl();
  if (!value.ok()) co_return value.err();
  co_return Acl::parse(*value);
}

}  // namespace dfs
