#pragma once
// Reads blocks from any serving member of their chain, the nearest first.
//
// Thread: the loop's. Owner: StorageClient; the constructor's arguments outlive it.
// Invariant: the data that a call returns has been verified against its checksums in this client.

#include "common/async/background_tasks.h"
#include "common/async/worker_pool.h"
#include "fuse-client/remote/block_source.h"
#include "fuse-client/remote/locality.h"
#include "fuse-client/remote/read_latency.h"
#include "fuse-client/remote/store_calls.h"

namespace dfs {

class StoreReader final : public BlockSource {
 public:
  StoreReader(Env& env, Session& session, StoreCalls& calls, WorkerPool* workers)
      : env_(env), session_(session), calls_(calls), workers_(workers) {}
  // The `workers` verify large replies. If that is null, the loop verifies them.
  KJ_DISALLOW_COPY(StoreReader);

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(BlockId block, uint32_t offset, uint32_t bytes,
                                                 uint64_t viewMin) override;
  kj::Promise<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<BlockRange> blocks,
                                                        uint64_t viewMin) override;
  void connectForSmallReads(ChainId chain) override;

  struct Checksum {
    uint64_t sum;    // The checksum of `bytes` bytes, with zeros beyond the requested range.
    uint32_t bytes;  // A whole number of units.
  };
  Task<std::vector<std::vector<Checksum>>> checksums(std::vector<BlockRange> ranges,
                                                     uint64_t viewMin);
  // Calls StorageDaemon.checksums, once for each store. The checksums for a range either cover it
  // or are empty.

  kj::Promise<Outcome<kj::Array<kj::byte>>> filled(BlockId block, uint32_t validEnd,
                                                   uint64_t viewMin);
  // Returns one bit for each unit of the block, lowest first, which is set if the unit holds more
  // than zeros, or should. Errors are those of read().
  kj::Promise<Outcome<kj::Array<kj::byte>>> lostUnits(BlockId block, uint64_t viewMin);
  // Returns a bitmap like filled(), of the units that no replica can read (B5). These are known
  // after a failed read. The result is empty if there are none.

 private:
  struct Reading {
    BlockId block;
    uint32_t offset;
    uint32_t bytes;
    bool map = false;  // Asks which units are filled, instead of the data.
    uint32_t validEnd = 0;
    bool lost = false;  // Together with `map`, asks which units are lost instead.
  };
  Task<Outcome<kj::Array<kj::byte>>> readLoop(Reading what, uint64_t viewMin);
  Task<Outcome<kj::Array<kj::byte>>> readFrom(NodeId node, Reading what, uint64_t epoch,
                                              uint64_t timeoutMs);
  using Indexes = std::vector<size_t>;  // Indexes into the ranges.
  Task<void> askEachStore(const std::vector<BlockRange>& ranges, uint64_t viewMin,
                          kj::Function<kj::Promise<void>(NodeId, Indexes)> ask);
  Task<kj::Array<kj::Array<kj::byte>>> readAllSmall(std::vector<BlockRange> blocks,
                                                    uint64_t viewMin);
  // The reference arguments of these two belong to the coroutine that awaits them.
  Task<void> readSmallFrom(NodeId node, const std::vector<BlockRange>& blocks, Indexes which,
                           kj::ArrayPtr<kj::Array<kj::byte>> into);
  Task<void> checksumsFrom(NodeId node, const std::vector<BlockRange>& ranges, Indexes which,
                           std::vector<std::vector<Checksum>>& into);
  uint64_t epochOf(BlockId block) const;
  bool isForWorkers(size_t bytes) const;
  std::vector<NodeId> nearestFirst(const ChainInfo& chain, BlockId block);
  // Returns the chain's serving members.
  std::vector<NodeId> readOrder(const ChainInfo& chain, Reading what);
  // Like nearestFirst(), but with slow stores last. Now and then it probes a slow store with the
  // same read.

  Env& env_;
  Session& session_;
  StoreCalls& calls_;
  WorkerPool* const workers_;
  Locality locality_{session_.options().host, session_.options().zone};
  ReadLatency latency_;
  BackgroundTasks tasks_{"work with the storage daemons failed"};
};

}  // namespace dfs
