#pragma once
// Makes the calls of schema::Fragments, to any store including this one. They have connections of
// their own, so that fragments do not hold up clients' writes.
//
// Thread: the loop's. Owner: ColdData.
// Errors: those that the peer returns, or AGAIN if it is offline or silent. A call that has ended
// or was cancelled sends nothing any more.

#include "storaged/chain/peers.h"
#include "storaged/cold/fragment_store.h"

namespace dfs {

class FragmentClient {
 public:
  FragmentClient(Env& env, ViewKeeper& keeper, FragmentStore& local)
      : env_(env), keeper_(keeper), local_(local), peers_(env, keeper) {}
  KJ_DISALLOW_COPY(FragmentClient);
  void setOwnService(schema::Fragments::Client service) { own_ = kj::mv(service); }

  struct To {
    NodeId node;
    uint64_t epoch;  // The chain's epoch, as the caller saw it when it decided on the call.
  };
  kj::Promise<Outcome<BlockPiece>> read(To to, FragmentRef ref, BlockSpan span);
  // Returns the whole span. Its checksums are passed on unverified.
  kj::Promise<Outcome<Manifest>> manifest(To to, FragmentRef ref);
  kj::Promise<Outcome<FragmentPage>> list(To to, FragmentRef above, BlockId upTo);
  kj::Promise<Outcome<FragmentSummary>> summary(To to, FragmentRef above, BlockId upTo);
  // Fails with NOT_SUP while that store has no digests, which its conversion to format 5 creates
  // (B11).
  kj::Promise<Errno> confirm(To to, FragmentRef above, BlockId upTo, FragmentRanges ranges);
  kj::Promise<Errno> put(To to, FragmentLabel label, Bytes data,
                         FragmentRoom room = FragmentRoom::ANY);
  // The data outlives the call.
  kj::Promise<Errno> seal(To to, FragmentRef ref, bool sealed);
  kj::Promise<Errno> remove(To to, std::vector<FragmentRef> refs);
  kj::Promise<Errno> syncChain(To to, ChainId chain);
  void suspect(BlockId block);  // Reports the block to its chain's head, in the background.

  Task<void> untilQuiet(NodeId node, uint64_t ms);
  // Resolves when the node has answered no call for `ms`, but after six times that at most. Answers
  // to other calls extend the wait, because a saturated link is no fault.
  bool wasLate(NodeId node) { return env_.clock.bootMs() < heard_[node].lateUntilMs; }
  // Returns whether the node was found quiet a moment ago, and has not answered since.

 private:
  using Service = schema::Fragments::Client;
  template <typename Result, typename Send> kj::Promise<Result> call(NodeId node, Send send);
  template <typename Results, typename Make>
  Task<capnp::Response<Results>> inOrder(uint64_t epoch, Make makeRequest);
  Task<Errno> upload(Service service, To to, FragmentLabel label, Bytes data, FragmentRoom room);
  Task<void> untilOffline(NodeId node);

  struct Heard {
    uint64_t lastMs = 0, lateUntilMs = 0;
  };
  Env& env_;
  ViewKeeper& keeper_;
  FragmentStore& local_;
  Peers peers_;
  Service own_ = nullptr;
  uint64_t sequence_ = 0;
  std::map<NodeId, Heard> heard_;
  BackgroundTasks tasks_{"a bad fragment was not reported"};
};

Task<Errno> firstFailure(kj::Vector<kj::Promise<Errno>> calls);
// Waits for all calls to end, and returns the first error among them, or OK.

}  // namespace dfs
