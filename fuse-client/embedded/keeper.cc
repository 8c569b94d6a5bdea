// The keeper of an embedded cluster: see embedded.h. A process without a loop: it launches, waits and stops.
//
// No signal ends it or its daemons (heedEndSignals() has blocked them here, and nobody waits for them): who ends a session, or all
// processes of a machine, asks each at the same moment, and a mount must still save what was written.

#include "common/host/serving.h"
#include "common/host/stopwatch.h"
#include "common/host/whole_file.h"
#include "common/program/local_daemon.h"
#include "common/text/sentence.h"
#include "fuse-client/embedded/embedded.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <filesystem>
#include <fstream>
#include <map>
#include <vector>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr uint32_t kReadyMsMax = 50'000;
constexpr uint32_t kStopMs = 15'000;
constexpr uint32_t kBackoffMsMin = 100;  // between two starts of a daemon; doubles each time
constexpr uint32_t kBackoffMsMax = 10'000;

class Keeper {
 public:
  explicit Keeper(const std::string& data) : data_(data), run_(socketDirectory(data)) {
    std::ifstream file(run_ + "/shape.json");
    shape_ = nlohmann::json::parse(file);
    // After a power cut the mark may be back.
    creating_ = fs::exists(data_ + "/creating") && !fs::exists(data_ + "/embedded.json");
  }

  void start() {
    stopLeftOver();
    for (uint32_t i = 0; i <= number("stores"); ++i) {
      daemons_.push_back({i == 0 ? "name1" : "store" + std::to_string(i), data_ + "/log"});
      // What an interrupted creation left has never been seen by anybody.
      if (creating_) fs::remove_all(data_ + "/" + daemons_.back().name);
    }
    for (auto& d : daemons_) startOne(d);
    std::string why;
    auto serves = [&]() { return (why = whyNotServing(address("name1.http"))).empty(); };
    KJ_REQUIRE(awaitReady(daemons_, kReadyMsMax, serves), "the name server does not become ready",
               why.c_str());
    if (creating_) {
      replaceFile(data_ + "/embedded.json", shape_.dump() + "\n");
      fs::remove(data_ + "/creating");
      syncDirectory(data_);
      creating_ = false;
    }
    std::ofstream(run_ + "/ready") << getpid() << "\n";
  }

  void tend() {
    // Starts again what has died.
    for (int status; waitpid(-1, &status, WNOHANG) > 0;) {
    }
    for (auto& d : daemons_) {
      auto& backoff = backoffs_[d.name];
      auto sinceStartMs = clock_.ms() - backoff.startedMs;
      if (d.runs()) {
        if (sinceStartMs > kBackoffMsMax) backoff.delayMs = kBackoffMsMin;
        continue;
      }
      if (sinceStartMs < backoff.delayMs) continue;
      KJ_LOG(WARNING, "a daemon has ended and is started again", d.name.c_str());
      backoff.delayMs = kj::min(backoff.delayMs * 2, kBackoffMsMax);
      startOne(d);
    }
  }

  void stop() {
    fs::remove(run_ + "/ready");
    if (daemons_.empty()) return;
    // Stores first: each may still have something to tell the name server.
    for (auto group : {std::span(daemons_).subspan(1), std::span(daemons_).first(1)}) {
      auto survivor = stopDaemons(group, kStopMs, SIGINT);
      if (!survivor.empty()) KJ_LOG(ERROR, "a daemon does not end", survivor.c_str());
    }
  }

  void fail(const std::string& why) { note("failed", why); }

 private:
  struct Backoff {
    uint64_t startedMs = 0;
    uint32_t delayMs = kBackoffMsMin;
  };

  uint32_t number(const char* key) const { return shape_.value(key, 0u); }
  std::string address(const std::string& socket) const { return "unix:" + run_ + "/" + socket; }

  void startOne(LocalDaemon& d) {
    bool isNameServer = d.name == "name1";
    auto data = data_ + "/" + d.name;
    auto argv = isNameServer ? nameServerArgv(d.name, data, number("stores"))
                             : storeArgv(d.name, data, address("name1.sock"));
    argv.insert(argv.end(),
                {"--listen", address(d.name + ".sock"), "--http", address(d.name + ".http")});
    if (isNameServer && creating_)
      addCreateFlags(argv, number("replicas"), number("rootUid"), number("rootGid"));
    d.start(kj::mv(argv), /*sigintOnly=*/true);
    backoffs_[d.name].startedMs = clock_.ms();
    notePids();
  }

  void notePids() {
    auto pids = nlohmann::json::array();
    for (auto& d : daemons_) pids.push_back({d.process.pid, d.process.born});
    note("pids.json", pids.dump());
  }

  void note(const std::string& name, const std::string& text) {
    // For others of this machine. A full disk may have no room for it, and the cluster starts all the same: who wants to free some needs it.
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { replaceFile(run_ + "/" + name, text); })) {
      KJ_LOG(WARNING, "a note cannot be written", *e);
    }
  }

  void stopLeftOver() {
    // Of a keeper that was killed: its daemons run on and hold the data.
    std::ifstream file(run_ + "/pids.json");
    auto pids = nlohmann::json::parse(file, nullptr, false);
    if (!pids.is_array()) return;
    for (auto& entry : pids) {
      ProcessId process{entry[0].get<pid_t>(), entry[1].get<uint64_t>()};
      KJ_REQUIRE(stopProcess(process, kStopMs, SIGINT), "a daemon of an earlier start does not end",
                 process.pid);
    }
  }

  const std::string data_;
  const std::string run_;
  nlohmann::json shape_;
  bool creating_ = false;
  std::vector<LocalDaemon> daemons_;         // the name server first
  std::map<std::string, Backoff> backoffs_;  // by name
  Stopwatch clock_;
};

}  // namespace

int keepEmbedded(const std::string& data, int) {
  // The inherited lock is simply kept until the end.
  sigset_t children;
  sigemptyset(&children);
  sigaddset(&children, SIGCHLD);
  sigprocmask(SIG_BLOCK, &children, nullptr);
  Keeper keeper(data);
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { keeper.start(); })) {
    KJ_LOG(ERROR, "the embedded cluster does not start", *e);
    keeper.stop();
    keeper.fail(sentenceOf(*e));
    return 1;
  }
  int users;
  KJ_SYSCALL(users = open((data + "/users.lock").c_str(), O_RDWR | O_CLOEXEC));
  kj::AutoCloseFd own(users);
  while (flock(users, LOCK_EX | LOCK_NB) != 0) {
    keeper.tend();
    timespec fifth{0, 200'000'000};
    sigtimedwait(&children, nullptr, &fifth);
  }
  keeper.stop();
  return 0;
}

}  // namespace dfs
