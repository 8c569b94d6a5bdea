#include "fuse-client/ops/lookups.h"

#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Lookups::Lookups(KernelCache& kernel, MetadataCache& cache, DirectoryLeases& directoryLeases,
                 ListAhead& listAhead, MetadataClient& metadata, Accesses& accesses,
                 FileTable& files, Attributes& attributes, InodeRefs& refs, kj::TaskSet& tasks)
    : kernel_(kernel),
      cache_(cache),
      directoryLeases_(directoryLeases),
      listAhead_(listAhead),
      metadata_(metadata),
      accesses_(accesses),
      files_(files),
      attributes_(attributes),
      refs_(refs),
      tasks_(tasks) {}

kj::Promise<Outcome<Attr>> Lookups::lookup(InodeId parent, std::string name, bool saved) {
  if (name.size() > kNameBytesMax) return Outcome<Attr>(Errno::NAME_TOO_LONG);
  if (name == ".") return lookupSelf(parent);
  if (name == "..") return lookupParent(parent);
  return lookupEntry(parent, kj::mv(name), saved);
}

kj::Maybe<Lookups::Found> Lookups::cached(InodeId parent, const std::string& name) {
  KJ_IF_MAYBE(ino, cache_.lookup(parent, name)) {
    if (!*ino) return Found{Errno::NO_ENT, {}, {}, false};
    KJ_IF_MAYBE(attr, cache_.attributes(*ino)) {
      return Found{Errno::OK, metadata_.attrOf(*attr), fromWire(attr->getDataVersion()), false};
    }
  }
  return nullptr;
}

Task<Lookups::Found> Lookups::fetch(InodeId parent, std::string name, bool saved) {
  auto listBelow = prefetch_.missed(parent);
  DirectoryLeases::Question question(directoryLeases_, parent);
  auto answer = co_await metadata_.ask<schema::Session::LookupResults>(
      [parent, name, saved, listBelow, &question](schema::Session::Client& session) {
        auto request = session.lookupRequest();
        request.setParent(parent.value);
        request.setName(dataOf(name));
        request.setSaved(saved);
        request.setListBelow(listBelow);
        request.setOwn(question.wants());
        return request;
      });
  cache_.insert(parent, name, answer);
  prefetch_.answered(parent, listBelow, answer);
  question.answered(answer);
  if (answer.getErr() == Errno::NO_ENT) co_await prefetch_.notFound(parent);
  Found found{answer.getErr(), {}, {}, answer.getIsHeld()};
  if (found.err == Errno::OK) {
    found.attr = metadata_.attrOf(answer.getAttr());
    found.version = fromWire(answer.getAttr().getDataVersion());
  }
  co_return kj::mv(found);
}

Task<Outcome<Attr>> Lookups::lookupEntry(InodeId parent, std::string name, bool saved) {
  if (listAhead_.isFetching(parent) && cache_.lookup(parent, name) == nullptr)
    co_await listAhead_.fetched(parent);
  if (subdirectories_.isFetching(parent) && cache_.lookup(parent, name) == nullptr)
    co_await subdirectories_.fetched(parent);
  for (bool again = false;; again = true) {
    auto asked = files_.ticket();
    Found found;
    auto known = again ? nullptr : cached(parent, name);
    KJ_IF_MAYBE(k, known) {
      found = kj::mv(*k);
    } else {
      subdirectories_.missed(parent);
      found = co_await fetch(parent, name, saved);
    }
    if (found.attr.kind != schema::Kind::DIRECTORY && !directoryLeases_.isExclusive(parent))
      subdirectories_.searched(parent);
    if (found.err != Errno::OK) co_return found.err;
    auto& attr = found.attr;
    bool isNew = !kernel_.inodes().inUse(attr.ino);
    InodeRefs::Counted counted(refs_, attr);
    Outcome<Attr> told = Errno::STALE;
    if (!found.isHeld) {
      told = co_await attributes_.deliver(attr, found.version, asked, AttrPurpose::LOOKUP);
    } else if (isNew) {
      told = attr;
      files_.attributesSent(attr);
    }
    if (told.err() == Errno::STALE) {
      told = co_await attributes_.get(attr.ino, AttrPurpose::LOOKUP);
      if (told.err() == Errno::STALE) continue;  // the name may be another file's by now
    }
    if (told.ok()) {
      counted.keep();
      accesses_.seen(*told);
      kernel_.inodes().named(attr.ino, parent, name);
    }
    co_return kj::mv(told);
  }
}

Task<Outcome<bool>> Lookups::isNameOf(EntryName name, InodeId ino) {
  KJ_IF_MAYBE(known, cache_.lookup(name.directory, name.name)) co_return *known == ino;
  auto found = co_await fetch(name.directory, kj::mv(name.name), true);
  if (found.err == Errno::NO_ENT || found.err == Errno::STALE) co_return false;
  if (found.err != Errno::OK) co_return found.err;
  co_return found.attr.ino == ino;
}

Task<Outcome<Attr>> Lookups::lookupSelf(InodeId ino) {
  auto below = refs_.root() == kRootInode ? InodeId() : refs_.root();
  auto answer = co_await metadata_.ask<schema::Session::GetattrResults>(
      [ino, below](schema::Session::Client& session) {
        auto request = session.getattrRequest();
        request.setIno(ino.value);
        request.setBelow(below.value);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto attr = metadata_.attrOf(answer.getAttr());
  bool inside = !below || ino == below || answer.getIsBelow();
  if (attr.nlink == 0 || !inside) co_return Errno::STALE;
  InodeRefs::Counted counted(refs_, attr);
  auto told = co_await attributes_.get(ino, AttrPurpose::LOOKUP);
  if (told.ok()) counted.keep();
  co_return kj::mv(told);
}

Task<Outcome<Attr>> Lookups::lookupParent(InodeId directory) {
  auto answer = co_await metadata_.ask<schema::Session::LookupResults>(
      [directory](schema::Session::Client& session) {
        auto request = session.lookupRequest();
        request.setParent(directory.value);
        request.setName(dataOf(".."));
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  InodeId parent(answer.getAttr().getIno());
  auto found = co_await lookupSelf(parent);
  co_return kj::mv(found);
}

Task<Outcome<std::string>> Lookups::readlink(InodeId ino) {
  accesses_.accessed(ino);
  KJ_IF_MAYBE(known, cache_.target(ino)) {
    co_return std::string(*known);
  }
  auto answer = co_await metadata_.ask<schema::Session::ReadlinkResults>(
      [ino](schema::Session::Client& session) {
        auto request = session.readlinkRequest();
        request.setIno(ino.value);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto bytes = answer.getTarget();
  std::string target(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
  cache_.insert(ino, target);
  co_return kj::mv(target);
}

}  // namespace dfs
