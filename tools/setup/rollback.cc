#include "tools/setup/rollback.h"

#include "common/host/stopwatch.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "tools/setup/host.h"

#include <kj/debug.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace dfs {

void Rollback::makeDirectories(const std::string& directory) {
  if (std::filesystem::exists(directory)) return;
  makeDirectories(std::filesystem::path(directory).parent_path());
  std::filesystem::create_directory(directory);
  add([directory]() { rmdir(directory.c_str()); });
}

void Rollback::keepFile(const std::string& path) {
  makeDirectories(std::filesystem::path(path).parent_path());
  if (std::filesystem::exists(path)) {
    add([path, text = readWholeFile(path)]() { rewriteFile(path, text); });
  } else {
    add([path]() { std::filesystem::remove(path); });
  }
}

void Rollback::keepEmpty(const std::string& directory) {
  makeDirectories(directory);
  struct stat before {};
  KJ_SYSCALL(stat(directory.c_str(), &before), directory);
  add([directory, before]() {
    struct stat now {};
    KJ_SYSCALL(stat(directory.c_str(), &now), directory);
    KJ_REQUIRE(now.st_dev == before.st_dev && now.st_ino == before.st_ino,
               "this directory was replaced or mounted over meanwhile", directory);
    for (auto& name : entriesOf(directory)) {
      std::filesystem::remove_all(std::filesystem::path(directory) / name);
    }
    KJ_SYSCALL(chown(directory.c_str(), before.st_uid, before.st_gid), directory);
    KJ_SYSCALL(chmod(directory.c_str(), before.st_mode & ALLPERMS), directory);
  });
}

std::string Rollback::run() {
  if (steps_.empty()) return "";
  for (; !steps_.empty(); steps_.pop_back()) {
    auto failure = kj::runCatchingExceptions(steps_.back());
    KJ_IF_MAYBE(e, failure) {
      return "not every step could be undone (" + sentenceOfFailure(*e) +
             "); repeat the command to complete the setup";
    }
  }
  return "the changes were undone";
}

bool waitUntil(uint32_t limitMs, const std::function<bool()>& condition) {
  constexpr uint32_t kPollMs = 100;
  auto check = [&]() {
    throwIfInterrupted();
    return condition();
  };
  return pollUntil(limitMs, check, kPollMs);
}

}  // namespace dfs
