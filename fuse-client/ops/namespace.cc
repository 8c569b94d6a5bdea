#include "fuse-client/ops/namespace.h"

#include "common/posix/file_time.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

constexpr uint32_t kNoReplace = 1;
constexpr uint32_t kExchange = 2;
constexpr uint32_t kWhiteout = 4;

void advancePast(ClusterClock& clock, const Applied& applied) {
  // The clock lags, and a write that follows the end of a name must get a later time (P6).
  KJ_IF_MAYBE(answer, applied.response) {
    auto changed = fromWire(answer->getParent().getCtime());
    clock.seenChange(laterThan(changed, changed));
  }
}

}  // namespace

Namespace::Namespace(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                     Mutations& mutations, MetadataClient& metadata, FileTable& files,
                     SqliteFence& sqlite, Flusher& flusher, LeaseRecalls& recalls,
                     Attributes& attributes, InodeRefs& refs)
    : session_(session),
      kernel_(kernel),
      cache_(cache),
      oplog_(oplog),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      sqlite_(sqlite),
      flusher_(flusher),
      recalls_(recalls),
      attributes_(attributes),
      refs_(refs) {}

kj::Promise<Outcome<Attr>> Namespace::mknod(InodeId parent, std::string name, schema::Kind kind,
                                            uint32_t mode, uint64_t rdev, Caller caller) {
  if (name.size() > kNameBytesMax) return Outcome<Attr>(Errno::NAME_TOO_LONG);
  auto umask = caller.umask;
  return addEntry(kj::mv(caller), [parent, name = kj::mv(name), kind, mode, umask,
                                   rdev](schema::Command::Builder command) {
    auto create = command.getDo().initCreate();
    create.setParent(parent.value);
    create.setName(dataOf(name));
    create.setKind(kind);
    create.setMode(mode & 07777);
    create.setUmask(umask);
    create.setRdev(rdev);
  });
}

kj::Promise<Outcome<Attr>> Namespace::mkdir(InodeId parent, std::string name, uint32_t mode,
                                            Caller caller) {
  return mknod(parent, kj::mv(name), schema::Kind::DIRECTORY, mode, 0, kj::mv(caller));
}

kj::Promise<Outcome<Attr>> Namespace::symlink(InodeId parent, std::string name, std::string target,
                                              Caller caller) {
  if (name.size() > kNameBytesMax || target.size() > kTargetBytesMax) {
    return Outcome<Attr>(Errno::NAME_TOO_LONG);
  }
  if (target.empty()) return Outcome<Attr>(Errno::NO_ENT);
  return addEntry(kj::mv(caller), [parent, name = kj::mv(name),
                                   target = kj::mv(target)](schema::Command::Builder command) {
    auto create = command.getDo().initCreate();
    create.setParent(parent.value);
    create.setName(dataOf(name));
    create.setKind(schema::Kind::SYMLINK);
    create.setMode(0777);
    create.setTarget(dataOf(target));
  });
}

kj::Promise<Outcome<Attr>> Namespace::link(InodeId ino, InodeId parent, std::string name,
                                           Caller caller) {
  if (name.size() > kNameBytesMax) return Outcome<Attr>(Errno::NAME_TOO_LONG);
  return flushAndLink(ino, parent, kj::mv(name), kj::mv(caller));
}

kj::Promise<Errno> Namespace::remove(InodeId parent, std::string name, bool directory,
                                     Caller caller) {
  if (sqlite_.refuses(caller.process, parent, name)) return Errno::IO;
  return removeEntry([parent, name = kj::mv(name), directory,
                      caller = kj::mv(caller)](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    auto unlink = command.getDo().initUnlink();
    unlink.setParent(parent.value);
    unlink.setName(dataOf(name));
    unlink.setDirectory(directory);
  });
}

kj::Promise<Errno> Namespace::rename(InodeId fromParent, std::string fromName, InodeId toParent,
                                     std::string toName, uint32_t flags, Caller caller) {
  if (toName.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  bool known = (flags & ~(kNoReplace | kExchange | kWhiteout)) == 0;
  if (!known || ((flags & kExchange) != 0 && flags != kExchange)) return Errno::INVAL;
  return flushAndRename(fromParent, kj::mv(fromName), toParent, kj::mv(toName), flags,
                        kj::mv(caller));
}

Task<Outcome<Attr>> Namespace::addEntry(Caller caller, Mutations::Fill fill) {
  auto asked = files_.ticket();
  auto applied = co_await mutations_.apply(
      [caller = kj::mv(caller), fill = kj::mv(fill)](schema::Command::Builder command) mutable {
        toWire(caller, command.initCredentials());
        fill(command);
      });
  if (applied.err != Errno::OK) co_return applied.err;
  noteLinks(applied);
  auto response = kj::mv(KJ_ASSERT_NONNULL(applied.response));
  auto attr = metadata_.attrOf(response.getAttr());
  auto grant = response.getGrant();
  bool granted = grant.getLease() == schema::Lease::EXCLUSIVE && applied.era == session_.era() &&
                 attr.kind == schema::Kind::FILE;
  if (granted) recalls_.decline(attr.ino, grant.getSequence());  // nothing is opened here
  if (!attr.ino) co_return Errno::STALE;  // made, and removed by somebody else since
  InodeRefs::Counted counted(refs_, attr);
  auto told = co_await attributes_.deliver(attr, fromWire(response.getAttr().getDataVersion()),
                                           asked, AttrPurpose::ENTRY);
  if (told.err() == Errno::STALE) told = co_await attributes_.get(attr.ino, AttrPurpose::ENTRY);
  if (told.ok()) counted.keep();
  co_return kj::mv(told);
}

Task<Errno> Namespace::removeEntry(Mutations::Fill fill) {
  auto applied = co_await mutations_.apply(kj::mv(fill));
  advancePast(session_.clock(), applied);
  noteLinks(applied);
  co_return applied.err;
}

Task<Outcome<Attr>> Namespace::flushAndLink(InodeId ino, InodeId parent, std::string name,
                                            Caller caller) {
  auto found = files_.find(ino);
  if (found != nullptr) {
    auto err = co_await flusher_.publishForName(kj::addRef(*found));
    if (err != Errno::OK) co_return err;
  }
  auto made =
      co_await addEntry(kj::mv(caller), [ino, parent, name](schema::Command::Builder command) {
        auto link = command.getDo().initLink();
        link.setIno(ino.value);
        link.setParent(parent.value);
        link.setName(dataOf(name));
      });
  co_return kj::mv(made);
}

Task<Errno> Namespace::flushAndRename(InodeId fromParent, std::string fromName, InodeId toParent,
                                      std::string toName, uint32_t flags, Caller caller) {
  bool exchanges = (flags & kExchange) != 0;
  bool toAbsent = cache_.lookup(toParent, toName).orDefault(kRootInode) == InodeId();
  if (toAbsent && !exchanges) {
    // It replaces nothing, so nothing has to be saved first; unless somebody has given something that name meanwhile.
    auto err =
        co_await sendRename(fromParent, fromName, toParent, toName, flags | kNoReplace, caller);
    if (err != Errno::EXIST || (flags & kNoReplace) != 0) co_return err;
  }
  auto err = co_await publishNamed(fromParent, fromName);
  if (err == Errno::OK && exchanges) err = co_await publishNamed(toParent, toName);
  if (err != Errno::OK) co_return err;
  err = co_await sendRename(fromParent, fromName, toParent, toName, flags, caller);
  co_return err;
}

Task<Errno> Namespace::sendRename(InodeId fromParent, std::string fromName, InodeId toParent,
                                  std::string toName, uint32_t flags, Caller caller) {
  auto moved = cache_.lookup(fromParent, fromName);
  auto losses = oplog_.losses();
  auto applied = co_await mutations_.apply(
      [fromParent, fromName, toParent, toName, flags, caller](schema::Command::Builder command) {
        toWire(caller, command.initCredentials());
        auto rename = command.getDo().initRename();
        rename.setFromParent(fromParent.value);
        rename.setFromName(dataOf(fromName));
        rename.setToParent(toParent.value);
        rename.setToName(dataOf(toName));
        rename.setNoReplace((flags & kNoReplace) != 0);
        rename.setExchange((flags & kExchange) != 0);
        rename.setWhiteout((flags & kWhiteout) != 0);
      });
  advancePast(session_.clock(), applied);
  noteLinks(applied);
  if (applied.err == Errno::OK)
    kernel_.inodes().named(moved.orDefault(InodeId()), toParent, toName);
  auto tell = [this](InodeId from, InodeId to, const std::string& name) {
    auto ino = cache_.lookup(to, name);
    KJ_IF_MAYBE(known, ino) kernel_.inodes().named(*known, to, name);
    kernel_.names().moved(from, {to, name}, ino);
  };
  tell(fromParent, toParent, toName);
  if ((flags & kExchange) != 0) tell(toParent, fromParent, fromName);
  if (applied.err == Errno::OK) kernel_.inodes().removeAlias({fromParent, fromName});
  KJ_IF_MAYBE(ino, moved) co_await kernel_.invalidateFile(*ino);
  KJ_IF_MAYBE(answer, applied.response) {
    // Programs save a file by its fsync and this rename, and few sync the directory too.
    auto file = files_.findActive(InodeId(answer->getAttr().getIno()));
    bool isKnown = file != nullptr && file->held();  // else it may have been synced long ago
    bool mayEndSave =
        (file != nullptr && file->wasSynced()) || (!isKnown && (flags & kNoReplace) == 0);
    if (applied.predicted && mayEndSave) {
      co_await oplog_.caughtUp();
      if (oplog_.losses() != losses) co_return Errno::IO;
    }
  }
  co_return applied.err;
}

Task<Errno> Namespace::publishNamed(InodeId parent, std::string name) {
  // O3: what takes the place of something else is synced and published first. Only if anything of this mount is not.
  if (!files_.anyUnsaved()) co_return Errno::OK;
  auto named = cache_.lookup(parent, name);
  if (named == nullptr) {
    auto answer = co_await metadata_.ask<schema::Session::LookupResults>(
        [parent, name](schema::Session::Client& session) {
          auto request = session.lookupRequest();
          request.setParent(parent.value);
          request.setName(dataOf(name));
          return request;
        });
    // An error of the lookup is the rename's to find.
    if (answer.getErr() != Errno::OK) co_return Errno::OK;
    named = InodeId(answer.getAttr().getIno());
  }
  auto found = files_.find(KJ_ASSERT_NONNULL(named));
  if (found == nullptr) co_return Errno::OK;
  auto err = co_await flusher_.publishForName(kj::addRef(*found));
  co_return err;
}

void Namespace::noteLinks(const Applied& applied) {
  KJ_IF_MAYBE(response, applied.response) {
    KJ_IF_MAYBE(file, files_.find(InodeId(response->getAttr().getIno())))
      file->setLinks(response->getAttr().getNlink());
  }
}

}  // namespace dfs
