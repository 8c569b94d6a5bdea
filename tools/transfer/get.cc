#include "tools/transfer/get.h"

#include "common/async/parallel.h"
#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/snapshot_use.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

uint64_t markOf(const Attr& attr) {
  // The same for the same version of a file: what was received of another one is of no use.
  return checksum(kj::StringPtr(versionTag(attr).c_str()).asBytes());
}

Guarded guarded(const Attr& attr) {
  return {attr.mode, attr.uid, attr.gid};
}

struct stat infoOf(const Attr& attr, uint32_t mode) {
  struct stat info {};
  info.st_mode = mode;
  info.st_atim = {attr.atime.sec, attr.atime.nsec};
  info.st_mtim = {attr.mtime.sec, attr.mtime.nsec};
  return info;
}

bool isThere(const std::string& local, const Attr& attr) {
  // By size and time, as rsync has it.
  struct stat info {};
  return stat(local.c_str(), &info) == 0 && S_ISREG(info.st_mode) &&
         static_cast<uint64_t>(info.st_size) == attr.size &&
         info.st_mtim.tv_sec == attr.mtime.sec &&
         static_cast<uint32_t>(info.st_mtim.tv_nsec) == attr.mtime.nsec;
}

bool isDirectory(const std::string& local) {
  struct stat info {};
  return stat(local.c_str(), &info) == 0 && S_ISDIR(info.st_mode);
}

bool isStream(const std::string& local) {
  // Something that takes bytes and cannot be replaced: a pipe, a terminal, /dev/null.
  struct stat info {};
  return local == "-" ||
         (stat(local.c_str(), &info) == 0 && !S_ISREG(info.st_mode) && !S_ISDIR(info.st_mode));
}

}  // namespace

Task<void> Get::all(std::string path, std::string local) {
  auto found = co_await remote_.findAt(path, options_.at, LastLink::FOLLOW, path);
  SnapshotUse use(remote_.tree());
  co_await remote_.must(kj::Promise<Errno>(use.begin(found)), path);
  if (found.isDirectory()) {
    if (!options_.recursive) {
      failCommand(kExitUsage, path + " is a directory; -r copies it recursively");
    }
    if (local == "-") failCommand(kExitUsage, "a directory cannot be written to standard output");
    while (local.size() > 1 && local.ends_with("/")) local.pop_back();
    co_await tree(found, path, local);
    co_return;
  }
  if (!found.isFile()) failCommand(kExitFailed, path + ": neither file nor directory");
  auto name = baseName(path);
  if (local != "-" && (isDirectory(local) || local.ends_with("/"))) {
    local += (local.ends_with("/") ? "" : "/") + name;
  }
  bool stream = isStream(local);
  if (!stream) local = behindLinks(local);
  progress_.name(name);
  progress_.expect(found->size);
  co_await one(found, path, local, stream);
  if (!stream) co_await saveNames(remote_.files(), directoryOf(local));
}

Task<void> Get::print(HeldInode file, std::string path) {
  if (file.isDirectory()) failErrno(path, Errno::IS_DIR);
  if (!file.isFile()) failCommand(kExitFailed, path + ": neither file nor directory");
  co_await one(file, path, "-", true);
}

Task<void> Get::one(HeldInode file, std::string path, std::string local, bool stream) {
  for (uint32_t tries = 0; tries < kVersionTries; ++tries) {
    bool done = co_await oneVersion(file, path, local, stream);
    if (done) co_return;
    file = co_await remote_.must(remote_.tree().refreshed(file), path);
  }
  failErrno(path, kFileChanged);
}

Task<bool> Get::oneVersion(HeldInode file, std::string path, std::string local, bool stream) {
  auto& attr = *file;
  bool resume = options_.resume && !stream;
  auto opened = co_await remote_.must(remote_.tree().open(file, O_RDONLY), path);
  VersionReader reader(remote_.vfs(), kj::mv(opened));
  if (resume && isThere(local, attr)) {
    progress_.skipped(attr.size);
    co_return true;
  }
  auto mark = resume ? markOf(attr) : remote_.env().random.next();
  auto part = stream ? "" : directoryOf(local) + partName(baseName(local), mark);
  if (!resume && !stream) remote_.localTemporaries.insert(part);
  auto acl = co_await remote_.accessList(attr, path);
  auto group = groupFor(directoryOf(local));
  LocalTarget target(remote_.files(), local, part, resume,
                     permissionsOfCopy(guarded(attr), acl, group));
  auto from = kj::min(target.size(), attr.size);
  from -= from % kReadBytesMax;
  progress_.skipped(from);
  Receiving receiving{target, reader, path, from};
  co_await receive(receiving);
  if (receiving.outdated) {
    if (stream && receiving.turn > 0) failErrno(path, kFileChanged);
    if (!stream) unlink(part.c_str());
    co_return false;
  }
  auto info = infoOf(attr, modeOfCopy(guarded(attr), acl, remote_.caller().uid, group));
  co_await target.finish(attr.size, info, options_.preserve, options_.times());
  remote_.localTemporaries.erase(part);
  co_return true;
}

Task<void> Get::receive(Receiving& receiving) {
  auto start = [&]() -> kj::Promise<void> { return lane(receiving); };
  co_await inLanes(kPieces, start);
  KJ_IF_MAYBE(e, receiving.failure) kj::throwFatalException(kj::mv(*e));
}

Task<void> Get::lane(Receiving& receiving) {
  auto failure = co_await attempt(kj::Promise<void>(pieces(receiving)));
  KJ_IF_MAYBE(e, failure) {
    if (receiving.failure == nullptr) receiving.failure = kj::mv(*e);
    receiving.stop = true;
    receiving.changed.wake();
  }
}

Task<void> Get::pieces(Receiving& r) {
  while (!r.stop && r.next < r.reader.size()) {
    auto at = r.next;
    auto mine = r.asked++;
    auto bytes = static_cast<uint32_t>(kj::min(r.reader.size() - at, uint64_t(kReadBytesMax)));
    r.next += bytes;
    auto data = co_await remote_.answered<Outcome<kj::Array<kj::byte>>>(r.reader.read(at, bytes));
    if (data.err() == kFileChanged) {
      r.outdated = r.stop = true;
      r.changed.wake();
    } else if (!data.ok()) {
      failErrno(r.path, data.err());
    }
    while (!r.stop && r.turn != mine) co_await r.changed.next();
    if (r.stop) co_return;
    co_await r.target.write(at, kj::mv(*data));
    progress_.moved(bytes);
    ++r.turn;
    r.changed.wake();
  }
}

// --- directories ---

Task<void> Get::tree(HeldInode top, std::string path, std::string local) {
  from_ = path.substr(0, path.find_last_not_of('/') + 1);
  to_ = local;
  co_await remote_.demand(*top, kToRead | kToSearch, path);
  TreeObserver nobody;
  if (progress_.isShown()) {
    Descent measuring(remote_.tree(), nobody, 1);
    co_await remote_.answered<Errno>(measure(measuring, top, ""));
  }
  Descent descent(remote_.tree(), nobody, kFilesAtOnce);
  co_await directory(descent, top, "");
  co_await saveNames(remote_.files(), directoryOf(local));
}

Task<void> Get::makeDirectory(Attr like, std::string path, std::string local) {
  // Its owner must be able to fill it.
  auto acl = co_await remote_.accessList(like, path);
  auto mode = permissionsOfCopy(guarded(like), acl, groupFor(directoryOf(local))) | 0700;
  if (local == to_ && isDirectory(ResolvedPath(local).get())) co_return;
  // Below the top no link is followed: an earlier run may have copied it from a user's tree.
  ResolvedPath parent(directoryOf(local));
  auto made = parent.child(baseName(local));
  if (mkdir(made.c_str(), mode) == 0) co_return;
  int reason = errno;
  struct stat info {};
  if (lstat(made.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) co_return;
  failOnPath(local, reason);
}

Task<void> Get::setLike(Attr directory, std::string path, std::string local, ResolvedPath made) {
  auto acl = co_await remote_.accessList(directory, path);
  // Set-id bits of a directory give nobody anything.
  auto info = infoOf(directory, modeOfCopy(guarded(directory), acl, directory.uid, directory.gid));
  timespec times[2] = {info.st_atim, info.st_mtim};
  bool done =
      chmod(made.get(), info.st_mode) == 0 && utimensat(AT_FDCWD, made.get(), times, 0) == 0;
  if (done) co_return;
  ++failed_;
  progress_.say("dfs: " + local + ": " + strerror(errno));
}

Task<Errno> Get::measure(Descent& descent, HeldInode inode, std::string inner) {
  if (inode.isFile()) progress_.expect(inode->size);
  if (!inode.isDirectory()) co_return Errno::OK;
  auto each = [this, &descent](const TreeEntry& entry, const std::string& path) {
    return measure(descent, entry.inode, path);
  };
  co_return co_await descent.through(inode, inner, each);
}

Task<void> Get::directory(Descent& descent, HeldInode inode, std::string inner) {
  auto path = from_ + inner + "/", local = to_ + inner;
  co_await makeDirectory(*inode, path, local);
  ResolvedPath made(local + "/.");
  auto each = [this, &descent](const TreeEntry& entry, const std::string& below) {
    return visit(descent, entry.inode, below);
  };
  auto err = co_await remote_.answered<Errno>(descent.through(inode, inner, each));
  KJ_IF_MAYBE(e, fatal_) kj::throwFatalException(kj::cp(*e));
  if (err != Errno::OK) failErrno(path, err);
  co_await saveNames(remote_.files(), local);
  // Last, for what is made in a directory moves its times.
  if (options_.preserve) co_await setLike(*inode, path, local, kj::mv(made));
}

Task<Errno> Get::visit(Descent& descent, HeldInode inode, std::string inner) {
  progress_.name(inner.substr(1));
  auto failure = co_await attempt(kj::Promise<void>(entryTo(descent, inode, inner)));
  KJ_IF_MAYBE(e, failure) {
    if (endsTransfer(*e)) {
      fatal_ = kj::mv(*e);
      co_return Errno::IO;
    }
    ++failed_;
    progress_.say("dfs: " + sentenceOfFailure(*e));
  }
  co_return Errno::OK;
}

Task<void> Get::entryTo(Descent& descent, HeldInode inode, std::string inner) {
  auto path = from_ + inner, local = to_ + inner;
  if (inode.isDirectory()) co_return co_await directory(descent, inode, inner);
  if (inode.isFile()) co_return co_await one(inode, path, local, false);
  if (!inode.isSymlink()) {
    failCommand(kExitPartial, path + ": not a file, directory or symbolic link; skipped");
  }
  auto target = co_await remote_.must(remote_.vfs().readlink(inode->ino), path);
  ResolvedPath parent(directoryOf(local));
  auto part = parent.child(partName(baseName(local), remote_.env().random.next()));
  bool made = ::symlink(target.c_str(), part.c_str()) == 0;
  // This fails where root is squashed, or the owner is not mapped.
  if (made && linkCopyKeepsOwner(geteuid(), inode->uid, target))
    (void)lchown(part.c_str(), inode->uid, static_cast<gid_t>(-1));
  if (made && rename(part.c_str(), parent.child(baseName(local)).c_str()) == 0) co_return;
  int reason = errno;
  unlink(part.c_str());
  failOnPath(local, reason);
}

}  // namespace dfs
