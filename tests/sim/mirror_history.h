#pragma once
// Both sides of a mirror in one simulated cluster. Client 0 is a user, and clients 1 and 2 run the
// sending and the receiving `dfs mirror` command.

#include "common/program/command_failure.h"
#include "tests/sim/random_tree.h"
#include "tools/mirror/source.h"
#include "tools/mirror/verification.h"

namespace dfs {

struct MirrorRecorder final : MirrorObserver {
  kj::Promise<void> diverged(const PathChange& change) override {
    paths.insert(change.path);
    return kj::READY_NOW;
  }
  void keptDiverged(const SnapshotInfo& snapshot) override { kept = snapshot; }
  void differs(const std::string& path, const std::string& how) override {
    paths.insert(path + ": " + how);
  }

  std::set<std::string> paths;
  std::optional<SnapshotInfo> kept;
};

class MirrorCommand {
  // One process of `dfs mirror`. Destroying it kills the process, unless exit() was called first.
 public:
  MirrorCommand(History& c, uint32_t client, const std::string& path)
      : process_(c, client),
        user(c, client),
        directory(user.host, {}, user.find(path), path),
        copy(directory) {}

  void claim(bool force = false) { KJ_REQUIRE(user.end(copy.claim(force))); }
  void exit() { KJ_REQUIRE(user.c.done(120'000, user.vfs.detach())); }

 private:
  struct Process {
    Process(History& history, uint32_t i) : c(history), client(i) {
      c.killClient(client);
      c.startClient(client);
      KJ_REQUIRE(c.passUntil([this]() { return c.client(client).attached; }, 60'000));
    }
    ~Process() { c.killClient(client); }
    History& c;
    uint32_t client;
  };
  Process process_;

 public:
  TreeUser user;
  MirrorDirectory directory;
  MirrorCopy copy;
};

struct MirrorLink {
  // A sender, and the receiver's end of the connection to it.
  MirrorLink(History& c, const std::string& source, Clock& receiverClock, StepOptions options = {})
      : sender(c, 1, source),
        senderEnd(sender.directory.env().clock, *pipe.ends[0], *pipe.ends[0]),
        channel(receiverClock, *pipe.ends[1], *pipe.ends[1]) {
    serving = kj::Promise<bool>(serveMirror(sender.directory, senderEnd, options))
                  .then([this](bool) { pipe.ends[0]->shutdownWrite(); })
                  .eagerlyEvaluate(nullptr);
  }

  kj::TwoWayPipe pipe = kj::newTwoWayPipe();
  MirrorCommand sender;
  MirrorChannel senderEnd, channel;
  kj::Promise<void> serving = nullptr;
};

struct MirrorHistory : History {
  static constexpr StepOptions kEveryStep{.checkpointBytes = 1, .checkpointMs = 0};

  explicit MirrorHistory(uint64_t seed = 7, uint32_t nameservers = 1)
      : History({.stores = 2,
                 .clients = 3,
                 .replicas = 2,
                 .blockBytes = kRandomTreeBlockBytes,
                 .delaysNames = true,
                 .recoversWork = false,
                 .nameservers = nameservers},
                false, seed) {
    configureClient = [](uint32_t client, VfsOptions& options) {
      if (client == 0) return;
      options.isCommand = true;
      adaptForMirror(options);
    };
    create();
    user.emplace(*this, 0);
    user->mkdir("source");
    user->mkdir("copy");
    seal("copy", false);
  }

  void seal(const std::string& path, bool demoted) {
    MirrorCommand command(*this, 2, path);
    kj::Promise<Offsite::Evicted> added =
        command.copy.add({.everySec = 60, .keep = 3, .demoted = demoted});
    KJ_REQUIRE(done(60'000, added.ignoreResult()));
    command.exit();
  }

  struct Sync {
    std::string source = "source", copy = "copy";
    RoundOptions options = {};
    StepOptions steps = {};
    uint64_t killAfterMs = 600'000;
    bool isScheduled = false;
  };
  std::string sync(Sync how) {
    // Runs one round. Returns "" if it has updated the copy, or else "killed", "waits" or the error
    // message.
    MirrorCommand command(*this, 2, how.copy);
    command.claim();
    if (how.isScheduled) command.copy.markScheduled();
    MirrorLink link(*this, how.source, command.directory.env().clock, how.steps);
    how.options.sourcePath = how.source;
    MirrorRound round(command.copy, link.channel, how.options, told);
    auto tried = within(how.killAfterMs, attempt(kj::Promise<RoundResult>(round.run())));
    receivedBytes = link.channel.bytesReceived();
    KJ_IF_MAYBE(ended, tried) {
      command.exit();
      KJ_IF_MAYBE(failure, ended->failure) return sentenceOfFailure(*failure);
      return ended->value.orDefault({}) == RoundResult::UPDATED ? "" : "waits";
    }
    return "killed";
  }
  std::string sync() { return sync(Sync()); }

  bool promote(const std::string& path = "copy", uint64_t killAfterMs = 600'000) {
    MirrorCommand command(*this, 2, path);
    command.claim(true);
    bool ended =
        within<std::optional<SnapshotInfo>>(killAfterMs, command.copy.promote()) != nullptr;
    if (ended) command.exit();
    return ended;
  }

  uint64_t verify(const std::string& source = "source", const std::string& copy = "copy") {
    MirrorCommand command(*this, 2, copy);
    MirrorLink link(*this, source, command.directory.env().clock);
    return command.user.end(verifyMirror(command.directory, link.channel, {source}, told))
        .differences;
  }

  std::optional<MirrorInfo> record(const std::string& path = "copy") {
    auto all = *get(vfs(0).offsite().records({}));
    auto found = std::ranges::find(all.mirrors, user->find(path)->ino, &MirrorInfo::directory);
    return found == all.mirrors.end() ? std::nullopt : std::optional(*found);
  }
  std::vector<std::string> state(const std::string& path) {
    KJ_REQUIRE(done(60'000, vfs(0).syncAll()));
    return comparable(user->scan(*user->end(user->tree.refreshed(user->find(path)))));
  }

  std::optional<TreeUser> user;
  MirrorRecorder told;
  uint64_t receivedBytes = 0;
};

}  // namespace dfs
