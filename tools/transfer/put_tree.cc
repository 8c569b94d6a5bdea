// A directory of this machine into a cluster: first its directories, then its files, some at a time.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/vfs/past.h"
#include "tools/transfer/put.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <limits.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace dfs {
namespace {

namespace fs = std::filesystem;

std::string parentOf(const std::string& path) {
  auto slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

bool differOnlyInMode(Acl copy, const Acl& source, uint32_t mode) {
  if (copy.empty()) return false;
  copy.chmod(mode);
  return copy.entries() == source.entries();
}

LocalXattrs xattrsOfDirectory(const std::string& path, int flags) {
  kj::AutoCloseFd directory(open(path.c_str(), flags | O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return readXattrs(directory.get());
}

}  // namespace

std::vector<Put::Entry> Put::walk(const std::string& top) {
  // On a thread: a large tree on a slow disk takes longer than a session may be silent. What cannot be
  // read ends the command before anything was made.
  std::vector<Entry> entries;
  std::error_code ec;
  auto next = fs::recursive_directory_iterator(top, ec);
  for (; !ec && next != fs::recursive_directory_iterator(); next.increment(ec)) {
    Entry entry;
    auto path = next->path().string();
    entry.path = path.substr(top.size() + (top.ends_with("/") ? 0 : 1));
    ResolvedPath parent(directoryOf(path), LinkPolicy::SAME_OWNER);
    auto resolved = parent.child(baseName(path));
    int reason = lstat(resolved.c_str(), &entry.info) == 0 ? 0 : errno;
    if (reason == ENOENT) continue;  // it went meanwhile
    if (reason != 0) failOnPath(path, reason);
    if (S_ISLNK(entry.info.st_mode)) {
      char target[PATH_MAX];
      auto n = readlink(resolved.c_str(), target, sizeof target);
      if (n < 0) continue;
      entry.target.assign(target, static_cast<size_t>(n));
    }
    if (options_.preserve && S_ISDIR(entry.info.st_mode))
      entry.xattrs = xattrsOfDirectory(resolved, O_NOFOLLOW);
    entries.push_back(std::move(entry));
  }
  if (ec) failCommand(exitCodeOf(ec.value()), top + ": not all of it can be read: " + ec.message());
  return entries;
}

Task<void> Put::tree(std::string local, std::string path) {
  auto entries = co_await remote_.files().run([this, &local]() { return walk(local); });
  struct stat info {};
  if (stat(local.c_str(), &info) != 0) failOnPath(local, errno);
  auto to = co_await remote_.must(remote_.tree().locate(path, LastLink::FOLLOW), path);
  if (!to.inode) to = co_await remote_.must(remote_.tree().locate(path, LastLink::KEEP), path);
  Entry top{"", info, "", options_.preserve ? xattrsOfDirectory(local, 0) : LocalXattrs()};
  co_await directoryTo(to, path, local, top);
  for (auto& entry : entries) {
    if (S_ISREG(entry.info.st_mode)) progress_.expect(static_cast<uint64_t>(entry.info.st_size));
    if (!S_ISDIR(entry.info.st_mode)) continue;
    // A walk names a directory before what is in it.
    auto spot = co_await spotOf(entry);
    co_await directoryTo(spot, entry.path, local + "/" + entry.path, entry);
  }
  size_t next = 0;
  auto workers = kj::heapArrayBuilder<kj::Promise<void>>(kFilesAtOnce);
  for (uint32_t i = 0; i < kFilesAtOnce; ++i) workers.add(worker(local, entries, next));
  co_await kj::joinPromises(workers.finish());
  if (!options_.preserve) co_return;
  // Last, for what is made in a directory moves its times; and from the bottom.
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (S_ISDIR(entry->info.st_mode))
      co_await finishDirectory(entry->path, local + "/" + entry->path, *entry);
  }
  co_await finishDirectory(path, local, top);
}

Task<Spot> Put::spotOf(const Entry& entry) {
  auto& directory = directories_.at(parentOf(entry.path));
  return remote_.must(remote_.tree().spotIn(directory, baseName(entry.path)), entry.path);
}

Task<void> Put::directoryTo(Spot to, std::string path, std::string local, const Entry& entry) {
  constexpr uint32_t kToFill = 0700;  // for its owner, until finishDirectory()
  auto rights = rightsOf(local, entry.info, *to.directory);
  auto made =
      co_await remote_.answered(remote_.tree().makeDirectory(to, rights.permissions | kToFill));
  if (made.err() == Errno::EXIST) {
    // Whoever controls the source must not gain a directory that is there, such as the root.
    auto there = co_await existingDirectory(to, path);
    if (options_.preserve && remote_.caller().uid == 0 && there->uid != entry.info.st_uid)
      progress_.say("dfs: " + path + " exists already, and keeps its owner and ACLs");
    directories_.emplace(entry.path, there);
    co_return;
  }
  if (!made.ok()) failErrno(path, made.err());
  Attr attr = **made;
  if (options_.preserve) {  // now, because a resumed run finds it there
    LocalAttributes from{entry.info, entry.xattrs, rights.mode | kToFill};
    from.info.st_mode |= kToFill;
    attr = co_await preserveAttributes(remote_, progress_, attr.ino, path, kj::mv(from));
  }
  directories_.emplace(entry.path, made->with(attr));
}

Task<void> Put::finishDirectory(std::string path, std::string local, const Entry& entry) {
  auto made = *directories_.at(entry.path);
  auto acl = co_await remote_.accessList(made, path);
  // With an ACL, the group's bits of the mode are its mask.
  bool hasSameAcl = made.gid == entry.info.st_gid &&
                    differOnlyInMode(acl, accessListOf(local), entry.info.st_mode);
  auto mode = hasSameAcl ? entry.info.st_mode & 07777 : rightsOf(local, entry.info, made).mode;
  co_await setLike(made.ino, path, entry.info, mode);
}

Task<HeldInode> Put::existingDirectory(Spot to, std::string path) {
  if (!to.inode) to = co_await remote_.must(remote_.tree().spotIn(to.directory, to.name), path);
  if (!to.inode || !to.inode->isDirectory()) failErrno(path, Errno::NOT_DIR);
  co_await remote_.demand(**to.inode, kToWrite | kToSearch, path);
  co_return kj::mv(*to.inode);
}

Task<void> Put::worker(std::string local, std::vector<Entry>& entries, size_t& next) {
  while (next < entries.size()) {
    auto& entry = entries[next++];
    if (S_ISDIR(entry.info.st_mode)) continue;
    progress_.name(entry.path);
    auto path = local + "/" + entry.path;
    auto failure = co_await attempt(kj::Promise<void>(entryTo(path, entry)));
    KJ_IF_MAYBE(e, failure) {
      if (endsTransfer(*e)) {
        next = entries.size();
        kj::throwFatalException(kj::mv(*e));
      }
      ++failed_;
      progress_.say("dfs: " + sentenceOfFailure(*e));
    }
  }
}

Task<void> Put::entryTo(std::string local, const Entry& entry) {
  auto to = co_await spotOf(entry);
  if (to.inode && remote_.vfs().past().isPlaceholder((*to.inode)->ino)) to.inode.reset();
  if (S_ISREG(entry.info.st_mode)) {
    if (options_.preserve && entry.info.st_nlink > 1)
      co_return co_await linkedFileTo(to, local, entry);
    co_await one(to, entry.path, local);
    co_return;
  }
  if (!S_ISLNK(entry.info.st_mode)) {
    failCommand(kExitPartial, local + ": not a file, directory or symbolic link; skipped");
  }
  auto link = co_await remote_.must(
      copySymlink(remote_.tree(), to, entry.target, entry.info.st_uid), entry.path);
  if (!options_.preserve) co_return;
  LocalAttributes attributes{entry.info, {}, 0};
  co_await preserveAttributes(remote_, progress_, link->ino, entry.path, kj::mv(attributes));
}

Task<void> Put::linkedFileTo(Spot to, std::string local, const Entry& entry) {
  auto& file = linked_[{entry.info.st_dev, entry.info.st_ino}];
  auto turn = co_await file.turn.alone();
  bool isAnothers = to.inode && (*to.inode)->uid != entry.info.st_uid;  // it keeps its owner
  if (!file.copy || isAnothers) co_return co_await one(to, entry.path, local);
  auto ino = (*file.copy)->ino;
  auto err = Errno::OK;
  if (!to.inode || (*to.inode)->ino != ino) {
    co_await remote_.must(mayTake(remote_.tree(), to, IfTaken::UPDATE), entry.path);
    kj::Promise<Outcome<HeldInode>> linking = linkInPlace(remote_.tree(), to, ino);
    auto made = co_await remote_.answered(kj::mv(linking));
    err = made.err();
  }
  if (err == Errno::OK) co_return progress_.skipped(static_cast<uint64_t>(entry.info.st_size));
  if (err != Errno::X_DEV && err != Errno::PERM) failErrno(entry.path, err);
  progress_.say("dfs: " + entry.path +
                ": copied, because a hard link is refused: " + errorText(err));
  co_await one(to, entry.path, local);
}

}  // namespace dfs
