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

void refuseClosedSockets(const std::vector<std::string>& nameservers);
// Throws with kExitDenied if all addresses are Unix sockets that this user may not open.

std::set<NodeId> storesInUse(const View& view);  // Returns the members of all chains and stripes.

inline constexpr uint64_t kAnswerMs = 30'000;  // How long a command waits for one reply.
inline constexpr uint64_t kGlanceMs = 5'000;
// The timeout of commands that only show status, so that they soon report that nobody answers.

class ClusterClient {
  // A connection to the leading name server of a cluster, for one command. If there is no leader,
  // it connects to any member, which answers status() and nothing else.
 public:
  explicit ClusterClient(const Where& where, uint64_t wholeMs = 0);
  // If the cluster cannot be reached, the constructor or else the first request throws DISCONNECTED
  // (exit code 6). `wholeMs` limits the total time of all that this client does. Zero means that
  // there is no such limit.
  ClusterClient(const std::vector<std::string>& nameservers, kj::AsyncIoContext& io);
  // Uses the thread's existing event loop, which must outlive the client.
  ~ClusterClient() noexcept(false);
  KJ_DISALLOW_COPY(ClusterClient);

  void reconnect();  // Call it after the leader has changed. Throws as the constructor does.
  void acrossFailovers(kj::FunctionParam<void()> questions);
  // Runs `questions`, and repeats them a few times if the leader changes meanwhile. So they must
  // not change anything.
  schema::Admin::Client& admin();
  schema::Group::Client group();
  std::string statusJson();  // Calls Admin.status, again if the leader changes meanwhile.
  status::Cluster status() { return status::parse<status::Cluster>(statusJson()); }
  kj::WaitScope& scope();
  Env& env();
  void pause(uint64_t ms) { env().clock.sleep(ms).wait(scope()); }
  View view();
  View viewWithStripes();
  schema::StoreDoor::Client store(const NodeInfo& node);
  // Throws DISCONNECTED if that daemon cannot be reached.
  template <typename T> capnp::Response<T> ask(capnp::RemotePromise<T> answer) {
    return await(kj::Promise<capnp::Response<T>>(kj::mv(answer)));
  }
  template <typename T> T await(kj::Promise<T> answer) {
    // Throws DISCONNECTED if no reply arrives within kAnswerMs, or if `wholeMs` has passed.
    return answer.exclusiveJoin(late().then([]() -> T { KJ_UNREACHABLE; })).wait(scope());
  }

 private:
  void link(const std::vector<std::string>& addresses);
  kj::Promise<void> late();

  struct Impl;
  kj::Own<Impl> impl_;
};

}  // namespace dfs
