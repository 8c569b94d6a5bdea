#include "fuse-client/write/privileges.h"

#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Privileges::Privileges(KernelCache& kernel, Mutations& mutations, Xattrs& xattrs)
    : kernel_(kernel), mutations_(mutations), xattrs_(xattrs) {}

Task<Errno> Privileges::drop(kj::Own<File> file, const kj::Maybe<Caller>& unprivileged,
                             const LeaseUse& use) {
  if (!file->lacksCapability()) {
    auto err = co_await dropCapability(kj::addRef(*file), use);
    if (err != Errno::OK) co_return err;
  }
  KJ_IF_MAYBE(caller, unprivileged) {
    if ((file->ownership().mode & kSetIdBits) != 0) {
      auto err = co_await dropSetId(kj::mv(file), *caller, use);
      co_return err;
    }
  }
  co_return Errno::OK;
}

Task<Errno> Privileges::dropCapability(kj::Own<File> file, const LeaseUse& use) {
  auto mark = file->xattrs().mark();
  auto value = co_await xattrs_.fetch(file->ino(), std::string(kCapabilityName));
  if (value.ok()) {
    auto err = co_await xattrs_.remove(file->ino(), std::string(kCapabilityName), Caller());
    if (err != Errno::OK && err != Errno::NO_DATA) co_return err;
  } else if (value.err() != Errno::NO_DATA) {
    co_return value.err();
  } else if (use.good()) {
    file->xattrs().toldNoCapability(mark);
  }
  co_return use.good() ? Errno::OK : Errno::IO;
}

Task<Errno> Privileges::dropSetId(kj::Own<File> file, const Caller& by, const LeaseUse& use) {
  auto ino = file->ino();
  auto caller = by;
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    // The set-gid bit stays if the writer is of that group and it may not execute the file.
    auto rights = callers->rights(caller.tid);
    caller.groups = kj::mv(rights.groups);
    caller.capabilities = rights.capabilities;
  }
  if (caller.has(Capability::FSETID)) co_return Errno::OK;
  auto applied = co_await mutations_.apply([ino, caller](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    auto set = command.getDo().initSetattr();
    set.setIno(ino.value);
    set.setOpenForWrite(true);
    set.setKillSetId(true);
  });
  if (applied.err != Errno::OK) co_return applied.err;
  if (!use.good()) co_return Errno::IO;
  KJ_IF_MAYBE(response, applied.response) file->setMode(response->getAttr().getMode());
  co_return Errno::OK;
}

}  // namespace dfs
