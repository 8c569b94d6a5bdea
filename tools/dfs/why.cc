// dfs why: what calls of programs in a mount wait for.
//
// The mount knows which calls it has not answered, the name server who has what they are about. Neither is asked through the tree: that
// may be what hangs.

#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/net/access.h"
#include "common/program/command_failure.h"
#include "common/status/cluster.h"
#include "common/status/mount.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"
#include "tools/dfs/mount_statistics.h"
#include "tools/dfs/verb.h"
#include "tools/files/report.h"
#include "tools/status/store_text.h"

#include <kj/debug.h>
#include <sys/sysmacros.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <memory>
#include <set>
#include <sstream>

namespace dfs {
namespace {

using OrderedJson = nlohmann::ordered_json;

constexpr uint64_t kLookMs = 10;  // at each mount in turn

struct Program {
  int32_t pid = 0;  // 0: it cannot be seen from here
  std::string name;
};

Program programOf(int32_t thread) {
  Program program;
  std::ifstream file("/proc/" + std::to_string(thread) + "/status");
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string key;
    words >> key;
    if (key == "Name:") program.name = line.substr(line.find('\t') + 1);
    if (key == "Tgid:") words >> program.pid;
  }
  return program;
}

std::string lockHolderText(uint32_t uid, const std::string& place, uint32_t pid) {
  auto user = uid == kUnknownUid ? "" : OwnerNames().user(uid) + " on ";
  return user + place + ", process " + std::to_string(pid);
}

class OwnLockWaits {
  // For those who may not ask the name server: the mount does, about their own calls.
 public:
  explicit OwnLockWaits(std::string mountpoint) : mountpoint_(kj::mv(mountpoint)) {}

  std::string reasonOf(const status::PendingRequest& call) {
    if (!waiting_) waiting_ = ask();
    for (auto& one : *waiting_) {
      auto& holder = one.lockHolder;
      if (one.thread != call.thread || one.inode != call.inode || !holder || holder->host.empty())
        continue;
      return "the lock of " +
             lockHolderText(holder->uid.value_or(kUnknownUid), holder->host, holder->pid);
    }
    return "the lock of another program; `dfs locks` as root on a server names it";
  }

 private:
  std::vector<status::PendingRequest> ask() {
    std::vector<status::PendingRequest> all;
    (void)kj::runCatchingExceptions([&]() {  // The mount may have died meanwhile.
      MountStatistics statistics(mountpoint_, kLockHoldersName);
      auto answer = statistics.within(kGlanceMs);
      KJ_IF_MAYBE(text, answer) all = status::parse<status::Mount>(*text).waiting;
    });
    return all;
  }

  const std::string mountpoint_;
  std::optional<std::vector<status::PendingRequest>> waiting_;
};

class Cluster {
  // What the name server of a mount knows. While it does not answer that is the reason.
 public:
  explicit Cluster(const std::string& mountpoint) {
    auto failed = kj::runCatchingExceptions([&]() {
      client_ = kj::heap<ClusterClient>(Where{"", {}, mountpoint}, kGlanceMs);
      auto answer = client_->ask(client_->admin().statusRequest().send());
      recalls_ = status::parse<status::Cluster>(answer.getJson()).recalls;
      view_ = client_->view();
    });
    KJ_IF_MAYBE(e, failed) {
      client_ = nullptr;
      trouble_ = sentenceOf(*e);
      isDenied_ = exitCodeOf(*e) == kExitDenied;
    }
  }

  bool answers() const { return client_.get() != nullptr; }
  bool isDenied() const { return isDenied_; }  // to this user or machine: that is no failure
  const std::string& trouble() const { return trouble_; }

  std::vector<std::string> paths(uint64_t ino) {
    std::vector<std::string> all;
    if (!answers()) return all;
    auto request = client_->admin().pathsRequest();
    request.setIno(ino);
    for (auto path : client_->ask(request.send()).getPaths()) {
      all.push_back(std::string(reinterpret_cast<const char*>(path.begin()), path.size()));
    }
    return all;
  }

  std::string holder(uint64_t ino, const std::vector<std::string>& paths) const {
    // Who is asked to give back what the call is about, or a name in that directory.
    auto concerns = [&](const status::Recall& recall) {
      if (recall.ino == ino) return true;
      auto& path = recall.path;
      return std::any_of(paths.begin(), paths.end(), [&path](auto& above) {
        return path.starts_with(above == "/" ? above : above + "/");
      });
    };
    for (auto& recall : recalls_) {
      if (!concerns(recall)) continue;
      auto& waits = recall.waitsFor;
      return recall.host + " holds an exclusive lease on " + recall.path +
             ", which is being recalled (" + recall.since + "); " +
             (waits.empty() ? "if it does not respond, its session ends after 10 seconds"
                            : "that waits for " + chain(waits, recall.waitsForChain));
    }
    return "";
  }

  std::string lockers(uint64_t ino) {
    auto request = client_->admin().locksRequest();
    request.setAbove(ino - 1);
    request.setLocksMax(1);
    std::string all;
    for (auto lock : client_->ask(request.send()).getLocks()) {
      if (lock.getIno() != ino || lock.getWaiting()) continue;
      auto place = std::string(lock.getHost().cStr()) + ":" + lock.getMount().cStr();
      all += (all.empty() ? "the lock of " : ", ") +
             lockHolderText(lock.getUid(), place, lock.getPid());
    }
    return all;
  }

  std::string chain(const std::string& text, uint32_t id) const {
    // Adds the stores of the chain that the text is about, if any.
    auto found = view_.chain(ChainId(id));
    if (found == nullptr) return text;
    std::string stores;
    for (auto& member : found->members) {
      auto node = view_.node(member.node);
      stores += (stores.empty() ? "" : ", ") + (node == nullptr ? std::string("?") : node->name) +
                " (" + memberStateText(member.state) + ")";
    }
    return text + ": " + stores;
  }

 private:
  kj::Own<ClusterClient> client_;
  std::vector<status::Recall> recalls_;
  View view_;
  std::string trouble_;
  bool isDenied_ = false;
};

std::string reasonOf(const status::PendingRequest& call, const status::Client& client,
                     Cluster& cluster, OwnLockWaits& lockWaits,
                     const std::vector<std::string>& paths) {
  if (call.limited)
    return "a limit on this user or machine; `dfs limit ls` shows it to an administrator";
  auto& stores = client.waitsFor;
  bool attached = client.metadata.attached;
  if (attached && cluster.isDenied()) {
    if (call.request == "lock") return lockWaits.reasonOf(call);
    if (!stores.empty()) return "the stores of " + stores + "; `dfs status` on a server names them";
    return "a reply in transit, or another machine that uses the file; `dfs status` as root on a "
           "server says more";
  }
  if (!attached || !cluster.answers()) {
    auto why =
        cluster.answers() || cluster.isDenied() ? client.metadata.trouble : cluster.trouble();
    return "the name server" + (why.empty() ? "" : ": " + why);
  }
  auto ino = call.inode;
  if (call.request == "lock") {
    auto lockers = cluster.lockers(ino);
    if (!lockers.empty()) return lockers;
  }
  auto holder = cluster.holder(ino, paths);
  if (!holder.empty()) return holder;
  return stores.empty() ? "a reply in transit" : cluster.chain(stores, client.waitsForChain);
}

std::vector<std::string> inMount(const std::vector<std::string>& paths, const MountLine& mount) {
  // Paths of the cluster as they are seen there.
  auto top = mountNoteOf(mount).orDefault(MountNote()).subdir;
  std::vector<std::string> seen;
  for (auto& path : paths) {
    if (path == top || path == "/") {
      seen.push_back(mount.point);
    } else if (top.empty() || path.starts_with(top + "/")) {
      seen.push_back(mount.point + path.substr(top.size()));
    }
  }
  return seen;
}

struct Asked {
  std::string place;  // in a mount; empty: a process was named
  std::set<int32_t> threads;
  bool means(const status::PendingRequest& call, const std::vector<std::string>& paths) const {
    if (place.empty()) return threads.count(call.thread) != 0;
    return std::any_of(paths.begin(), paths.end(), [this](auto& path) {
      return path == place || path.starts_with(place + "/") || place.starts_with(path + "/");
    });
  }
};

struct BlockedCall {
  Program program;
  status::PendingRequest pending;
  std::string path;  // empty: unknown
  std::string waitsFor;
};

std::vector<BlockedCall> callsIn(const MountLine& mount, const status::Mount& statistics,
                                 const Asked& asked) {
  std::vector<BlockedCall> all;
  auto& waiting = statistics.waiting;
  if (waiting.empty()) return all;
  Cluster cluster(mount.point);
  OwnLockWaits lockWaits(mount.point);
  for (auto& call : waiting) {
    auto known = cluster.paths(call.inode);
    auto paths = inMount(known, mount);
    // Without the name server nobody knows which file it is about.
    if (!asked.means(call, paths) && (asked.place.empty() || cluster.answers())) continue;
    all.push_back({programOf(call.thread), call, paths.empty() ? "" : paths.front(),
                   reasonOf(call, statistics.client, cluster, lockWaits, known)});
  }
  return all;
}

std::set<int32_t> threadsOf(const std::string& pid) {
  std::set<int32_t> all;
  std::error_code ec;
  for (auto& entry : std::filesystem::directory_iterator("/proc/" + pid + "/task", ec)) {
    all.insert(atoi(entry.path().filename().c_str()));
  }
  return all;
}

void print(const std::vector<BlockedCall>& calls) {
  if (calls.empty()) std::cout << "no calls are waiting there\n";
  for (auto& [program, pending, path, reason] : calls) {
    std::cout << (program.pid == 0 ? "a program that cannot be seen from here"
                                   : shown(program.name) + " (" + std::to_string(program.pid) + ")")
              << ": " << pending.request << " of "
              << (path.empty() ? "inode " + std::to_string(pending.inode) : shown(path)) << ", for "
              << std::fixed << std::setprecision(1) << static_cast<double>(pending.ms) / 1000
              << " s\n  waits for " << shown(reason) << "\n";
  }
}

void printJson(const std::vector<BlockedCall>& calls) {
  auto all = OrderedJson::array();
  for (auto& [program, pending, path, reason] : calls) {
    all.push_back({{"pid", program.pid},
                   {"program", program.name},
                   {"request", pending.request},
                   {"path", path},
                   {"inode", pending.inode},
                   {"ms", pending.ms},
                   {"waitsFor", reason}});
  }
  std::cout << dumped(OrderedJson{{"schema", 1}, {"calls", all}}) << "\n";
}

std::vector<BlockedCall> waitingCalls(const std::vector<MountLine>& mounts, const Asked& asked) {
  // All are asked at once. Who has found the calls of a process does not wait for a mount that is stopped.
  std::vector<BlockedCall> calls;
  std::vector<std::unique_ptr<MountStatistics>> asking;
  asking.reserve(mounts.size());
  for (auto& mount : mounts) asking.push_back(std::make_unique<MountStatistics>(mount.point));
  size_t left = mounts.size();
  for (uint64_t waited = 0; left > 0 && calls.empty();
       waited += kLookMs * kj::max(left, size_t(1))) {
    for (size_t i = 0; i < mounts.size(); ++i) {
      if (asking[i] == nullptr) continue;
      auto failed = kj::runCatchingExceptions([&]() {
        auto answer = asking[i]->within(kLookMs);
        KJ_IF_MAYBE(text, answer) {
          for (auto& call : callsIn(mounts[i], status::parse<status::Mount>(*text), asked))
            calls.push_back(call);
        } else if (waited >= kGlanceMs) {
          asking[i]->failSilent();
        } else {
          return;
        }
        asking[i] = nullptr;
        --left;
      });
      KJ_IF_MAYBE(e, failed) {
        if (mounts.size() == 1) kj::throwFatalException(kj::mv(*e));
        std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
        asking[i] = nullptr;
        --left;
      }
    }
  }
  return calls;
}

int run(const std::string& what, bool json) {
  Asked asked;
  std::vector<MountLine> mounts;
  bool isNumber = !what.empty() && what.find_first_not_of("0123456789") == std::string::npos;
  if (isNumber) {
    asked.threads = threadsOf(what);
    if (asked.threads.empty())
      failCommand(kExitNotFound,
                  "there is no process " + what + "; a file of that name is ./" + what);
    mounts = dfsMounts();
  } else {
    asked.place = placeOf(what);
    mounts.push_back(KJ_ASSERT_NONNULL(dfsMountHolding(asked.place)));
  }
  auto calls = waitingCalls(mounts, asked);
  if (json) {
    printJson(calls);
  } else {
    print(calls);
  }
  return kExitOk;
}

}  // namespace

void addWhy(Tool& tool) {
  struct Wanted {
    std::string what;
    bool json = false;
  };
  auto wanted = std::make_shared<Wanted>();
  auto verb =
      tool.app.add_subcommand("why", "Explain what a program blocked in a mount is waiting for");
  verb->add_option("what", wanted->what, "Process id, or a path inside the mount")
      ->type_name("PID|PATH")
      ->required();
  verb->add_flag("--json", wanted->json, "Print JSON: {\"schema\": 1, \"calls\": [...]}");
  verb->footer("Example:\n  dfs why 4711\n  dfs why /mnt/dfs/home");
  tool.setAction(verb, [wanted]() { return run(wanted->what, wanted->json); });
}

}  // namespace dfs
