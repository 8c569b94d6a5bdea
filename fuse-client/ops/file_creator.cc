#include "fuse-client/ops/file_creator.h"

#include "common/posix/touched.h"
#include "fuse-client/vfs/permits.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr size_t kLostCreatesMax = 1024;
constexpr uint32_t kCreateTries = 10;

bool mayOpen(const Attr& attr, const Acl& acl, int flags, const Caller& caller) {
  // What the kernel checks after a LOOKUP and not after a CREATE (G8).
  uint32_t want = 0;
  int access = flags & O_ACCMODE;
  if (access != O_WRONLY) want |= 4;
  if (access != O_RDONLY) want |= 2;
  return permits(attr, acl, caller, want);
}

}  // namespace

FileCreator::FileCreator(KernelCache& kernel, Mutations& mutations, MetadataClient& metadata,
                         FileTable& files, SqliteFence& sqlite, FileLeases& leases,
                         AttributeSetter& setter, Xattrs& xattrs, InodeRefs& refs,
                         OpenFiles& openFiles, Lookups& lookups)
    : kernel_(kernel),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      sqlite_(sqlite),
      leases_(leases),
      setter_(setter),
      xattrs_(xattrs),
      refs_(refs),
      openFiles_(openFiles),
      lookups_(lookups) {}

kj::Promise<Outcome<Vfs::Created>> FileCreator::create(InodeId parent, std::string name,
                                                       uint32_t mode, int flags, Caller caller) {
  if (name.size() > kNameBytesMax) return Outcome<Created>(Errno::NAME_TOO_LONG);
  if (sqlite_.refuses(caller.process, parent, name)) return Outcome<Created>(Errno::IO);
  return createOrOpen(parent, kj::mv(name), mode & 07777, flags, kj::mv(caller));
}

Task<Outcome<Vfs::Created>> FileCreator::createOrOpen(InodeId parent, std::string name,
                                                      uint32_t mode, int flags, Caller caller) {
  for (uint32_t tries = 0; tries < kCreateTries; ++tries) {
    auto applied =
        co_await mutations_.apply([parent, name, mode, caller](schema::Command::Builder command) {
          toWire(caller, command.initCredentials());
          auto create = command.getDo().initCreate();
          create.setParent(parent.value);
          create.setName(dataOf(name));
          create.setKind(schema::Kind::FILE);
          create.setMode(mode);
          create.setUnnamed(name.empty());
          create.setUmask(caller.umask);
        });
    if (applied.err == Errno::OK) {
      auto response = kj::mv(KJ_ASSERT_NONNULL(applied.response));
      auto attr = metadata_.attrOf(response.getAttr());
      if (!attr.ino) co_return Errno::STALE;
      InodeRefs::Counted counted(refs_, attr);
      kernel_.inodes().named(attr.ino, parent, name);
      auto file = files_.get(attr.ino);
      leases_.takeCreated(*file, response, applied.era);
      lostCreates_.erase(caller.tid);
      if (sqlite_.refuses(caller.process, parent, name)) co_return Errno::IO;  // lost meanwhile
      counted.keep();
      file->kernel().created(attr);
      if ((flags & O_ACCMODE) != O_RDONLY) file->noteChanged();
      co_return Created{attr, openFiles_.newHandle(kj::mv(file), flags, caller)};
    }
    if (applied.err != Errno::EXIST) co_return applied.err;
    if ((flags & O_EXCL) != 0) co_return Errno::EXIST;
    // G8: the kernel has to look the name up and check; but it tries only twice.
    auto lost = lostCreates_.find(caller.tid);
    bool again = caller.tid != 0 && lost != lostCreates_.end() &&
                 lost->second == std::make_pair(parent, name);
    if (!again) {
      if (lostCreates_.size() >= kLostCreatesMax) lostCreates_.clear();
      if (caller.tid != 0) lostCreates_[caller.tid] = {parent, name};
      co_return Errno::STALE;
    }
    auto opened = co_await openExisting(parent, name, flags, caller);
    if (opened.err() == Errno::NO_ENT) continue;  // gone again: it can be created now
    lostCreates_.erase(caller.tid);
    co_return kj::mv(opened);
  }
  co_return Errno::STALE;
}

Task<Outcome<Vfs::Created>> FileCreator::openExisting(InodeId parent, std::string name, int flags,
                                                      Caller caller) {
  auto found = co_await lookups_.lookup(parent, name);
  if (!found.ok()) co_return found.err();
  InodeRefs::Counted counted(refs_, *found);
  refs_.forget(found->ino, 1);  // the lookup's own count: `counted` has taken its place
  if (found->kind == schema::Kind::DIRECTORY) co_return Errno::IS_DIR;
  if (found->kind != schema::Kind::FILE) co_return Errno::STALE;  // a link: a walk's work
  bool truncates = (flags & O_TRUNC) != 0;
  int wanted = truncates && (flags & O_ACCMODE) == O_RDONLY ? (flags | O_RDWR) : flags;
  auto acl = co_await xattrs_.accessAclOf(*found);
  if (!acl.ok()) co_return acl.err();
  if (!mayOpen(*found, *acl, wanted, caller)) co_return Errno::ACCESS;
  if (truncates) {
    SetAttr set;
    set.size = true;
    auto cut = co_await setter_.setattr(found->ino, set, nullptr, caller);
    if (!cut.ok()) co_return cut.err();
    found = kj::mv(cut);
  }
  counted.keep();
  auto file = files_.get(found->ino);
  file->kernel().created(*found);
  co_return Created{*found, openFiles_.newHandle(kj::mv(file), flags, caller)};
}

void FileCreator::save(schema::ClientState::Builder to) const {
  fillList(to.initLostCreates(lostCreates_.size()), lostCreates_, [](auto saved, auto& entry) {
    saved.setThread(entry.first);
    saved.setDirectory(entry.second.first.value);
    saved.setName(dataOf(entry.second.second));
  });
}

void FileCreator::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getLostCreates())
    lostCreates_[saved.getThread()] = {InodeId(saved.getDirectory()), textOf(saved.getName())};
}

}  // namespace dfs
