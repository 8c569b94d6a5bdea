#include "fuse-client/ops/namespace.h"

#include "fuse-client/ops/entry_changes.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Namespace::Namespace(Session& session, Mutations& mutations, MetadataClient& metadata,
                     FileTable& files, SqliteFence& sqlite, Flusher& flusher, LeaseRecalls& recalls,
                     Attributes& attributes, InodeRefs& refs)
    : session_(session),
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
                                     Caller caller, Precondition precondition) {
  if (sqlite_.refuses(caller.process, parent, name)) return Errno::IO;
  return removeEntry([parent, name = kj::mv(name), directory, precondition,
                      caller = kj::mv(caller)](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    if (!precondition.isEmpty()) toWire(precondition, command.initPrecondition());
    auto unlink = command.getDo().initUnlink();
    unlink.setParent(parent.value);
    unlink.setName(dataOf(name));
    unlink.setDirectory(directory);
  });
}

Task<Outcome<Attr>> Namespace::addEntry(Caller caller, Mutations::Fill fill) {
  auto asked = files_.ticket();
  auto applied = co_await mutations_.apply(
      [caller = kj::mv(caller), fill = kj::mv(fill)](schema::Command::Builder command) mutable {
        toWire(caller, command.initCredentials());
        fill(command);
      });
  if (applied.err != Errno::OK) co_return applied.err;
  noteLinks(files_, applied);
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
  noteLinks(files_, applied);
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

}  // namespace dfs
