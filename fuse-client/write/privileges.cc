#include "fuse-client/write/privileges.h"

#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Privileges::Privileges(KernelCache& kernel, Mutations& mutations, Xattrs& xattrs)
    : kernel_(kernel), mutations_(mutations), xattrs_(xattrs) {}

bool Privileges::mustDropSetId(const File& file, const Requester& requester) {
  return requester.unprivileged != nullptr && (file.ownership().mode & kSetIdBits) != 0;
}

Task<Errno> Privileges::drop(LeasedFile& leased, const Requester& requester) {
  auto err = Errno::OK;
  if (!leased.file().lacksCapability()) err = co_await leased.wait(dropCapability(leased));
  if (err == Errno::OK && mustDropSetId(leased.file(), requester))
    err = co_await dropSetId(leased, requester);
  co_return err;
}

Task<Errno> Privileges::dropCapability(LeasedFile& leased) {
  auto mark = leased.file().xattrs().mark();
  auto value = co_await xattrs_.fetch(leased.file().ino(), std::string(kCapabilityName));
  if (value.ok()) {
    auto err = co_await xattrs_.remove(leased.file().ino(), std::string(kCapabilityName), Caller());
    if (err != Errno::OK && err != Errno::NO_DATA) co_return err;
  } else if (value.err() != Errno::NO_DATA) {
    co_return value.err();
  } else if (leased.valid()) {
    leased.file().xattrs().toldNoCapability(mark);
  }
  co_return Errno::OK;
}

Task<Errno> Privileges::dropSetId(LeasedFile& leased, const Requester& requester) {
  auto ino = leased.file().ino();
  auto caller = KJ_ASSERT_NONNULL(requester.unprivileged);
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    // The set-gid bit stays if the writer is of that group and it may not execute the file.
    callers->rights(caller.tid).giveTo(caller);
  }
  if (caller.has(Capability::FSETID)) co_return Errno::OK;
  auto applied = co_await sendDropSetId(ino, caller);
  if (applied.err != Errno::OK) co_return applied.err;
  if (!leased.valid()) co_return Errno::IO;
  auto before = leased.file().ownership().mode;
  KJ_IF_MAYBE(response, applied.response) leased.file().setMode(response->getAttr().getMode());
  if (leased.file().ownership().mode == before) co_return Errno::OK;
  // A direct write leaves the kernel its old mode, by which link(2) goes until the next LOOKUP.
  kernel_.names().drop(ino);
  co_await kernel_.names().over();
  co_return leased.valid() ? Errno::OK : Errno::IO;
}

Task<Errno> Privileges::dropSetIdUnleased(InodeId ino, uint32_t uid) {
  Caller outsider{uid, kUnknownUid, {}};  // a member of the file's group might keep its bit
  auto applied = co_await sendDropSetId(ino, outsider);
  if (applied.err != Errno::OK) co_return applied.err;
  kernel_.names().drop(ino);
  co_await kernel_.names().over();
  KJ_IF_MAYBE(response, applied.response) {
    if ((response->getAttr().getMode() & kSetIdBits) != 0) co_return Errno::PERM;
  }
  co_return Errno::OK;
}

kj::Promise<Applied> Privileges::sendDropSetId(InodeId ino, const Caller& caller) {
  return mutations_.apply([ino, caller](schema::Command::Builder command) {
    toWire(caller, command.initCredentials());
    auto set = command.getDo().initSetattr();
    set.setIno(ino.value);
    set.setOpenForWrite(true);
    set.setKillSetId(true);
  });
}

}  // namespace dfs
