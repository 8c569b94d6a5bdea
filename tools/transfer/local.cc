#include "tools/transfer/local.h"

#include "common/base/limits.h"
#include "common/host/file_write.h"
#include "common/host/whole_file.h"
#include "common/posix/xattr.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tools/transfer/local_rights.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

namespace dfs {
namespace {

constexpr int kSliceMs = 200;      // a thread waits for a stream no longer at a time

struct Got {
  uint64_t offset = 0;
  size_t bytes = 0;
  int reason = 0;      // errno
  bool again = false;  // a stream has nothing yet
};

Got readStream(int fd, kj::ArrayPtr<kj::byte> into, uint64_t offset) {
  pollfd ready{fd, POLLIN, 0};
  if (poll(&ready, 1, kSliceMs) == 0) return {offset, 0, 0, true};
  auto n = read(fd, into.begin(), into.size());
  if (n < 0 && (errno == EINTR || errno == EAGAIN)) return {offset, 0, 0, true};
  if (n < 0) return {offset, 0, errno, false};
  return {offset, static_cast<size_t>(n), 0, false};
}

Got readExactly(int fd, kj::ArrayPtr<kj::byte> into, uint64_t offset) {
  Got got{offset, 0, 0, false};
  while (got.bytes < into.size()) {
    auto n = pread(fd, into.begin() + got.bytes, into.size() - got.bytes,
                   static_cast<off_t>(offset + got.bytes));
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) got.reason = errno;
    if (n <= 0) break;
    got.bytes += static_cast<size_t>(n);
  }
  return got;
}

Got readFile(int fd, kj::ArrayPtr<kj::byte> into, uint64_t offset) {
  // From the next byte that is no hole, to the next hole or the end of its piece.
  auto data = lseek(fd, static_cast<off_t>(offset), SEEK_DATA);
  if (data >= 0) offset = std::max(offset, static_cast<uint64_t>(data) / kUnitBytes * kUnitBytes);
  if (data < 0 && errno == ENXIO) {
    struct stat st {};
    if (fstat(fd, &st) != 0) return {offset, 0, errno, false};
    return {std::max(offset, static_cast<uint64_t>(st.st_size)), 0, 0, false};
  }
  size_t wanted = std::min<size_t>(into.size(), kWriteBytesMax - offset % kWriteBytesMax);
  auto hole = data < 0 ? data : lseek(fd, data, SEEK_HOLE);
  if (hole > data) {
    auto end = (static_cast<uint64_t>(hole) + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
    wanted = std::min<uint64_t>(wanted, end - offset);
  }
  return readExactly(fd, into.slice(0, wanted), offset);
}

uint64_t dataBytesIn(int fd, uint64_t from, uint64_t to) {
  // Too few if the file system cannot tell.
  uint64_t bytes = 0;
  for (auto at = static_cast<off_t>(from); at < static_cast<off_t>(to);) {
    auto data = lseek(fd, at, SEEK_DATA);
    at = data < 0 ? data : std::min(lseek(fd, data, SEEK_HOLE), static_cast<off_t>(to));
    if (at <= data) break;
    bytes += static_cast<uint64_t>(at - data);
  }
  return bytes;
}

kj::AutoCloseFd openToResume(const std::string& part) {
  // Its name can be predicted, so root discards one that another user may have put there.
  kj::AutoCloseFd file(open(part.c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_NOCTTY));
  struct stat info {};
  if (file.get() < 0 || geteuid() != 0) return file;
  if (fstat(file, &info) == 0 && S_ISREG(info.st_mode) && info.st_uid == 0 && info.st_nlink == 1)
    return file;
  unlink(part.c_str());
  return nullptr;
}

}  // namespace

std::string directoryOf(const std::string& path) {
  return path.substr(0, path.rfind('/') + 1);
}

std::string baseName(const std::string& path) {
  auto end = path.find_last_not_of('/');
  if (end == std::string::npos) return "";
  auto start = path.rfind('/', end);
  auto name = path.substr(start == std::string::npos ? 0 : start + 1,
                          end - (start == std::string::npos ? 0 : start + 1) + 1);
  return name == "." || name == ".." ? "" : name;
}

LocalSource::LocalSource(WorkerPool& pool, const std::string& path) : pool_(pool), path_(path) {
  bool standard = path == "-";
  int fd = standard ? fcntl(0, F_DUPFD_CLOEXEC, 3)
                    : open(ResolvedPath(path, LinkPolicy::SAME_OWNER).get(),
                           O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
  if (fd < 0) failOnPath(path, errno);
  file_ = kj::AutoCloseFd(fd);
  if (fstat(file_, &st_) != 0) failOnPath(path, errno);
  if (S_ISDIR(st_.st_mode)) failOnPath(path, EISDIR);
  // A file's offset that somebody else has moved is where its stream begins.
  if (standard && isFile() && lseek(fd, 0, SEEK_CUR) > 0) st_.st_mode = (st_.st_mode & 07777) | S_IFIFO;
}

bool LocalSource::hasGrown() const {
  struct stat now {};
  return isFile() && fstat(file_, &now) == 0 && now.st_size > st_.st_size;
}

bool LocalSource::changed() const {
  struct stat now {};
  if (!isFile() || fstat(file_, &now) != 0) return false;
  auto differ = [](timespec a, timespec b) {
    return a.tv_sec != b.tv_sec || a.tv_nsec != b.tv_nsec;
  };
  // The ctime shows a write after which the mtime was set back, but moves with the links too.
  return now.st_size != st_.st_size || differ(now.st_mtim, st_.st_mtim) ||
         (differ(now.st_ctim, st_.st_ctim) && now.st_nlink == st_.st_nlink);
}

void LocalSource::seek(uint64_t offset) {
  at_ = offset;
  atEnd_ = false;
}

Task<uint64_t> LocalSource::startOfLastData(uint64_t end, uint64_t bytes) {
  int fd = file_;
  auto start = co_await pool_.run([=]() {
    // Holes can only be searched forwards, so the range is widened until it has enough data.
    for (uint64_t range = bytes; range < end; range *= 2) {
      if (dataBytesIn(fd, end - range, end) >= bytes) return end - range;
    }
    return uint64_t{0};
  });
  co_return start;
}

Task<Chunk> LocalSource::next(const bool& stop) {
  auto turn = co_await turn_.alone();
  if (atEnd_) co_return Chunk{at_, nullptr};
  auto buffer = kj::heapArray<kj::byte>(kWriteBytesMax);
  Chunk chunk;
  size_t filled = 0;
  bool file = isFile();
  int fd = file_;
  chunk.offset = at_;
  size_t room = kWriteBytesMax - at_ % kWriteBytesMax;
  while (filled < room && !stop) {
    auto into = buffer.slice(filled, room);
    auto from = at_;
    auto got = co_await pool_.run(
        [=]() { return file ? readFile(fd, into, from) : readStream(fd, into, from); });
    if (got.reason != 0) failOnPath(path_, got.reason);
    if (got.again && stop) break;
    if (got.again) continue;
    if (file) chunk.offset = got.offset;
    filled += got.bytes;
    at_ = got.offset + got.bytes;
    atEnd_ = got.bytes == 0;
    if (file || atEnd_) break;
  }
  if (filled == 0) co_return Chunk{at_, nullptr};
  chunk.bytes =
      filled == buffer.size() ? kj::mv(buffer) : kj::heapArray(buffer.slice(0, filled).asConst());
  co_return kj::mv(chunk);
}

LocalTarget::LocalTarget(WorkerPool& pool, const std::string& path, const std::string& temporary,
                         bool resume, mode_t mode)
    : pool_(pool), path_(path) {
  if (temporary.empty()) {
    // A pipe that nobody reads is refused, not waited for.
    int fd = path == "-"
                 ? fcntl(1, F_DUPFD_CLOEXEC, 3)
                 : open(ResolvedPath(path).get(), O_WRONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    if (fd < 0) fail(errno);
    file_ = kj::AutoCloseFd(fd);
    if (path != "-" && fcntl(fd, F_SETFL, 0) != 0) fail(errno);
    // A hard link to somebody's file may have taken the stream's place.
    struct stat info {};
    if (path != "-" && (fstat(fd, &info) != 0 || S_ISREG(info.st_mode))) fail(EEXIST);
    return;
  }
  directory_.emplace(directoryOf(path));
  final_ = directory_->child(baseName(path));
  temporary_ = directory_->child(baseName(temporary));
  if (auto old = regularFileAt(final_)) {
    if (int reason = mayReplaceLocal(final_, *old)) fail(reason);
    mode = 0600;  // until it inherits the old file's
  }
  if (resume) file_ = openToResume(temporary_);
  if (file_.get() < 0)
    file_ = kj::AutoCloseFd(open(temporary_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (file_.get() < 0) fail(errno);
  if (!resume) return;
  if (flock(file_, LOCK_EX | LOCK_NB) != 0) {
    failCommand(kExitFailed, path_ + ": another `dfs get --resume` is working on it");
  }
  struct stat st {};
  if (fstat(file_, &st) != 0) fail(errno);
  size_ = static_cast<uint64_t>(st.st_size);
}

void LocalTarget::fail(int reason) const {
  if (reason == EPIPE) failCommand(kExitUnread, path_ + ": nobody reads it any more");
  failOnPath(path_, reason);
}

Task<void> LocalTarget::write(uint64_t offset, kj::Array<kj::byte> bytes) {
  int fd = file_;
  bool stream = temporary_.empty();
  auto data = bytes.asPtr().asConst();
  auto reason = co_await pool_.run(
      [=]() { return stream ? writeAll(fd, data, nullptr) : writeSparse(fd, data, offset); });
  if (reason != 0) fail(reason);
}

int LocalTarget::giveName(const struct stat& like, bool mode, bool times) const {
  timespec both[2] = {like.st_atim, like.st_mtim};
  if (times && futimens(file_, both) != 0) return errno;
  auto wanted = mode ? std::optional<uint32_t>(like.st_mode & 07777) : std::nullopt;
  if (auto old = regularFileAt(final_)) {
    int reason = inheritLocalRights(file_, final_, *old, wanted);
    if (reason == EPERM) {
      if (int failed = overwriteLocal(file_, final_)) return failed;
      // Only its owner may do these.
      if (mode) (void)fchmodat(AT_FDCWD, final_.c_str(), *wanted & 0777, AT_SYMLINK_NOFOLLOW);
      if (times) (void)utimensat(AT_FDCWD, final_.c_str(), both, AT_SYMLINK_NOFOLLOW);
      return unlink(temporary_.c_str()) == 0 ? 0 : errno;
    }
    if (reason != 0) return reason;
  } else if (mode && fchmod(file_, *wanted) != 0) {
    return errno;
  }
  return fsync(file_) == 0 && rename(temporary_.c_str(), final_.c_str()) == 0 ? 0 : errno;
}

Task<void> LocalTarget::finish(uint64_t size, struct stat like, bool mode, bool times) {
  if (temporary_.empty()) co_return;
  int fd = file_;
  auto reason = co_await pool_.run([this, fd, size, like, mode, times]() {
    return ftruncate(fd, static_cast<off_t>(size)) == 0 ? giveName(like, mode, times) : errno;
  });
  if (reason != 0) fail(reason);
}

Task<void> saveNames(WorkerPool& pool, std::string directory) {
  auto reason = co_await pool.run([directory]() { return syncDirectory(directory); });
  if (reason != 0) failOnPath(directory, reason);
}

Acl accessListOf(const std::string& path) {
  kj::byte bytes[kXattrValueBytesMax];
  auto n = getxattr(path.c_str(), kAccessAclName.data(), bytes, sizeof bytes);
  // A file system without such lists has none.
  if (n < 0 && (errno == ENODATA || errno == ENOTSUP)) return Acl();
  if (n < 0) failOnPath(path, errno);
  auto acl = Acl::parse(kj::arrayPtr(bytes, static_cast<size_t>(n)));
  if (!acl.ok()) failOnPath(path, toHost(acl.err()));
  return kj::mv(*acl);
}

uint32_t groupFor(const std::string& directory) {
  struct stat info {};
  bool inherited = stat(directory.empty() ? "." : directory.c_str(), &info) == 0 &&
                   (info.st_mode & S_ISGID) != 0;
  return inherited ? info.st_gid : getegid();
}

}  // namespace dfs
