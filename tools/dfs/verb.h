#pragma once
// What the verbs of `dfs` share: the command's frame, and how they find and reach a cluster.
//
// Thread: main's. Each verb is one file that adds itself to the command line with add...(); the chosen one's action runs after
// parsing and returns the exit code (dfs(1): 0 ok, 1 failed, 2 usage, 3 partial, 4 not found, 5 denied, 6 unreachable, 7 timeout,
// 8 unsafe).

#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/cluster/view.h"
#include "common/net/wire.h"
#include "common/program/cli11.h"
#include "common/program/config.h"
#include "common/program/finder.h"
#include "common/status/cluster.h"

#include <kj/async-io.h>
#include <kj/debug.h>
#include <kj/function.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

#include <functional>
#include <string>
#include <vector>

namespace dfs {

struct Tool {
  CLI::App& app;
  Where where;
  std::function<int()> action;  // of the verb that was chosen

  void setAction(CLI::App* verb, std::function<int()> run) {
    // The command line owns `run` and what it captures, such as the values of the verb's options.
    verb->callback([this, run = kj::mv(run)]() { action = run; });
  }
  CLI::App* addFamily(const char* name, const char* help) {  // a word that a verb must follow
    return app.add_subcommand(name, help)->require_subcommand(1);
  }
};

void addSetup(Tool& tool);
void addSecurity(Tool& tool);
void addStatus(Tool& tool);
void addHealth(Tool& tool);
void addWhere(Tool& tool);
void addFsck(Tool& tool);
void addLost(Tool& tool);
void addSetAside(Tool& tool);
void addTransfer(Tool& tool);
void addFiles(Tool& tool);
void addPast(Tool& tool);
void addQuota(Tool& tool);
void addPolicy(Tool& tool);
void addSnapshot(Tool& tool);
void addSnapshotRun(Tool& tool, CLI::App& snapshot);
void addMirror(Tool& tool);
void addSync(Tool& tool);
void addStats(Tool& tool);
void addTop(Tool& tool);
void addLimit(Tool& tool);
void addBench(Tool& tool);
void addWhy(Tool& tool);
void addLocks(Tool& tool);
void addRemount(Tool& tool);
void addUmount(Tool& tool);
void addGiveUpDisk(Tool& tool);
void addNode(Tool& tool);
void addNodeAdd(Tool& tool, CLI::App& node);
void addClasses(Tool& tool);
void addGroup(Tool& tool);
void addUpgrade(Tool& tool);
void addReplicas(Tool& tool);
void addScrub(Tool& tool);
void addBackup(Tool& tool);
void addServe(Tool& tool);
void addToken(Tool& tool);
void addConfig(Tool& tool);
void addDev(Tool& tool);

CLI::App* addClusterOptions(Tool& tool, CLI::App* verb, bool withPath);
// --root, --nameserver and, withPath, a path inside a mount as an optional argument.

const char* wordOf(MemberState state);  // of a store in a chain, as a JSON value

NodeInfo storeCalled(const View& view, const std::string& word);
// By its name, uuid or number. Throws (not found, usage) unless that means exactly one.

std::set<NodeId> storesInUse(const View& view);  // the members of its chains and stripes

using StoreRenderer = std::string (*)(const std::vector<status::Store>& stores);
void listStores(Tool& tool, CLI::App* verb, StoreRenderer render);
// Makes it a verb that lists the stores of the name server's status, as a table or with --json.

int reportOrder(schema::Admin::OrderResults::Reader answer, bool planOnly, bool hintsAtYes = true);
// Prints the answer and returns the exit code. Throws (unsafe, failed) if the order was refused.

inline constexpr uint64_t kAnswerMs = 30'000;  // how long a command waits for one answer
inline constexpr uint64_t kGlanceMs =
    5'000;  // how long it takes to say that nobody answers, if a person wants no more than to see

class ClusterClient {
  // A connection to the leading name server of a cluster, for one command. Without a leader it is one to any member, which answers
  // status() and nothing else.
 public:
  explicit ClusterClient(const Where& where, uint64_t wholeMs = 0);
  // Throws DISCONNECTED (exit code 6) if it cannot be reached, or else the first question does. `wholeMs`: for all that this client
  // does; 0: no such limit.
  ClusterClient(const std::vector<std::string>& nameservers, kj::AsyncIoContext& io);
  // On the thread's existing event loop, which outlives it.
  ~ClusterClient() noexcept(false);
  KJ_DISALLOW_COPY(ClusterClient);

  void reconnect();  // after the leader has changed; throws as the constructor does
  void acrossFailovers(kj::FunctionParam<void()> questions);
  // Starts them again, a few times, if the leader changes meanwhile. So they must change nothing.
  schema::Admin::Client& admin();
  schema::Group::Client group();
  std::string statusJson();  // Admin.status; asked again if the leader changes meanwhile
  status::Cluster status() { return status::parse<status::Cluster>(statusJson()); }
  kj::WaitScope& scope();
  Env& env();
  void pause(uint64_t ms) { env().clock.timer().afterDelay(ms * kj::MILLISECONDS).wait(scope()); }
  View view();
  View viewWithStripes();
  schema::StoreDoor::Client store(const NodeInfo& node);
  // Throws DISCONNECTED if that daemon cannot be reached.
  template <typename T> capnp::Response<T> ask(capnp::RemotePromise<T> answer) {
    return await(kj::Promise<capnp::Response<T>>(kj::mv(answer)));
  }
  template <typename T> T await(kj::Promise<T> answer) {
    // Throws DISCONNECTED when none comes in kAnswerMs, or the whole time is over.
    return answer.exclusiveJoin(late().then([]() -> T { KJ_UNREACHABLE; })).wait(scope());
  }

 private:
  void link(const std::vector<std::string>& addresses);
  kj::Promise<void> late();

  struct Impl;
  kj::Own<Impl> impl_;
};

}  // namespace dfs
