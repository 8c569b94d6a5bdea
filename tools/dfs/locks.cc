// dfs locks: who has locked which files, and who waits for that.

#include "common/posix/file_lock.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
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

std::string timeText(uint64_t ms) {
  return isoTime(static_cast<int64_t>(ms / 1000));
}

std::string rangeText(const OrderedJson& lock) {
  auto start = lock["start"].get<uint64_t>();
  if (lock["end"].is_null()) return start == 0 ? "all" : std::to_string(start) + "-";
  return std::to_string(start) + "-" + std::to_string(lock["end"].get<uint64_t>());
}

OrderedJson jsonOf(schema::Admin::Lock::Reader lock, const std::string& path) {
  OrderedJson end = nullptr;  // to the end of the file, however far
  if (lock.getEnd() < kLockEnd) end = lock.getEnd();
  return {{"ino", lock.getIno()},
          {"path", path},
          {"host", lock.getHost().cStr()},
          {"mount", lock.getMount().cStr()},
          {"pid", lock.getPid()},
          {"call", lock.getFlock() ? "flock" : "fcntl"},
          {"kind", lock.getWrite() ? "write" : "read"},
          {"start", lock.getStart()},
          {"end", end},
          {"waiting", lock.getWaiting()},
          {"since", timeText(lock.getSinceMs())}};
}

OrderedJson allLocks(ClusterClient& cluster, uint64_t only) {
  // only: an inode; 0: all.
  auto all = OrderedJson::array();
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
      if (only == 0 || above == only) all.push_back(jsonOf(lock, path));
    }
    if (answer.getAtEnd() || answer.getLocks().size() == 0 || only != 0) return all;
  }
}

void printLocks(const OrderedJson& locks) {
  if (locks.empty()) {
    std::cout << "no file is locked\n";
    return;
  }
  std::vector<Cells> rows{{"CALL", "KIND", "STATE", "RANGE", "PID", "SINCE", "MOUNT", "PATH"}};
  for (auto& lock : locks) {
    auto path = lock["path"].get<std::string>();
    auto place = lock["host"].get<std::string>() + ":" + lock["mount"].get<std::string>();
    if (path.empty()) path = "(removed, inode " + std::to_string(lock["ino"].get<uint64_t>()) + ")";
    rows.push_back({lock["call"], lock["kind"], lock["waiting"].get<bool>() ? "waits" : "held",
                    rangeText(lock), lock["pid"].dump(), lock["since"], place, path});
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
  verb->callback([&tool, json]() {
    tool.action = [&tool, json]() {
      ClusterClient cluster(tool.where, kGlanceMs);
      auto locks = allLocks(cluster, lockedInode(cluster, tool.where));
      if (*json) {
        std::cout << dumped(OrderedJson{{"schema", 1}, {"locks", locks}}) << "\n";
      } else {
        printLocks(locks);
      }
      return kExitOk;
    };
  });
}

}  // namespace dfs
