#include "fuse-client/mount/cache_directory.h"

#include "common/async/detached.h"
#include "common/async/worker_pool.h"
#include "common/base/checksum.h"
#include "common/base/shared_bytes.h"
#include "common/host/stopwatch.h"
#include "fuse-client/mount/cache_trimmer.h"
#include "fuse-client/vfs/cache_space.h"

#include <dirent.h>
#include <fcntl.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>
#include <filesystem>
#include <list>

namespace dfs {
namespace {

constexpr uint32_t kThreads = 4;
constexpr uint32_t kHangsMs = 1'000;
constexpr size_t kDirectBytesMin = 256 << 10;
constexpr int kFileFlags = O_NOFOLLOW | O_NONBLOCK | O_NOATIME | O_CLOEXEC;
constexpr char kTagName[] = "CACHEDIR.TAG";
constexpr std::string_view kTagText =
    "Signature: 8a477f597d28d172789f06886806bc55\n"
    "# This directory is the disk cache of a DFS mount. It may be removed at any time.\n";

std::string pathIn(const std::string& parent) {
  return parent + "/" + kCacheDirectoryPrefix + std::to_string(geteuid());
}

kj::AutoCloseFd openPrivate(const std::string& parent) {
  kj::AutoCloseFd directory(
      open(pathIn(parent).c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat status {};
  if (directory.get() < 0 || fstat(directory, &status) != 0) return {};
  bool isPrivate = status.st_uid == geteuid() &&
                   ((status.st_mode & 077) == 0 || fchmod(directory, S_IRWXU) == 0);
  if (isPrivate) return directory;
  directory = nullptr;
  errno = EPERM;
  return {};
}

[[noreturn]] void fail(const std::string& path) {
  auto why = errno == EPERM ? "it must belong to the mount's user" : strerror(errno);
  kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                        kj::str(path.c_str(), ": ", why)));
}

kj::AutoCloseFd openOrCreate(const std::string& parent) {
  auto directory = openPrivate(parent);
  if (directory.get() < 0 && errno == ENOENT) {
    std::error_code ignored;  // mkdir() tells
    std::filesystem::create_directories(parent, ignored);
    if (mkdir(pathIn(parent).c_str(), S_IRWXU) != 0 && errno != EEXIST) fail(pathIn(parent));
    directory = openPrivate(parent);
  }
  if (directory.get() < 0) fail(pathIn(parent));
  return directory;
}

void tagAsCache(int directory) {
  // Backup programs skip such a directory. If the disk is full, a later listing tries again.
  struct stat status {};
  if (fstatat(directory, kTagName, &status, 0) == 0 && status.st_size != 0) return;
  kj::AutoCloseFd tag(
      openat(directory, kTagName, O_WRONLY | O_CREAT | kFileFlags, S_IRUSR | S_IWUSR));
  (void)!write(tag, kTagText.data(), kTagText.size());
}

template <typename Call> bool transfer(int file, uint64_t position, Bytes bytes, Call call) {
  // Large extents bypass the page cache, which holds them for the mount already.
  auto alignment = reinterpret_cast<uintptr_t>(bytes.begin()) | position | bytes.size();
  if (bytes.size() >= kDirectBytesMin && alignment % kUnitBytes == 0 &&
      fcntl(file, F_SETFL, O_DIRECT | O_NOATIME) == 0) {
    bool isWhole = call(0) == static_cast<ssize_t>(bytes.size());
    if (fcntl(file, F_SETFL, O_NOATIME) != 0 || isWhole) return isWhole;
  }
  for (size_t done = 0; done < bytes.size();) {
    auto count = call(done);
    if (count <= 0) return false;
    done += count;
  }
  return true;
}

CacheDisk::Contents readExtents(int directory, const CacheDisk::Read& read) {
  auto data = sharedBytes(read.bytes);
  auto* filledTo = data.begin();
  for (const auto& extent : read.extents) {
    auto into = data.slice(extent.offset, extent.offset + extent.bytes);
    kj::AutoCloseFd file(openat(directory, extent.file.c_str(), O_RDONLY | kFileFlags));
    bool isRead = file.get() >= 0 && transfer(file, extent.position, into, [&](size_t done) {
                    return pread(file, &into[done], into.size() - done,
                                 static_cast<off_t>(extent.position + done));
                  });
    std::fill(filledTo, isRead ? into.begin() : into.end(), 0);
    filledTo = into.end();
  }
  std::fill(filledTo, data.end(), 0);
  auto sums = paddedUnitSums(data);
  return {kj::mv(data), kj::mv(sums)};
}

}  // namespace

struct CacheDirectory::Threads {
  std::atomic<uint32_t> working = 0;
  std::atomic<bool> isEnding = false;
  std::list<Stopwatch> jobs;  // the oldest first
  WorkerPool pool{kThreads, "dfs-cache"};
  BackgroundTasks tasks{"a job of the disk cache failed"};
};

CacheDirectory::CacheDirectory(std::string parent, Trimmer startTrimmer)
    : parent_(kj::mv(parent)), startTrimmer_(startTrimmer), threads_(std::make_unique<Threads>()) {}

CacheDirectory::~CacheDirectory() noexcept(false) {
  threads_->isEnding = true;
  if (!pollUntil(
          kHangsMs, [this]() { return threads_->working == 0; }, 1))
    (void)threads_.release();  // NOLINT(bugprone-unused-return-value): joining them would hang too
}

bool CacheDirectory::hangs() const {
  return !threads_->jobs.empty() && threads_->jobs.front().ms() >= kHangsMs;
}

template <typename Job> auto CacheDirectory::run(Job job) {
  // Detached, because dropping a pool's promise waits for its thread.
  auto& threads = *threads_;
  auto place = threads.jobs.emplace(threads.jobs.end());
  auto done = threads.pool.run([&threads, parent = parent_, job = kj::mv(job)]() {
    ++threads.working;
    KJ_DEFER(--threads.working);
    KJ_REQUIRE(!threads.isEnding, "the mount is ending");
    return job(parent);
  });
  return detached(threads.tasks,
                  done.attach(kj::defer([&threads, place]() { threads.jobs.erase(place); })));
}

kj::Promise<CacheDisk::Listing> CacheDirectory::list() {
  return run([startTrimmer = startTrimmer_](const std::string& parent) {
    auto directory = openOrCreate(parent);
    tagAsCache(directory);
    struct statvfs space {};
    auto* entries = fstatvfs(directory, &space) == 0 ? fdopendir(directory) : nullptr;
    if (entries == nullptr) fail(pathIn(parent));
    directory.release();
    KJ_DEFER(closedir(entries));
    Listing listing{{}, {space.f_blocks * space.f_frsize, space.f_bavail * space.f_frsize}};
    for (errno = 0; const auto* entry = readdir(entries); errno = 0) {
      if (entry->d_type != DT_DIR && strcmp(entry->d_name, kTagName) != 0)
        listing.names.emplace_back(entry->d_name);
    }
    if (errno != 0) fail(pathIn(parent));
    // Without a trimmer, the mount still shrinks the cache at each listing.
    if (startTrimmer != nullptr && std::ranges::any_of(listing.names, disk_cache::isSegmentFile))
      (void)kj::runCatchingExceptions([&]() { startTrimmer(pathIn(parent)); });
    return listing;
  });
}

kj::Promise<void> CacheDirectory::create(std::string file) {
  return run([file = kj::mv(file)](const std::string& parent) {
           auto directory = openOrCreate(parent);
           kj::AutoCloseFd made(openat(directory, file.c_str(),
                                       O_WRONLY | O_CREAT | O_EXCL | kFileFlags,
                                       S_IRUSR | S_IWUSR));
           if (made.get() < 0) fail(pathIn(parent));
           return true;
         })
      .ignoreResult();
}

kj::Promise<void> CacheDirectory::remove(std::string file) {
  return run([file = kj::mv(file)](const std::string& parent) {
           auto directory = openPrivate(parent);
           if ((directory.get() < 0 || unlinkat(directory, file.c_str(), 0) != 0) &&
               errno != ENOENT)
             fail(pathIn(parent));
           return true;
         })
      .ignoreResult();
}

kj::Promise<Errno> CacheDirectory::rename(std::string from, std::string to) {
  return run([from = kj::mv(from), to = kj::mv(to)](const std::string& parent) {
    auto directory = openPrivate(parent);
    bool isDone =
        directory.get() >= 0 && renameat(directory, from.c_str(), directory, to.c_str()) == 0;
    return isDone ? Errno::OK : fromHost(errno);
  });
}

kj::Promise<Errno> CacheDirectory::write(std::string file, std::vector<Write> writes) {
  return run([name = kj::mv(file), writes = kj::mv(writes)](const std::string& parent) {
    auto directory = openPrivate(parent);
    if (directory.get() < 0) return fromHost(errno);
    kj::AutoCloseFd opened(openat(directory, name.c_str(), O_WRONLY | kFileFlags));
    if (opened.get() < 0) return fromHost(errno);
    for (const auto& one : writes) {
      errno = EIO;
      bool isWritten = transfer(opened, one.position, one.data, [&](size_t done) {
        return pwrite(opened, &one.data[done], one.data.size() - done,
                      static_cast<off_t>(one.position + done));
      });
      if (!isWritten) return fromHost(errno);
    }
    return Errno::OK;
  });
}

kj::Promise<std::vector<CacheDisk::Contents>> CacheDirectory::read(std::vector<Read> reads) {
  return run([reads = kj::mv(reads)](const std::string& parent) {
    auto directory = openPrivate(parent);
    std::vector<Contents> all;
    all.reserve(reads.size());
    for (const auto& read : reads) all.push_back(readExtents(directory, read));
    return all;
  });
}

}  // namespace dfs
