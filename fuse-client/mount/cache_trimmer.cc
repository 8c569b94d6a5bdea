#include "fuse-client/mount/cache_trimmer.h"

#include "common/host/abstract_socket.h"
#include "common/host/subprocess.h"
#include "fuse-client/vfs/cache_space.h"

#include <dirent.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <filesystem>

namespace dfs {
namespace {

constexpr useconds_t kTrimEveryUs = 200'000;  // more often than a store reports its space
constexpr uint64_t kTrimsPerListing = 25;
constexpr char kKnownCaches[] = "/var/lib/dfs-caches";  // links for the service; see dfs.tmpfiles

struct SegmentFile {
  time_t usedSec;  // a mount also writes to a segment to record its use
  std::string name;
  uint64_t bytes;

  auto operator<=>(const SegmentFile&) const = default;  // NOLINT(modernize-use-nullptr)
};

kj::AutoCloseFd openOwnDirectory(const std::string& path) {
  kj::AutoCloseFd directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  struct stat status {};
  bool isOwn = fstat(directory, &status) == 0 && status.st_uid == geteuid();
  return isOwn ? kj::mv(directory) : kj::AutoCloseFd();
}

std::vector<SegmentFile> segmentsIn(int directory) {
  std::vector<SegmentFile> segments;
  kj::AutoCloseFd copy(openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  auto* entries = fdopendir(copy);
  if (entries == nullptr) return segments;
  copy.release();
  KJ_DEFER(closedir(entries));
  while (const auto* entry = readdir(entries)) {
    struct stat status {};
    if (!disk_cache::isSegmentFile(entry->d_name) ||
        fstatat(directory, entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
      continue;
    segments.push_back({status.st_mtim.tv_sec, entry->d_name,
                        static_cast<uint64_t>(status.st_blocks) * S_BLKSIZE});
  }
  return segments;
}

void enlistWithService(const std::string& directory) {
  // The service also takes over when systemd ends a mount's unit with all its processes.
  auto link = std::string(kKnownCaches) + "/" + kCacheDirectoryPrefix +
              std::to_string(std::hash<std::string>()(directory));
  if (symlink(directory.c_str(), link.c_str()) != 0 && errno != EEXIST) return;
  if (access("/run/systemd/system", F_OK) != 0) return;
  (void)kj::runCatchingExceptions([]() {
    awaitExit(spawn({"systemctl", "start", "--no-block", "dfs-cache-trimmer.service"}));
  });
}

}  // namespace

void trimCache(const std::string& directory) {
  struct statvfs space {};
  if (statvfs(directory.c_str(), &space) != 0) return;
  auto wanted = disk_cache::bytesToLeaveFree(space.f_blocks * space.f_frsize);
  uint64_t freeBytes = space.f_bavail * space.f_frsize;
  if (freeBytes >= wanted) return;
  auto opened = openOwnDirectory(directory);
  auto segments = segmentsIn(opened);
  std::ranges::sort(segments);
  for (auto next = segments.begin(); next != segments.end() && freeBytes < wanted; ++next) {
    if (unlinkat(opened, next->name.c_str(), 0) == 0) freeBytes += next->bytes;
  }
}

void startCacheTrimmer(const std::string& directory) {
  struct stat status {};
  KJ_SYSCALL(stat(directory.c_str(), &status));
  // The trimmer inherits this socket, whose name is therefore taken for as long as it runs.
  auto name = kj::str("dfs-cache-trimmer/", status.st_dev, "/", status.st_ino);
  kj::AutoCloseFd claim;
  if (kj::runCatchingExceptions([&]() { claim = listenAbstract(name.cStr()); }) != nullptr) return;
  kj::AutoCloseFd nowhere(open("/dev/null", O_WRONLY | O_CLOEXEC));
  int code = awaitExit(spawn({"/proc/self/exe", kTrimCache, directory}, {claim, nowhere, nowhere}));
  KJ_REQUIRE(code == 0, "the cache's trimmer has not started", code);
}

int runCacheTrimmer(const std::string& directory) {
  if (pid_t child = fork(); child != 0) return child < 0 ? 1 : 0;
  setsid();
  prctl(PR_SET_NAME, "dfs-cache-trim");
  if (chdir("/") != 0) return 1;
  if (geteuid() == 0) enlistWithService(directory);
  for (uint64_t trims = 1; access(directory.c_str(), F_OK) == 0; ++trims) {
    trimCache(directory);
    if (trims % kTrimsPerListing == 0 && segmentsIn(openOwnDirectory(directory)).empty()) break;
    usleep(kTrimEveryUs);
  }
  return 0;
}

void trimCachesIn(const std::string& parent) {
  for (;; usleep(kTrimEveryUs)) {
    std::error_code failure;  // the directory may appear later
    for (std::filesystem::directory_iterator entry(parent, failure), end; entry != end;
         entry.increment(failure)) {
      if (entry->path().filename().string().starts_with(kCacheDirectoryPrefix))
        trimCache(entry->path());
    }
  }
}

}  // namespace dfs
