#pragma once
// Which of the stores that this one forwards to do not answer it, though the name server has them online (H4).
//
// They are asked every two seconds on connections of their own, where no question waits behind data; all in one round, so that a store
// which reaches nobody says so of all at once.
//
// Thread: the loop's. Owner: Server. Invariant: one that is unreached is asked on, also when no chain leads there any more.

#include "storaged/chain/peers.h"

namespace dfs {

class Links {
 public:
  Links(Env& env, ViewKeeper& keeper, Peers& data);
  // data: the connections that updates take; those to an unreached store are ended.
  KJ_DISALLOW_COPY(Links);

  std::vector<NodeId> unreached() const;

 private:
  using Life = std::pair<NodeId, uint64_t>;  // with its incarnation

  Task<void> run();
  std::vector<Life> toAsk() const;
  kj::Promise<bool> answers(NodeId node);

  Env& env_;
  ViewKeeper& keeper_;
  Peers& data_;
  Peers own_;
  std::map<Life, uint32_t> missed_;  // rounds in a row
  kj::Promise<void> running_;
};

}  // namespace dfs
