// A directory of this machine into a cluster: first its directories, then its files, some at a time.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/vfs/past.h"
#include "tools/transfer/put.h"

#include <errno.h>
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
  auto top = co_await makeDirectory(to, path, rightsOf(local, info, *to.directory).permissions);
  directories_.emplace("", top);
  for (auto& entry : entries) {
    if (S_ISREG(entry.info.st_mode)) progress_.expect(static_cast<uint64_t>(entry.info.st_size));
    if (!S_ISDIR(entry.info.st_mode)) continue;
    // A walk names a directory before what is in it.
    auto spot = co_await spotOf(entry);
    auto rights = rightsOf(local + "/" + entry.path, entry.info, *spot.directory);
    auto made = co_await makeDirectory(spot, entry.path, rights.permissions);
    directories_.emplace(entry.path, made);
  }
  size_t next = 0;
  auto workers = kj::heapArrayBuilder<kj::Promise<void>>(kFilesAtOnce);
  for (uint32_t i = 0; i < kFilesAtOnce; ++i) workers.add(worker(local, entries, next));
  co_await kj::joinPromises(workers.finish());
  if (!options_.preserve) co_return;
  // Last, for what is made in a directory moves its times; and from the bottom.
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (!S_ISDIR(entry->info.st_mode)) continue;
    auto made = *directories_.at(entry->path);
    auto rights = rightsOf(local + "/" + entry->path, entry->info, made);
    co_await setLike(made.ino, entry->path, entry->info, rights.mode);
  }
  co_await setLike(top->ino, path, info, rightsOf(local, info, *top).mode);
}

Task<Spot> Put::spotOf(const Entry& entry) {
  auto& directory = directories_.at(parentOf(entry.path));
  return remote_.must(remote_.tree().spotIn(directory, baseName(entry.path)), entry.path);
}

Task<HeldInode> Put::makeDirectory(Spot to, std::string path, uint32_t mode) {
  // Its owner must be able to fill it.
  auto made = co_await remote_.answered(remote_.tree().makeDirectory(to, mode | 0700));
  if (made.ok()) co_return kj::mv(*made);
  if (made.err() != Errno::EXIST) failErrno(path, made.err());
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
  if (S_ISREG(entry.info.st_mode)) co_return co_await one(to, entry.path, local);
  if (!S_ISLNK(entry.info.st_mode)) {
    failCommand(kExitPartial, local + ": not a file, directory or symbolic link; skipped");
  }
  co_await remote_.must(copySymlink(remote_.tree(), to, entry.target, entry.info.st_uid),
                        entry.path);
}

}  // namespace dfs
