// dfs locks: who has locked which files, and who waits for that; breaking a lock.

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/table_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"
#include "tools/status/lock_list.h"

#include <kj/debug.h>
#include <sys/stat.h>
#include <unistd.h>

#include <format>
#include <iostream>
#include <memory>
#include <set>

namespace dfs {
namespace {

struct LocksOptions {
  bool json = false, breaks = false, yes = false, force = false;
  std::optional<uint32_t> pid;
};

std::vector<ListedLock> allLocks(ClusterClient& cluster, uint64_t only) {
  // only: an inode; 0: all.
  std::vector<ListedLock> all;
  uint64_t above = only == 0 ? 0 : only - 1;
  for (;;) {
    auto request = cluster.admin().locksRequest();
    request.setAbove(above);
    request.setLocksMax(only == 0 ? 0 : 1);
    auto answer = cluster.ask(request.send());
    for (auto& lock : listedLocks(answer.getLocks())) {
      above = lock.ino;
      if (only == 0 || above == only) all.push_back(kj::mv(lock));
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
    rows.push_back({lock.call, lock.kind, lock.waiting ? "waits" : "held", lockRangeText(lock),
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

std::vector<ListedLock> locksToBreak(const Where& where, const LocksOptions& options) {
  ClusterClient cluster(where);
  std::vector<ListedLock> locks;
  cluster.acrossFailovers([&]() {
    auto ino = lockedInode(cluster, where);
    if (ino == 0)
      failCommand(kExitUsage,
                  "--break takes the path of a file; `dfs locks` lists the locked ones");
    locks = allLocks(cluster, ino);
  });
  std::erase_if(
      locks, [&](auto& lock) { return lock.waiting || (options.pid && lock.pid != *options.pid); });
  return locks;
}

int breakLocksOf(ClusterClient& cluster, const ListedLock& lock, bool force,
                 std::set<uint64_t>& endedSessions) {
  // All of its owner. Prints the outcome, and returns an exit code.
  auto err = Errno::OK;
  bool evicted = false;
  int tries = 0;
  cluster.acrossFailovers([&]() {  // safe to repeat, because it names the holder
    ++tries;
    auto request = cluster.admin().breakLocksRequest();
    auto holder = request.initHolder();
    holder.setIno(lock.ino);
    holder.setSession(lock.session);
    holder.setOwner(lock.owner);
    holder.setFlock(lock.call == "flock");
    holder.setPid(static_cast<uint32_t>(lock.pid));
    holder.setUid(lock.uid.value_or(kUnknownUid));
    request.setForce(force);
    request.setUid(getuid());
    auto answer = cluster.ask(request.send());
    err = answer.getErr();
    evicted = answer.getEvicted();
  });
  if (evicted) endedSessions.insert(lock.session);
  auto who = "process " + std::to_string(lock.pid) + " on " + shown(lock.host);
  if (err == Errno::OK) {
    std::cout << "broke the lock of " << who
              << (evicted ? "; its mount has lost its session, and so all its locks" : "")
              << std::endl;
    return kExitOk;
  }
  if (err == Errno::CHANGED) {
    std::cerr << "dfs: the lock of " << who << " was released or has changed hands"
              << (tries == 1 ? ", and was not broken" : " during a failover")
              << "; see `dfs locks`\n";
    return kExitFailed;
  }
  std::cerr << std::format(
      "dfs: the mount of {} has not released the lock yet; it may be waiting for a store. --force "
      "ends its session, and all its programs lose their locks\n",
      who);
  return kExitTimeout;
}

int breakListedLocks(const Where& where, const LocksOptions& options) {
  auto locks = locksToBreak(where, options);
  if (locks.empty()) {
    if (options.pid)
      failCommand(kExitNotFound,
                  "process " + std::to_string(*options.pid) + " holds no lock on " + where.path);
    std::cout << shown(where.path) << " is not locked\n";
    return kExitOk;
  }
  printLocks(locks);
  if (!options.yes) {
    std::cout << "These programs will get I/O errors on the file, and may leave it half written."
              << std::endl;
    if (!isOnTerminal()) {
      sayPlanOnly();
      return kExitOk;
    }
    confirm("Break these locks?");
  }
  ClusterClient cluster(where);
  std::set<std::tuple<uint64_t, std::string, uint64_t>> owners;
  std::set<uint64_t> endedSessions;
  int failure = kExitOk;
  bool anyBroken = false;
  for (auto& lock : locks) {
    if (endedSessions.contains(lock.session) ||
        !owners.emplace(lock.session, lock.call, lock.owner).second)
      continue;
    auto code = breakLocksOf(cluster, lock, options.force, endedSessions);
    anyBroken |= code == kExitOk;
    if (code != kExitOk) failure = code;
  }
  return failure != kExitOk && anyBroken ? kExitPartial : failure;
}

}  // namespace

void addLocks(Tool& tool) {
  auto options = std::make_shared<LocksOptions>();
  auto verb = addClusterOptions(
      tool,
      tool.app.add_subcommand("locks", "List file locks, their holders and waiters, or break one"),
      true);
  auto json =
      verb->add_flag("--json", options->json, "Print JSON: {\"schema\": 1, \"locks\": [...]}");
  auto breaks = verb->add_flag("--break", options->breaks,
                               "Release the locks on that file; their holders get I/O errors")
                    ->excludes(json);
  verb->add_option("--pid", options->pid, "Break only the locks of this process")->needs(breaks);
  verb->add_flag("-y,--yes", options->yes, "Do not ask first")->needs(breaks);
  verb->add_flag("--force", options->force,
                 "End the session of a mount that does not give up the lock")
      ->needs(breaks);
  verb->footer(
      "Given a file, shows the locks on that file; given a directory or no path, all locks in the "
      "cluster.\n"
      "Example:\n"
      "  dfs locks /mnt/dfs\n"
      "  dfs locks /mnt/dfs/locks/nightly --json\n"
      "  dfs locks --break /mnt/dfs/locks/nightly");
  tool.setAction(verb, [&tool, options]() {
    if (options->breaks) return breakListedLocks(tool.where, *options);
    ClusterClient cluster(tool.where, kGlanceMs);
    auto locks = allLocks(cluster, lockedInode(cluster, tool.where));
    if (options->json) {
      OwnerNames owners;
      std::cout << locksJson(locks, [&owners](uint32_t uid) { return owners.user(uid); }) << "\n";
    } else {
      printLocks(locks);
    }
    return kExitOk;
  });
}

}  // namespace dfs
