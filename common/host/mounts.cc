#include "common/host/mounts.h"

#include "common/host/mount_table.h"
#include "common/host/stopwatch.h"
#include "common/host/subprocess.h"
#include "common/text/split.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>
#include <sstream>
#include <thread>
#include <vector>

namespace dfs {
namespace {

constexpr int kSymlinksMax = 40;  // as the kernel
constexpr uint64_t kDetachPatienceMs = 3'000;

std::vector<MountLine> visible(const std::map<int, int>& parents, std::map<int, MountLine>& mounts) {
  // What lies below a later mount keeps its line, and no path leads to it. So each path is walked as the kernel does: from the
  // root, and wherever a mount lies on the one that was reached, into that.
  std::map<std::pair<int, std::string>, int> children;  // by the mount that it lies in, and its directory
  for (auto& [id, mount] : mounts) {
    int parent = parents.at(id);
    bool known = parent != id && mounts.count(parent) > 0;
    children[{known ? parent : 0, mount.point}] = id;
  }
  std::vector<MountLine> found;
  for (auto& [id, mount] : mounts) {
    int reached = 0;
    auto enter = [&](const std::string& directory) {
      for (auto c = children.find({reached, directory}); c != children.end();
           c = children.find({reached, directory})) {
        reached = c->second;
      }
    };
    enter("/");
    for (size_t end = 1; mount.point != "/" && end != std::string::npos;) {
      end = mount.point.find('/', end + 1);
      enter(mount.point.substr(0, end));
    }
    if (reached == id) found.push_back(kj::mv(mount));
  }
  return found;
}

std::vector<MountLine> allMounts() {
  // Those that a path leads to: one at most for each directory.
  std::map<int, int> parents;  // the mount that each lies in
  std::map<int, MountLine> mounts;
  std::ostringstream text;
  text << std::ifstream("/proc/self/mountinfo").rdbuf();
  for (auto& [id, parent, mount] : parseMountInfo(text.str())) {
    parents[id] = parent;
    mounts[id] = kj::mv(mount);
  }
  return visible(parents, mounts);
}

bool isAtOrBelow(const std::string& path, const std::string& point) {
  if (point == "/") return true;
  return path.starts_with(point) && (path.size() == point.size() || path[point.size()] == '/');
}

kj::Maybe<MountLine> dfsHolding(const std::vector<MountLine>& all, const std::string& path) {
  kj::Maybe<MountLine> found;
  size_t longest = 0;
  for (auto& m : all) {
    if (!isAtOrBelow(path, m.point) || m.point.size() < longest) continue;
    longest = m.point.size();
    if (m.isDfs()) {
      found = m;
    } else {
      // Another file system lies over it, or below it and nearer to the path.
      found = nullptr;
    }
  }
  return found;
}

bool leadsThroughDfs(const std::vector<MountLine>& all, const std::string& path) {
  return std::ranges::any_of(all, [&](auto& m) { return m.isDfs() && isAtOrBelow(path, m.point); });
}

int detachInChild(const MountLine& mount, int flags, const Patience& goesOn) {
  // No signal ends the kernel's wait for the reply to DESTROY, so a thread would keep this process
  // from exiting.
  constexpr useconds_t kLookUs = 2'000;
  pid_t pid = fork();
  if (pid < 0) return errno;
  if (pid == 0) {
    close_range(0, ~0U, 0);
    _exit(umount2(mount.point.c_str(), flags) == 0 ? 0 : errno);
  }
  auto isDetached = [&mount]() {
    auto now = mountedAt(mount.point).orDefault(MountLine());
    return now.major != mount.major || now.minor != mount.minor;
  };
  for (Stopwatch waited;; usleep(kLookUs)) {
    int status = 0;
    pid_t ended = waitpid(pid, &status, WNOHANG);
    if (ended == pid) return WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
    if (ended < 0) return isDetached() ? 0 : EBUSY;  // SIGCHLD is ignored
    bool isPatient = goesOn ? goesOn(waited.ms()) : waited.ms() < kDetachPatienceMs;
    if (!isPatient && isDetached()) break;
  }
  std::thread([pid]() { waitpid(pid, nullptr, 0); }).detach();
  return 0;
}

}  // namespace

std::string mountPath(const std::string& given, const LinkCheck& check) {
  // As the kernel walks a path, but that it stops to look where a mount of DFS begins. (The mount's root itself is safe: that it
  // is no link the kernel knows without asking.)
  std::error_code ec;
  auto whole = given;
  if (!given.starts_with("/")) whole = std::filesystem::current_path(ec).string() + "/" + given;
  auto all = allMounts();
  auto words = split(whole, '/');
  std::deque<std::string> parts(words.begin(), words.end());
  std::string path;  // empty: the root
  int links = 0;
  while (!parts.empty()) {
    auto part = parts.front();
    parts.pop_front();
    if (part == ".") continue;
    if (part == "..") {
      path.erase(path.empty() ? 0 : path.rfind('/'));
      continue;
    }
    auto next = path + "/" + part;
    char target[PATH_MAX];
    ssize_t n = -1;
    if (!leadsThroughDfs(all, next) && links < kSymlinksMax) {
      n = readlink(next.c_str(), target, sizeof target);
    }
    if (n <= 0) {
      path = next;
      continue;
    }
    ++links;
    std::string link(target, static_cast<size_t>(n));
    if (check) check(next, link);
    if (link.starts_with("/")) path.clear();
    auto more = split(link, '/');
    parts.insert(parts.begin(), more.begin(), more.end());
  }
  return path.empty() ? "/" : path;
}

kj::Maybe<MountLine> mountedAt(const std::string& path) {
  for (auto& mount : allMounts()) {
    if (mount.point == path) return kj::mv(mount);
  }
  return nullptr;
}

kj::Maybe<MountLine> dfsMountHolding(const std::string& path) {
  return dfsHolding(allMounts(), path);
}

std::vector<MountLine> dfsMounts() {
  std::vector<MountLine> found;
  std::set<std::pair<uint32_t, uint32_t>> seen;
  for (auto& mount : allMounts()) {
    if (mount.isDfs() && seen.insert({mount.major, mount.minor}).second) found.push_back(kj::mv(mount));
  }
  return found;
}

std::string backingDeviceDirectory(uint64_t device) {
  // Without the suffix, the name is that of the block device itself.
  return "/sys/class/bdi/" + std::to_string(major(device)) + ":" + std::to_string(minor(device)) +
         (major(device) == 0 ? "" : "-fuseblk");
}

void pinMountNamespace() {
  // The descriptors of an exiting process are released together, before the unmounts that this causes.
  [[maybe_unused]] static const int kept = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
}

std::string instanceOfMount(uint64_t device) {
  // Each FUSE mount has a device for its read-ahead, as long as its superblock lives. sysfs reuses no inode number.
  struct stat st {};
  if (stat(backingDeviceDirectory(device).c_str(), &st) != 0) return "";
  std::string boot;
  std::getline(std::ifstream("/proc/sys/kernel/random/boot_id"), boot);
  return boot + "/" + std::to_string(st.st_ino);
}

bool isMountedAnywhere(const MountLine& mount) {
  return !instanceOfMount(makedev(mount.major, mount.minor)).empty();
}

int detachMount(const std::string& path, bool lazy, const Patience& goesOn) {
  if (geteuid() == 0) {
    int flags = (lazy ? MNT_DETACH : 0) | UMOUNT_NOFOLLOW;
    auto mount = mountedAt(path).orDefault(MountLine());
    if (mount.isDfs() && mount.isOnBlockDevice()) return detachInChild(mount, flags, goesOn);
    return umount2(path.c_str(), flags) == 0 ? 0 : errno;
  }
  KJ_IF_MAYBE(mount, mountedAt(path)) {
    if (mount->owner != geteuid()) return EPERM;
  }
  int code = 0;
  auto failure = kj::runCatchingExceptions([&]() {
    code = awaitExit(spawn({"fusermount3", "-u", lazy ? "-zq" : "-q", "--", path}));
  });
  if (failure != nullptr) return ENOPKG;
  if (code == 0) return 0;
  // It says no number; when it is not in use the reason is that it is somebody else's.
  return lazy ? EPERM : EBUSY;
}

}  // namespace dfs
