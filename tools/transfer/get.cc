#include "tools/transfer/get.h"

#include "common/checksum.h"
#include "common/config.h"
#include "common/limits.h"
#include "common/sentence.h"
#include "tools/dev/command_failure.h"
#include "tools/tree/directory_reader.h"
#include "tools/tree/new_file.h"
#include "tools/tree/rights.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace dfs {
namespace {

uint64_t markOf(const Attr& attr) {
  // The same for the same version of a file: what was received of another one is of no use.
  auto text = kj::str(attr.ino.value, ' ', attr.size, ' ', attr.mtime.sec, ' ', attr.mtime.nsec);
  return checksum(text.asBytes());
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

std::string behindLinks(const std::string& local) {
  // What a person names by a link is the file behind it (/dev/stdout).
  std::error_code ec;
  auto real = std::filesystem::canonical(local, ec);
  return ec ? local : real.string();
}

std::string directoryOf(const std::string& path) {
  auto slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash + 1);
}

}  // namespace

Task<void> Get::all(std::string path, std::string local) {
  auto found = co_await remote_.findAt(path, options_.at, LastLink::FOLLOW, path);
  if (found.isDirectory()) {
    if (!options_.recursive) {
      failCommand(kExitUsage, path + " is a directory; -r copies it with all that is in it");
    }
    if (local == "-") failCommand(kExitUsage, "a directory does not go to standard output");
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
  co_await one(*found, path, local, stream);
  if (!stream) co_await saveNames(remote_.files(), directoryOf(local));
}

Task<void> Get::print(HeldInode file, std::string path) {
  if (file.isDirectory()) failErrno(path, Errno::IS_DIR);
  if (!file.isFile()) failCommand(kExitFailed, path + ": neither file nor directory");
  co_await one(*file, path, "-", true);
}

Task<void> Get::one(Attr attr, std::string path, std::string local, bool stream) {
  auto& vfs = remote_.vfs();
  bool resume = options_.resume && !stream;
  co_await remote_.demand(attr, 4, path);
  if (resume && isThere(local, attr)) {
    progress_.skipped(attr.size);
    co_return;
  }
  auto mark = resume ? markOf(attr) : remote_.env().random.next();
  auto part = stream ? "" : directoryOf(local) + partName(baseName(local), mark);
  if (!resume && !stream) remote_.localTemporaries.insert(part);
  auto acl = co_await remote_.accessList(attr, path);
  auto group = groupFor(directoryOf(local));
  LocalTarget target(remote_.files(), local, part, resume,
                     permissionsOfCopy(guarded(attr), acl, group));
  auto opened = co_await remote_.answered(vfs.open(attr.ino, O_RDONLY, remote_.caller()));
  if (!opened.ok()) failErrno(path, opened.err());
  auto from = kj::min(target.size(), attr.size);
  from -= from % kReadBytesMax;
  progress_.skipped(from);
  Receiving receiving{target, opened->handle, path, from, attr.size};
  co_await receive(receiving);
  auto err = co_await remote_.answered(vfs.release(opened->handle));
  if (err != Errno::OK) failErrno(path, err);
  if (receiving.end < attr.size) {
    failCommand(kExitFailed, path + " became shorter while it was read; repeat it");
  }
  auto info = infoOf(attr, modeOfCopy(guarded(attr), acl, remote_.caller().uid, group));
  co_await target.finish(attr.size, info, options_.preserve, options_.times());
  remote_.localTemporaries.erase(part);
}

Task<void> Get::receive(Receiving& receiving) {
  auto lanes = kj::heapArrayBuilder<kj::Promise<void>>(kPieces);
  for (uint32_t i = 0; i < kPieces; ++i) lanes.add(lane(receiving));
  co_await kj::joinPromises(lanes.finish());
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
  while (!r.stop && r.next < r.end) {
    auto at = r.next;
    auto mine = r.asked++;
    auto bytes = static_cast<uint32_t>(kj::min(r.end - at, uint64_t(kReadBytesMax)));
    r.next += bytes;
    auto data = co_await remote_.answered(remote_.vfs().read(r.handle, at, bytes));
    if (!data.ok()) failErrno(r.path, data.err());
    while (!r.stop && r.turn != mine) co_await r.changed.next();
    if (r.stop) co_return;
    auto got = data->size();
    if (got < bytes) {
      r.end = at + got;
      r.stop = true;
    }
    if (got > 0) co_await r.target.write(at, kj::mv(*data));
    progress_.moved(got);
    ++r.turn;
    r.changed.wake();
  }
}

// --- directories ---

Task<void> Get::tree(HeldInode top, std::string path, std::string local) {
  auto entries = co_await list(top, path);
  for (auto& entry : entries) {
    if (entry.inode->kind == schema::Kind::FILE) progress_.expect(entry.inode->size);
    if (entry.inode->kind != schema::Kind::DIRECTORY) continue;
    auto made = entry.path.empty() ? local : local + "/" + entry.path;
    co_await makeDirectory(*entry.inode, entry.path, made);
  }
  size_t next = 0;
  auto workers = kj::heapArrayBuilder<kj::Promise<void>>(kFilesAtOnce);
  for (uint32_t i = 0; i < kFilesAtOnce; ++i) workers.add(worker(local, entries, next));
  co_await kj::joinPromises(workers.finish());
  // Last, for what is made in a directory moves its times; and from the bottom.
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    if (entry->inode->kind != schema::Kind::DIRECTORY) continue;
    auto directory = local + "/" + entry->path;
    co_await saveNames(remote_.files(), directory);
    if (options_.preserve) co_await setLike(*entry->inode, entry->path, directory);
  }
  co_await saveNames(remote_.files(), directoryOf(local));
}

Task<void> Get::makeDirectory(Attr like, std::string path, std::string local) {
  // Its owner must be able to fill it.
  auto acl = co_await remote_.accessList(like, path);
  auto mode = permissionsOfCopy(guarded(like), acl, groupFor(directoryOf(local))) | 0700;
  if (mkdir(local.c_str(), mode) == 0 || isDirectory(local)) co_return;
  int reason = errno;
  failCommand(exitCodeOf(reason), local + ": " + strerror(reason));
}

Task<void> Get::setLike(Attr directory, std::string path, std::string local) {
  auto acl = co_await remote_.accessList(directory, path);
  // Set-id bits of a directory give nobody anything.
  auto info = infoOf(directory, modeOfCopy(guarded(directory), acl, directory.uid, directory.gid));
  timespec times[2] = {info.st_atim, info.st_mtim};
  bool done =
      chmod(local.c_str(), info.st_mode) == 0 && utimensat(AT_FDCWD, local.c_str(), times, 0) == 0;
  if (done) co_return;
  ++failed_;
  progress_.say("dfs: " + local + ": " + strerror(errno));
}

Task<std::vector<Get::Entry>> Get::list(HeldInode top, std::string path) {
  // A directory before what is in it, so those that are still to be listed lie ahead.
  std::vector<Entry> entries;
  entries.push_back({"", top});
  for (size_t at = 0; at < entries.size(); ++at) {
    if (!entries[at].inode.isDirectory()) continue;
    auto inside = at == 0 ? "" : entries[at].path + "/";
    DirectoryReader reader(remote_.tree(), entries[at].inode);
    for (;;) {
      auto page = co_await remote_.must(reader.next(kDirEntriesPerAnswerMax), path + "/" + inside);
      if (page.empty()) break;
      for (auto& one : page) entries.push_back({inside + one.name, kj::mv(one.inode)});
    }
  }
  co_return kj::mv(entries);
}

Task<void> Get::worker(std::string local, std::vector<Entry>& entries, size_t& next) {
  while (next < entries.size()) {
    auto& entry = entries[next++];
    if (entry.inode->kind == schema::Kind::DIRECTORY) continue;
    progress_.name(entry.path);
    auto failure = co_await attempt(kj::Promise<void>(entryTo(entry, local + "/" + entry.path)));
    entry.inode = HeldInode(remote_.vfs(), *entry.inode, 0);  // the Vfs may forget it
    KJ_IF_MAYBE(e, failure) {
      ++failed_;
      sayOrEnd(kj::mv(*e), progress_, next, entries.size());
    }
  }
}

Task<void> Get::entryTo(const Entry& entry, std::string local) {
  if (entry.inode->kind == schema::Kind::FILE) {
    co_await one(*entry.inode, entry.path, local, false);
    co_return;
  }
  if (entry.inode->kind != schema::Kind::SYMLINK) {
    failCommand(kExitPartial, entry.path + ": neither file, directory nor symbolic link; left out");
  }
  auto target = co_await remote_.answered(remote_.vfs().readlink(entry.inode->ino));
  if (!target.ok()) failErrno(entry.path, target.err());
  auto part = directoryOf(local) + partName(baseName(local), remote_.env().random.next());
  bool made =
      ::symlink(target->c_str(), part.c_str()) == 0 && rename(part.c_str(), local.c_str()) == 0;
  if (made) co_return;
  int reason = errno;
  unlink(part.c_str());
  failCommand(exitCodeOf(reason), local + ": " + strerror(reason));
}

}  // namespace dfs
