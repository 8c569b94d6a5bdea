#include "fuse-client/fuse/ops.h"
#include "fuse-client/vfs/past.h"

#include <stdio.h>

namespace dfs {

double FuseOps::nameTimeoutSec(fuse_ino_t parent, const std::string& name, InodeId ino) {
  // Under the directory's last number alone: there the kernel makes this mount's changes.
  auto directory = inode(parent);
  bool mayCache = observer_ == nullptr || observer_->nameTold(parent, name, ino);
  if (parent != FUSE_ROOT_ID && parent != places_.nodeOf(directory)) return 0;
  bool isFirst = parent == FUSE_ROOT_ID || parent == directory.value;
  auto ms = vfs_.nameTimeoutMs(directory, name, ino, isFirst);
  return mayCache && pacer_.policy().mayCacheName(ino.value) ? static_cast<double>(ms) / 1000 : 0;
}

void FuseOps::noteTimeouts(int32_t tid, const fuse_entry_param& told, InodeId ino) {
  if (told.entry_timeout > 0) vfs_.nameTimeoutGiven(tid);
  if (told.attr_timeout > 0) vfs_.timeoutGiven(ino);
}

void FuseOps::replyEntry(Request& r, Outcome<Attr> made, fuse_ino_t parent,
                         const std::string& name, bool isNew) {
  if (!made.ok()) return r.error(made.err());
  auto entry = toEntry(*made);
  if (made->ino == vfs_.root()) {
    entry.ino = FUSE_ROOT_ID;
  } else if (made->kind == schema::Kind::DIRECTORY && (name == "." || name == "..")) {
    // By a file handle. `.` has to be answered with the node that was asked.
    entry.ino = name == "." ? parent : places_.nodeOf(made->ino);
    places_.reached(entry.ino);
  } else if (made->kind == schema::Kind::DIRECTORY) {
    entry.ino = places_.nodeAt(made->ino, {parent, name});
    places_.told(entry.ino, {parent, name});
  }
  entry.entry_timeout = nameTimeoutSec(parent, name, made->ino);
  if (!isNew) {
    entry.attr_timeout = timeoutSec(entry.ino, *made);
    entry.attr = toStat(*made);
  }
  auto tid = r.context().pid;
  if (!r.entry(entry)) forget(entry.ino, 1);
  noteTimeouts(tid, entry, made->ino);
}

Task<void> FuseOps::lookup(Request& r, fuse_ino_t parent, std::string name) {
  auto asker = askerOf(r.context());
  nameListings_.usedAttributes(parent);
  auto looking = vfs_.isSnapName(name) || vfs_.dependsOnCaller(inode(parent))
                     ? vfs_.past().userView().lookup(inode(parent), name, true, callerOf(r))
                     : vfs_.lookup(inode(parent), name, true);
  auto found = co_await kj::mv(looking);
  if (found.err() == Errno::NO_ENT) {
    renames_.callEnded(askerOf(r.context()));
    fuse_entry_param absent{};
    absent.entry_timeout = nameTimeoutSec(parent, name, InodeId());
    if (absent.entry_timeout > 0) {
      auto tid = r.context().pid;
      (void)r.entry(absent);  // it names no inode
      vfs_.nameTimeoutGiven(tid);
      co_return;
    }
  }
  if (found.ok()) pacer_.policy().found(found->ino.value, r.context().pid);
  auto reply = RenameGuard::Reply::ENTRY;
  if (found.ok() && name != "." && name != "..") {
    bool isDecided = false;
    KJ_DEFER(if (!isDecided || reply != RenameGuard::Reply::ENTRY) vfs_.forget(found->ino, 1));
    EntryName entry{inode(parent), name};
    reply = co_await renames_.found(asker, kj::mv(entry), *found,
                                    places_.hasMoved(found->ino, {parent, name}));
    isDecided = true;
  }
  if (reply == RenameGuard::Reply::ENTRY)
    co_return replyEntry(r, kj::mv(found), parent, name, false);
  if (reply == RenameGuard::Reply::RETRY) co_return r.error(Errno::STALE);
  auto standIn = toEntry(*found);
  standIn.ino = renames_.newStandIn(found->ino);
  (void)r.entry(standIn);
}

bool FuseOps::refusesStandIn(fuse_req_t req, fuse_ino_t node) {
  if (!isStandIn(node)) return false;
  renames_.callEnded(askerOf(*fuse_req_ctx(req)));
  fuse_reply_err(req, ESTALE);
  return true;
}

Task<void> FuseOps::mknod(Request& r, fuse_ino_t parent, std::string name, mode_t mode,
                          dev_t rdev) {
  auto kind = kindOf(mode);
  if (kind == schema::Kind::NONE || kind == schema::Kind::DIRECTORY ||
      kind == schema::Kind::SYMLINK) {
    r.error(Errno::INVAL);
    co_return;
  }
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto made = co_await vfs_.mknod(inode(parent), name, kind, mode & 07777, rdev,
                                  changerOf(r, Change::NAME));
  replyEntry(r, kj::mv(made), parent, name);
}

Task<void> FuseOps::mkdir(Request& r, fuse_ino_t parent, std::string name, mode_t mode) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto made = co_await vfs_.mkdir(inode(parent), name, mode & 07777, changerOf(r, Change::NAME));
  replyEntry(r, kj::mv(made), parent, name);
}

Task<void> FuseOps::symlink(Request& r, std::string target, fuse_ino_t parent, std::string name) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto made =
      co_await vfs_.symlink(inode(parent), name, kj::mv(target), changerOf(r, Change::NAME));
  replyEntry(r, kj::mv(made), parent, name);
}

Task<void> FuseOps::link(Request& r, InodeId ino, fuse_ino_t parent, std::string name) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto made = co_await vfs_.link(ino, inode(parent), name, changerOf(r, Change::NAME));
  replyEntry(r, kj::mv(made), parent, name);
}

Task<void> FuseOps::unlink(Request& r, InodeId parent, std::string name) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto err = co_await vfs_.unlink(parent, kj::mv(name), changerOf(r, Change::NAME));
  r.error(err);
}

Task<void> FuseOps::rmdir(Request& r, InodeId parent, std::string name) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto err = co_await vfs_.rmdir(parent, kj::mv(name), changerOf(r, Change::NAME));
  r.error(err);
}

Task<void> FuseOps::rename(Request& r, fuse_ino_t from, std::string fromName, fuse_ino_t to,
                           std::string toName, uint32_t flags) {
  renames_.callEnded(askerOf(r.context()));
  vfs_.willMove({inode(from), fromName}, inode(to));
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto err = co_await vfs_.rename(inode(from), fromName, inode(to), toName, flags,
                                  changerOf(r, Change::NAME));
  if (err == Errno::OK) {
    places_.renamed({from, fromName}, {to, toName}, (flags & RENAME_EXCHANGE) != 0);
  }
  r.error(err);
}

Task<void> FuseOps::readlink(Request& r, InodeId ino) {
  auto target = co_await vfs_.readlink(ino);
  if (!target.ok()) {
    r.error(target.err());
    co_return;
  }
  r.link(target->c_str());
}

}  // namespace dfs
