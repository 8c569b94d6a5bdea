#pragma once
// Reads blocks from any serving member of their chain, the nearest first.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.
// Invariant: the data that a call returns has matched its sums here.

#include "common/async/background_tasks.h"
#include "fuse-client/remote/locality.h"
#include "fuse-client/remote/read_latency.h"
#include "fuse-client/remote/store_calls.h"

namespace dfs {

class StoreReader final {
 public:
  StoreReader(Env& env, Session& session, StoreCalls& calls)
      : env_(env), session_(session), calls_(calls) {}
  KJ_DISALLOW_COPY(StoreReader);

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(BlockId block, uint32_t offset, uint32_t bytes,
                                                 uint64_t viewMin);
  // Shorter than asked for: never written beyond. NO_BLOCK: no serving member has it (C9). IO: every
  // copy is bad, or the session ended. The result may own an RPC message: free it on the loop's thread.

  struct SmallBlock {
    BlockId block;
    uint32_t bytes;
  };
  Task<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<SmallBlock> blocks, uint64_t viewMin);
  // From their beginning, kReadBytesMax together, each store asked once. Empty: ask for that one by read().
  void connectForSmallReads(ChainId chain);
  // Begins to connect to those of its members that readSmall() would ask.

  kj::Promise<Outcome<kj::Array<kj::byte>>> filled(BlockId block, uint32_t validEnd,
                                                   uint64_t viewMin);
  // One bit for each unit of it, lowest first: whether it holds more than zeros, or should. Errors as of read().
  kj::Promise<Outcome<kj::Array<kj::byte>>> lostUnits(BlockId block, uint64_t viewMin);
  // Likewise: whether no replica can read it (B5). Known after a failed read; empty if there is none.

 private:
  struct Reading {
    BlockId block;
    uint32_t offset;
    uint32_t bytes;
    bool map = false;  // which of its units are filled
    uint32_t validEnd = 0;
    bool lost = false;  // with map: which are lost instead
  };
  Task<Outcome<kj::Array<kj::byte>>> readLoop(Reading what, uint64_t viewMin);
  Task<Outcome<kj::Array<kj::byte>>> readFrom(NodeId node, Reading what, uint64_t epoch,
                                              uint64_t timeoutMs);
  struct SmallRead;
  Task<void> readSmallFrom(NodeId node, SmallRead& all, std::vector<size_t> which);
  std::vector<NodeId> nearestFirst(const ChainInfo& chain, BlockId block);  // its serving members
  std::vector<NodeId> readOrder(const ChainInfo& chain, Reading what);
  // Slow stores last; now and then it probes one of them with the same read.

  Env& env_;
  Session& session_;
  StoreCalls& calls_;
  Locality locality_{session_.options().host, session_.options().zone};
  ReadLatency latency_;
  BackgroundTasks tasks_{"work with the storage daemons failed"};
};

}  // namespace dfs
