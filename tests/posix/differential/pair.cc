#include "tests/posix/differential/pair.h"

#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <sys/xattr.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>

namespace dfs::posix {
namespace {

constexpr int64_t kNearSec = 7200;
constexpr size_t kShownBytesMax = 4 << 20;  // of a file's contents, in its sum

void must(int result, const char* what) {
  if (result == 0) return;
  perror(what);
  exit(2);
}

std::string sumOf(const std::string& path) {
  // FNV-1a is enough: nobody forges these.
  int fd = open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
  if (fd < 0) return strerrorname_np(errno);
  uint64_t sum = 14695981039346656037u;
  static char piece[65536];
  size_t total = 0;
  ssize_t n;
  while (total < kShownBytesMax && (n = read(fd, piece, sizeof piece)) > 0) {
    for (ssize_t i = 0; i < n; ++i) {
      sum = (sum ^ static_cast<unsigned char>(piece[i])) * 1099511628211u;
    }
    total += n;
  }
  std::string text = n < 0 ? strerrorname_np(errno) : std::to_string(sum);
  close(fd);
  return text;
}

std::string attributesOf(const std::string& path) {
  if (!scope.attributes) return "";
  char names[4096];
  ssize_t bytes = llistxattr(path.c_str(), names, sizeof names);
  std::map<std::string, std::string> all;
  for (ssize_t at = 0; at < bytes; at += strlen(names + at) + 1) {
    char value[4096];
    ssize_t size = lgetxattr(path.c_str(), names + at, value, sizeof value);
    all[names + at] = size < 0 ? strerrorname_np(errno) : std::string(value, size);
  }
  std::string text;
  for (auto& [name, value] : all) text += " " + name + "=" + value;
  return text;
}

std::string timeText(const timespec& t, int64_t nowSec) {
  if (std::abs(t.tv_sec - nowSec) < kNearSec) return "now";
  return std::to_string(t.tv_sec) + "." + std::to_string(t.tv_nsec);
}

int containerNamespace() {
  static const int kept = [] {
    auto holder = static_cast<pid_t>(syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0));
    while (holder == 0) pause();
    must(holder < 0 ? -1 : 0, "clone");
    auto directory = "/proc/" + std::to_string(holder);
    for (const char* map : {"/uid_map", "/gid_map"})
      std::ofstream(directory + map) << "12345 12345 2";
    int fd = open((directory + "/ns/user").c_str(), O_RDONLY | O_CLOEXEC);
    kill(holder, SIGKILL);
    waitpid(holder, nullptr, 0);
    return fd;
  }();
  return kept;
}

void inSharingChild(std::function<void()> work) {
  // Nobody can leave a user namespace, or regain capabilities.
  static std::vector<char> stack(1 << 20);
  auto run = [](void* what) {
    (*static_cast<std::function<void()>*>(what))();
    return 0;
  };
  int flags = CLONE_VM | CLONE_FILES | CLONE_VFORK | SIGCHLD;
  int status = -1;
  waitpid(clone(run, stack.data() + stack.size(), flags, &work), &status, 0);
  must(status, "an operation's process");
}

}  // namespace

Scope scope;

const std::vector<User>& users() {
  static const std::vector<User> all = [] {
    if (getuid() != 0) return std::vector<User>{{getuid(), getgid(), {}}};
    std::vector<User> some{
        {0, 0, {}}, {12345, 12345, {}}, {12346, 12346, {12345, 777}}, {12347, 777, {}}};
    if (!scope.groups) return some;
    some.push_back({0, 0, {}, User::Kind::WITHOUT_CAPABILITIES});
    some.push_back({12345, 12345, {}, User::Kind::CONTAINER_ROOT});
    return some;
  }();
  return all;
}

void become(const User& user) {
  if (users().size() == 1) return;
  must(setresuid(0, 0, 0), "setresuid");
  must(setresgid(0, 0, 0), "setresgid");
  must(setgroups(scope.groups ? user.groups.size() : 0, user.groups.data()), "setgroups");
  must(setresgid(user.gid, user.gid, 0), "setresgid");
  must(setresuid(user.uid, user.uid, 0), "setresuid");
}

void runAs(const User& user, const std::function<void()>& work) {
  if (user.kind == User::Kind::PLAIN) {
    become(user);
    work();
    return become(users().front());
  }
  int container = containerNamespace();
  inSharingChild([&]() {
    become(user);
    if (user.kind == User::Kind::CONTAINER_ROOT) {
      must(setresuid(-1, 0, -1), "setresuid");
      must(setns(container, CLONE_NEWUSER), "setns");
      must(setresuid(user.uid, user.uid, user.uid), "setresuid");  // it keeps its capabilities
    } else {
      __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
      std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> none{};
      must(static_cast<int>(syscall(SYS_capset, &header, none.data())), "capset");
    }
    work();
  });
}

std::string outcome(long result) {
  if (result == -1) return strerrorname_np(errno);
  return "ok " + std::to_string(result);
}

std::string describeAttributes(const struct stat& s, int64_t nowSec) {
  char text[256];
  bool sized = S_ISREG(s.st_mode) || S_ISLNK(s.st_mode);
  bool timed = sized || S_ISDIR(s.st_mode);  // what goes through a pipe moves no times on FUSE
  bool device = S_ISCHR(s.st_mode) || S_ISBLK(s.st_mode);
  snprintf(text, sizeof text, "%o %u:%u links %lu size %ld rdev %lu a %s m %s", s.st_mode, s.st_uid,
           s.st_gid, static_cast<unsigned long>(s.st_nlink),
           sized ? static_cast<long>(s.st_size) : 0,
           device ? static_cast<unsigned long>(s.st_rdev) : 0,
           timed && scope.accessTimes ? timeText(s.st_atim, nowSec).c_str() : "",
           timed ? timeText(s.st_mtim, nowSec).c_str() : "");
  return text;
}

std::string describeTree(const std::string& root) {
  // Attributes before contents: reading moves the times of access.
  become(users().front());
  auto now = time(nullptr);
  std::map<std::string, std::string> lines;
  std::vector<std::string> paths{root};
  for (auto& entry : std::filesystem::recursive_directory_iterator(
           root, std::filesystem::directory_options::skip_permission_denied)) {
    paths.push_back(entry.path());
  }
  std::sort(paths.begin(), paths.end());  // directories have orders of their own
  std::map<std::pair<dev_t, ino_t>, std::string> first;
  for (auto& path : paths) {
    struct stat s;
    auto& line = lines[path.substr(root.size())];
    if (lstat(path.c_str(), &s) != 0) {
      line = strerrorname_np(errno);
      continue;
    }
    if (S_ISDIR(s.st_mode)) s.st_atim = {now, 0};  // the walk itself has moved them
    line = describeAttributes(s, now) + attributesOf(path);
    if (S_ISREG(s.st_mode)) line += " contents " + sumOf(path);
    if (S_ISLNK(s.st_mode)) line += " -> " + std::filesystem::read_symlink(path).string();
    auto [same, isNew] =
        first.emplace(std::make_pair(s.st_dev, s.st_ino), path.substr(root.size()));
    if (!isNew) line += " same as " + same->second;
  }
  std::string text;
  for (auto& [path, line] : lines) text += path + ": " + line + "\n";
  return text;
}

}  // namespace dfs::posix
