#pragma once
// A command's connection to the name servers and stores of a cluster, for administrative calls.
//
// Thread: main's. Owner: the command.

#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/cluster/view.h"
#include "common/net/wire.h"
#include "common/program/finder.h"
#include "common/status/cluster.h"

#include <kj/async-io.h>
#include <kj/debug.h>
#include <kj/function.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/storage.capnp.h>

#include <set>
#include <string>
#include <vector>

namespace dfs {

void refuseClosedSockets(const std::vector<std::string>& nameservers);  // throws (denied)

std::set<NodeId> storesInUse(const View& view);  // the members of its chains and stripes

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
