#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/ops.h"
#include "fuse-client/vfs/past.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

namespace dfs {
namespace {

constexpr uint32_t kStatBlockBytes = 512;
constexpr uint32_t kFragmentBytes = 4096;
constexpr auto kUmountPatience = 500 * kj::MILLISECONDS;

timespec toHost(const Time& t) {
  return {t.sec, t.nsec};
}

}  // namespace

mode_t typeBits(schema::Kind kind) {
  switch (kind) {
    case schema::Kind::FILE:
      return S_IFREG;
    case schema::Kind::DIRECTORY:
      return S_IFDIR;
    case schema::Kind::SYMLINK:
      return S_IFLNK;
    case schema::Kind::FIFO:
      return S_IFIFO;
    case schema::Kind::SOCKET:
      return S_IFSOCK;
    case schema::Kind::CHAR_DEVICE:
      return S_IFCHR;
    case schema::Kind::BLOCK_DEVICE:
      return S_IFBLK;
    case schema::Kind::NONE:
      break;
  }
  return 0;
}

schema::Kind kindOf(mode_t mode) {
  switch (mode & S_IFMT) {
    case 0:
    case S_IFREG:
      return schema::Kind::FILE;
    case S_IFDIR:
      return schema::Kind::DIRECTORY;
    case S_IFLNK:
      return schema::Kind::SYMLINK;
    case S_IFIFO:
      return schema::Kind::FIFO;
    case S_IFSOCK:
      return schema::Kind::SOCKET;
    case S_IFCHR:
      return schema::Kind::CHAR_DEVICE;
    case S_IFBLK:
      return schema::Kind::BLOCK_DEVICE;
    default:
      return schema::Kind::NONE;
  }
}

mode_t modeOf(const Attr& attr) {
  return typeBits(attr.kind) | (attr.mode & 07777);
}

struct stat toStat(const Attr& attr) {
  struct stat st {};
  st.st_ino = attr.shownIno != 0 ? attr.shownIno : attr.ino.value;
  st.st_mode = modeOf(attr);
  st.st_nlink = attr.nlink;
  st.st_uid = attr.uid;
  st.st_gid = attr.gid;
  st.st_rdev = attr.rdev;
  st.st_size = static_cast<off_t>(attr.size);
  st.st_blksize = kIoBytes;
  auto units = (attr.allocated + kUnitBytes - 1) / kUnitBytes;
  st.st_blocks = static_cast<blkcnt_t>(units * (kUnitBytes / kStatBlockBytes));
  st.st_atim = toHost(attr.atime);
  st.st_mtim = toHost(attr.mtime);
  st.st_ctim = toHost(attr.ctime);
  return st;
}

fuse_entry_param toEntry(const Attr& attr) {
  fuse_entry_param e{};
  e.ino = attr.ino.value;
  e.attr = toStat(attr);
  return e;
}

double FuseOps::timeoutSec(fuse_ino_t node, Attr& attr) {
  if (observer_ != nullptr) observer_->attributesTold(node);
  // A directory by its first number alone: that is the one by which it ends.
  if (node != FUSE_ROOT_ID && node != attr.ino.value) return 0;
  auto ms = vfs_.timeoutMs(attr);
  return pacer_.policy().mayCacheAttributes(node) ? static_cast<double>(ms) / 1000 : 0;
}

Task<void> FuseOps::syncForUmount() {
  bool isIdle = vfs_.isIdle();
  auto synced = vfs_.fsync(vfs_.root(), false);
  if (isIdle) {
    synced = synced.exclusiveJoin(
        serving_.timer.afterDelay(kUmountPatience).then([]() { return Errno::OK; }));
  }
  auto err = co_await kj::mv(synced);
  bool isOnlyLockedOut = isIdle && err == Errno::ACCESS;  // nothing is lost
  if (err != Errno::OK && !isOnlyLockedOut) unreportedSyncError_ = err;
}

kj::Promise<Outcome<Attr>> FuseOps::getattrOfRoot(int32_t tid) {
  // umount(8) begins with a stat(). After an error it goes by the mount table, without a statfs().
  auto givenUp =
      serving_.timer.afterDelay(kUmountPatience).then([this, tid]() -> kj::Promise<Outcome<Attr>> {
        if (vfs_.isIdle() && serving_.callers.isUmount(tid)) return Outcome<Attr>(Errno::NOT_SUP);
        return kj::NEVER_DONE;
      });
  return vfs_.getattr(inode(FUSE_ROOT_ID), tid).exclusiveJoin(kj::mv(givenUp));
}

Task<void> FuseOps::getattr(Request& r, fuse_ino_t node, kj::Maybe<FileHandle> toRead) {
  auto ino = inode(node);
  if (vfs_.dependsOnCaller(ino)) {
    // The kernel asks before each permission check. A failed lookup would instead drop the name
    // for all users, and detach what is mounted below it.
    auto err = co_await vfs_.past().userView().mayEnter(ino, callerOf(r));
    if (err != Errno::OK) {
      r.error(err);
      co_return;
    }
  }
  auto tid = r.context().pid;
  Outcome<Attr> attr = Errno::IO;
  KJ_IF_MAYBE(handle, toRead) {
    attr = co_await vfs_.getattrToRead(ino, *handle, tid);
  } else if (node == FUSE_ROOT_ID) {
    attr = co_await getattrOfRoot(tid);
  } else {
    attr = co_await vfs_.getattr(ino, tid);
  }
  if (!attr.ok()) {
    r.error(attr.err());
    co_return;
  }
  auto timeout = timeoutSec(node, *attr);
  r.attr(toStat(*attr), timeout);
  if (timeout > 0) vfs_.timeoutGiven(ino);
}

Task<void> FuseOps::statx(Request& r, InodeId ino) {
  auto attr = co_await vfs_.getattr(ino, r.context().pid);
  if (!attr.ok()) {
    r.error(attr.err());
    co_return;
  }
  auto answer = statxAnswer(toStat(*attr), toHost(attr->btime));
  r.data(kj::arrayPtr(reinterpret_cast<const kj::byte*>(&answer), sizeof answer));
}

Task<void> FuseOps::setattr(Request& r, InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle) {
  if (vfs_.hasClosesInFlight()) co_await vfs_.closesReported();
  auto attr =
      co_await vfs_.setattr(ino, kj::mv(set), kj::mv(handle), changerOf(r, Change::ATTRIBUTES));
  if (!attr.ok()) {
    r.error(attr.err());
    co_return;
  }
  r.attr(toStat(*attr));
}

Task<void> FuseOps::statfs(Request& r, InodeId ino) {
  if (serving_.callers.isUmount(r.context().pid)) {
    // The kernel announces an unmount only to `fuseblk`. This request does: umount(8) asks for the type of an absolute path, and would call no
    // helper for "fuse". After an error it reads the mount table instead, and finds ours if that is installed.
    co_await syncForUmount();
    r.error(Errno::NOT_SUP);
    co_return;
  }
  auto stat = co_await vfs_.statfs(ino);
  if (!stat.ok()) {
    r.error(stat.err());
    co_return;
  }
  struct statvfs st {};
  st.f_bsize = kFragmentBytes;
  st.f_frsize = kFragmentBytes;
  st.f_blocks = stat->bytes / kFragmentBytes;
  st.f_bfree = st.f_bavail = stat->bytesFree / kFragmentBytes;
  // df(1) takes the usage from this, and a quota may leave more than the disks do.
  if (stat->quota && stat->bytesInQuota <= stat->bytes)
    st.f_bfree = stat->bytesInQuota / kFragmentBytes;
  st.f_files = stat->inodes;
  st.f_ffree = st.f_favail = stat->inodesFree;
  st.f_namemax = stat->nameBytesMax;
  r.statfs(st);
}

}  // namespace dfs
