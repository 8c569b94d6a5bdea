#pragma once
// Finds the stores in this store's chains with which it cannot exchange data (H4).
//
// The stores are probed in rounds, on separate connections, where no probe waits behind data. Every
// round sends each store a small probe, and one store in turn a padded probe. Only a link that is
// slow with the padded probe gets a bulk probe. A link that answers a round late counts as slow. So
// does one that fails on and off, until it has worked for a while.
//
// Thread: the loop's. Owner: Server.
// Invariant: a reported link is probed until it works, even if no chain leads there any more.

#include "storaged/chain/peers.h"

#include <functional>
#include <optional>

namespace dfs {

class Links {
 public:
  Links(Env& env, ViewKeeper& keeper, Peers& data, std::function<uint64_t()> interfaceBytes);
  // `data` has the connections that updates use. Those to an unreachable store are closed.
  KJ_DISALLOW_COPY(Links);

  std::map<NodeId, LinkFault> faults() const;
  bool isCongested() const;
  // Returns whether this machine has lately moved much data while probes failed.

 private:
  struct Probe {
    uint32_t bytes;
    kj::ForkedPromise<void> answered;
  };
  struct Link {
    uint64_t incarnation = 0;
    LinkFault fault = LinkFault::NONE;
    uint32_t failedRounds = 0;  // in a row
    uint32_t probation = 0;     // The rounds that the link has yet to work after a failure.
    bool flaps = false;         // The link has worked, and failed again during probation.
    uint64_t fastestMs = UINT32_MAX;
    uint64_t nextBulkMs = 0;
    uint64_t paddedMs = 0;  // How long the padded probe took just before the last bulk probe.
    bool bulkFailed = false;
    std::optional<Probe> unanswered;
  };

  Task<void> run();
  void chooseLinks();
  NodeId nextToPad() const;
  Task<void> check(NodeId node, bool padded);
  Task<LinkFault> examine(NodeId node, bool padded);
  LinkFault abandonProbe(NodeId node);
  Task<bool> awaitProbe(Link& link, uint64_t untilMs);
  Task<std::optional<uint64_t>> probe(NodeId node, uint32_t bytes, uint64_t untilMs);
  // Returns the round-trip time in ms, or null if there is no answer by `untilMs`.

  Env& env_;
  ViewKeeper& keeper_;
  Peers& data_;
  Peers own_;
  const std::function<uint64_t()> interfaceBytes_;
  uint64_t congestedUntilMs_ = 0;
  std::map<NodeId, Link> links_;  // Changes only between rounds.
  NodeId padded_;
  kj::Promise<void> running_;
};

}  // namespace dfs
