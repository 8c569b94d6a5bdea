#include "tools/transfer/put.h"

#include "common/async/parallel.h"
#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/rights.h"
#include "fuse-client/paths/version_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

constexpr uint64_t kCheckedBytes = 64u << 20;
// Of what an interrupted run has sent its end is compared: there it may have holes, where writes were
// under way. More than a client ever has under way; the source's holes do not count.
static_assert(kCheckedBytes > kEarlyBytesMax + uint64_t(kPieces) * kWriteBytesMax);

Time timeOf(const timespec& t) {
  return {t.tv_sec, static_cast<uint32_t>(t.tv_nsec)};
}

uint64_t markOf(const struct stat& info) {
  // The same for the same version of a file: what was sent of another one is of no use.
  auto text = kj::str(info.st_size, ' ', info.st_mtim.tv_sec, ' ', info.st_mtim.tv_nsec, ' ',
                      info.st_ctim.tv_sec, ' ', info.st_ctim.tv_nsec);
  return checksum(text.asBytes());
}

bool isThere(const Spot& to, const struct stat& info) {
  // By size and time, as rsync has it.
  return to.inode && to.inode->isFile() &&
         (*to.inode)->size == static_cast<uint64_t>(info.st_size) &&
         (*to.inode)->mtime == timeOf(info.st_mtim);
}

}  // namespace

Task<void> Put::all(std::string local, std::string path) {
  remote_.tree().prepareForChanges();
  struct stat info {};
  if (local != "-" && stat(local.c_str(), &info) != 0) failOnPath(local, errno);
  if (local == "-" || !S_ISDIR(info.st_mode)) {
    if (S_ISREG(info.st_mode)) progress_.expect(static_cast<uint64_t>(info.st_size));
    co_await fileTo(local, path);
    co_return;
  }
  if (!options_.recursive) {
    failCommand(kExitUsage, local + " is a directory; -r copies it recursively");
  }
  co_await tree(local, path);
}

Task<void> Put::fileTo(std::string local, std::string path) {
  auto& tree = remote_.tree();
  auto to = co_await remote_.must(tree.locate(path, LastLink::FOLLOW), path);
  if (!to.inode && path.ends_with("/")) failErrno(path, Errno::NO_ENT);
  if (to.inode && to.inode->isDirectory()) {
    if (local == "-") failErrno(path, Errno::IS_DIR);
    path += (path.ends_with("/") ? "" : "/") + baseName(local);
    to = co_await remote_.must(tree.locate(path, LastLink::FOLLOW), path);
  }
  // As with cp(1), a dangling link creates no file elsewhere.
  if (!to.inode) to = co_await remote_.must(tree.locate(path, LastLink::KEEP), path);
  progress_.name(to.name);
  co_await one(to, path, local);
}

Task<void> Put::one(Spot to, std::string path, std::string local) {
  LocalSource source(remote_.files(), local);
  bool resume = options_.resume && source.isFile();
  if (resume && isThere(to, source.info())) {
    progress_.skipped(static_cast<uint64_t>(source.info().st_size));
    if ((*to.inode)->uid == source.info().st_uid) offerForLinks(source.info(), *to.inode);
    co_return;
  }
  auto part = partName(to.name, resume ? markOf(source.info()) : remote_.env().random.next());
  Finishing how{.ifTaken = IfTaken::UPDATE, .part = part, .durable = false};
  co_await remote_.demand(*to.directory, kToWrite | kToSearch, path);
  co_await remote_.must(mayTake(remote_.tree(), to, how.ifTaken), path);
  auto rights =
      source.isFile() ? rightsOf(local, source.info(), *to.directory) : Rights{0666, 0666};
  if (options_.preserve && source.isFile()) how.mode = rights.mode;
  if (to.inode && to.inode->isFile()) rights = {0600, 0600};  // until it inherits the old file's
  if (!resume) remote_.temporaries.insert({to.directory->ino, part});
  auto file = co_await openPart(to.directory, part, rights.permissions, path);
  Sending sending{source, file, local, file.inode()->size};
  if (sending.written > 0) {
    auto from = co_await alreadySent(sending, sending.written);
    source.seek(from);
    progress_.skipped(from);
  }
  co_await send(sending);
  bool changed = source.changed();
  if (changed && !resume && source.hasGrown()) {
    progress_.say("dfs: " + local + " changed while it was read");
  } else if (changed) {
    remote_.temporaries.insert({to.directory->ino, part});  // nothing can resume it
    failErrno(local, kFileChanged);
  }
  bool replaces = to.inode && to.inode->isFile();  // and then keeps the old owner
  if (options_.preserve && source.isFile() && !replaces) {
    co_await preserveOf(source, file.inode()->ino, path, rights.mode);
  } else if (options_.times() && source.isFile()) {
    co_await setLike(file.inode()->ino, path, source.info(), rights.mode);
  }
  auto finished = co_await remote_.must(finishFile(remote_.tree(), file, to, how), path);
  remote_.temporaries.erase({to.directory->ino, part});
  if (!replaces || finished.uid == source.info().st_uid) offerForLinks(source.info(), file.inode());
}

void Put::offerForLinks(const struct stat& source, const HeldInode& copy) {
  // By the file that was opened: its name may have stood for another during the walk.
  auto found = linked_.find({source.st_dev, source.st_ino});
  if (found != linked_.end()) found->second.copy = copy;
}

Task<void> Put::preserveOf(LocalSource& source, InodeId ino, std::string path,
                           uint32_t narrowedMode) {
  kj::Promise<LocalXattrs> read =
      remote_.files().run([fd = source.fd()]() { return readXattrs(fd); });
  auto xattrs = co_await kj::mv(read);
  LocalAttributes attributes{source.info(), kj::mv(xattrs), narrowedMode};
  co_await preserveAttributes(remote_, progress_, ino, kj::mv(path), kj::mv(attributes));
}

Task<OpenFile> Put::openPart(HeldInode directory, std::string part, uint32_t mode,
                             std::string path) {
  auto& tree = remote_.tree();
  auto made = co_await remote_.answered(tree.create(directory, part, mode));
  if (made.ok()) co_return kj::mv(*made);
  if (made.err() != Errno::EXIST) failErrno(path, made.err());
  auto left = co_await remote_.must(tree.spotIn(directory, part), part);
  if (!left.inode) failErrno(part, Errno::NO_ENT);
  if ((*left.inode)->uid != remote_.caller().uid || (*left.inode)->nlink != 1) {
    failCommand(kExitDenied, path + ": " + part + " beside it is not yours alone; remove it");
  }
  co_return co_await remote_.must(tree.open(*left.inode, O_RDWR), part);
}

Task<uint64_t> Put::alreadySent(Sending& sending, uint64_t size) {
  // How much of it is right: all but its end by the part's name, the end by its bytes.
  if (size > static_cast<uint64_t>(sending.source.info().st_size)) co_return 0;
  auto start = co_await sending.source.startOfLastData(size, kCheckedBytes);
  sending.source.seek(start - start % kWriteBytesMax);
  for (;;) {
    auto here = co_await sending.source.next(sending.stop);
    auto at = kj::min(here.offset, size);
    auto bytes = static_cast<uint32_t>(kj::min(size - at, here.bytes.size()));
    if (bytes == 0) co_return at - at % kWriteBytesMax;
    auto there = co_await remote_.answered(sending.file.read(at, bytes));
    if (!there.ok()) failErrno(sending.path, there.err());
    if (there->size() != bytes || memcmp(here.bytes.begin(), there->begin(), bytes) != 0) {
      co_return at - at % kWriteBytesMax;
    }
  }
}

Task<void> Put::send(Sending& sending) {
  auto start = [&]() -> kj::Promise<void> { return lane(sending); };
  co_await inLanes(kPieces, start);
  KJ_IF_MAYBE(e, sending.failure) kj::throwFatalException(kj::mv(*e));
  if (sending.end == sending.written) co_return;
  // It ends in a hole; or an earlier run had sent more of it than there is.
  SetAttr set;
  set.size = true;
  set.to.size = sending.end;
  auto cut = remote_.vfs().setattr(sending.file.inode()->ino, set, sending.file.handle(),
                                   remote_.caller());
  co_await remote_.must(kj::mv(cut), sending.path);
}

Task<void> Put::lane(Sending& sending) {
  auto failure = co_await attempt(kj::Promise<void>(pieces(sending)));
  KJ_IF_MAYBE(e, failure) {
    if (sending.failure == nullptr) sending.failure = kj::mv(*e);
    sending.stop = true;
  }
}

Task<void> Put::pieces(Sending& sending) {
  while (!sending.stop) {
    auto chunk = co_await sending.source.next(sending.stop);
    auto bytes = chunk.bytes.size();
    if (bytes == 0) {
      sending.end = chunk.offset;
      co_return;
    }
    co_await remote_.must(sending.file.write(chunk.offset, kj::mv(chunk.bytes)), sending.path);
    sending.written = kj::max(sending.written, chunk.offset + bytes);
    progress_.moved(bytes);
  }
}

Put::Rights Put::rightsOf(const std::string& local, const struct stat& info, const Attr& into) {
  Guarded source{info.st_mode & 07777, info.st_uid, info.st_gid};
  auto acl = accessListOf(local == "-" ? "/proc/self/fd/0" : local);
  auto& caller = remote_.caller();
  auto group = (into.mode & S_ISGID) != 0 ? into.gid : caller.gid;
  auto mode = S_ISDIR(info.st_mode)  // whose set-id bits give nobody anything
                  ? modeOfCopy(source, acl, source.uid, source.gid)
                  : modeOfCopy(source, acl, caller.uid, group);
  // With -p, an ACL that it inherits must admit nobody before it is replaced.
  return {options_.preserve ? source.mode & S_IRWXU : permissionsOfCopy(source, acl, group), mode};
}

Task<void> Put::setLike(InodeId ino, std::string path, struct stat info, uint32_t mode) {
  SetAttr set;
  set.mode = options_.preserve;
  set.atime = set.mtime = true;
  set.to.mode = mode;
  set.to.atime = timeOf(info.st_atim);
  set.to.mtime = timeOf(info.st_mtim);
  auto done = co_await remote_.answered(remote_.vfs().setattr(ino, set, nullptr, remote_.caller()));
  if (!done.ok()) failErrno(path, done.err());
}

}  // namespace dfs
