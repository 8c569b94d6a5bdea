// dfs locks: who has locked which files, and who waits for that.

#include "common/posix/file_lock.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"

#include <kj/debug.h>
#include <sys/stat.h>
#include <nlohmann/json.hpp>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

using OrderedJson = nlohmann::ordered_json;

struct ListedLock {
  uint64_t ino;
  std::string path, host, mount;
  int64_t pid;
  std::string call, kind;
  uint64_t start;
  std::optional<uint64_t> end;  // none: to the end of the file, however far
  bool waiting;
  std::string since;
  std::optional<uint32_t> uid;  // none: its mount or the name server is too old to tell
};

std::string rangeText(const ListedLock& lock) {
  if (!lock.end) return lock.start == 0 ? "all" : std::to_string(lock.start) + "-";
  return std::to_string(lock.start) + "-" + std::to_string(*lock.end);
}

ListedLock listedLock(schema::Admin::Lock::Reader lock, const std::string& path) {
  return {.ino = lock.getIno(),
          .path = path,
          .host = lock.getHost().cStr(),
          .mount = lock.getMount().cStr(),
          .pid = lock.getPid(),
          .call = lock.getFlock() ? "flock" : "fcntl",
          .kind = lock.getWrite() ? "write" : "read",
          .start = lock.getStart(),
          .end = lock.getEnd() < kLockEnd ? std::optional(lock.getEnd()) : std::nullopt,
          .waiting = lock.getWaiting(),
          .since = isoTime(static_cast<int64_t>(lock.getSinceMs() / 1000)),
          .uid = lock.getUid() == kUnknownUid ? std::nullopt : std::optional(lock.getUid())};
}

OrderedJson locksJson(const std::vector<ListedLock>& locks) {
  auto list = OrderedJson::array();
  OwnerNames owners;
  for (auto& lock : locks) {
    list.push_back({{"ino", lock.ino},
                    {"path", lock.path},
                    {"host", lock.host},
                    {"mount", lock.mount},
                    {"pid", lock.pid},
                    {"call", lock.call},
                    {"kind", lock.kind},
                    {"start", lock.start},
                    {"end", lock.end ? OrderedJson(*lock.end) : OrderedJson()},
                    {"waiting", lock.waiting},
                    {"since", lock.since},
                    {"uid", lock.uid ? OrderedJson(*lock.uid) : OrderedJson()},
                    {"user", lock.uid ? OrderedJson(owners.user(*lock.uid)) : OrderedJson()}});
  }
  return list;
}

std::vector<ListedLock> allLocks(ClusterClient& cluster, uint64_t only) {
  // only: an inode; 0: all.
  std::vector<ListedLock> all;
  uint64_t above = only == 0 ? 0 : only - 1;
  for (;;) {
    auto request = cluster.admin().locksRequest();
    request.setAbove(above);
    request.setLocksMax(only == 0 ? 0 : 1);
    auto answer = cluster.ask(request.send());
    std::string path;
    for (auto lock : answer.getLocks()) {
      if (lock.getIno() != above) path = lock.getPath().cStr();
      above = lock.getIno();
      if (only == 0 || above == only) all.push_back(listedLock(lock, path));
    }
    if (answer.getAtEnd() || answer.getLocks().size() == 0 || only != 0) return all;
  }
}

void printLocks(const std::vector<ListedLock>& locks) {
  if (locks.empty()) {
    std::cout << "no file is locked\n";
    return;
  }
  std::vector<Cells> rows{
      {"CALL", "KIND", "STATE", "RANGE", "PID", "SINCE", "USER", "MOUNT", "PATH"}};
  OwnerNames owners;
  for (auto& lock : locks) {
    auto path = lock.path;
    auto place = lock.host + ":" + lock.mount;
    if (path.empty()) path = "(removed, inode " + std::to_string(lock.ino) + ")";
    rows.push_back({lock.call, lock.kind, lock.waiting ? "waits" : "held", rangeText(lock),
                    std::to_string(lock.pid), lock.since, lock.uid ? owners.user(*lock.uid) : "",
                    place, path});
  }
  std::cout << tableText(kj::mv(rows));
}

uint64_t lockedInode(ClusterClient& cluster, const Where& where) {
  // 0: of a directory, or none was named: everything. REQUIRES: the cluster answers, or stat() may not.
  if (where.path.empty()) return 0;
  if (where.root.empty() && where.nameservers.empty()) {
    auto place = placeOf(where.path);
    struct stat st {};
    KJ_SYSCALL(stat(place.c_str(), &st), where.path.c_str());
    return S_ISDIR(st.st_mode) ? 0 : st.st_ino;
  }
  auto request = cluster.admin().resolveRequest();
  request.setPath(kj::StringPtr(where.path.c_str()).asBytes());
  auto answer = cluster.ask(request.send());
  if (answer.getErr() != Errno::OK) failCommand(kExitNotFound, "there is no " + where.path);
  auto attr = answer.getAttr();
  return attr.getKind() == schema::Kind::DIRECTORY ? 0 : attr.getIno();
}

}  // namespace

void addLocks(Tool& tool) {
  auto json = std::make_shared<bool>(false);
  auto verb = addClusterOptions(
      tool, tool.app.add_subcommand("locks", "List file locks, their holders and waiters"), true);
  verb->add_flag("--json", *json, "Print JSON: {\"schema\": 1, \"locks\": [...]}");
  verb->footer(
      "Given a file, shows the locks on that file; given a directory or no path, all locks in the "
      "cluster.\n"
      "Example:\n"
      "  dfs locks /mnt/dfs\n"
      "  dfs locks /mnt/dfs/locks/nightly --json");
  tool.setAction(verb, [&tool, json]() {
    ClusterClient cluster(tool.where, kGlanceMs);
    auto locks = allLocks(cluster, lockedInode(cluster, tool.where));
    if (*json) {
      std::cout << dumped(OrderedJson{{"schema", 1}, {"locks", locksJson(locks)}}) << "\n";
    } else {
      printLocks(locks);
    }
    return kExitOk;
  });
}

}  // namespace dfs
