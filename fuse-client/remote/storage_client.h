#pragma once
// Blocks on the storage daemons: read from any serving member, written at the head, synced at each.
//
// Thread: the loop's. Owner: the Vfs; Session outlives it.
// Invariants:
//   1. A write has one request id through all its tries, and block ids of requests in flight stay
//      within kBlockWindow (C6).
//   2. What a call returns has matched its sums here.
//   3. Everything ends with IO when the session does (S3), and otherwise goes on until it works.
//   4. A sync counts only what every serving member of the chain's epoch has answered.

#include "common/async/gathered.h"
#include "common/base/checksum.h"
#include "fuse-client/remote/block_update.h"
#include "fuse-client/remote/locality.h"
#include "fuse-client/remote/read_latency.h"
#include "fuse-client/remote/request_window.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/store_doors.h"

#include <rpc-schema/storage.capnp.h>

#include <map>
#include <memory>
#include <optional>

namespace dfs {

struct BlockStamp {
  NodeId node;
  uint64_t since = 0;
  uint64_t servedFrom = 0;
  auto operator<=>(const BlockStamp&) const = default;
};

struct WriteStamp {
  // Of one write, for Y3. Equal ones need keeping once.
  ChainId chain;
  uint64_t epoch = 0;
  std::vector<BlockStamp> members;
  auto operator<=>(const WriteStamp&) const = default;
};

struct Written {
  WriteStamp stamp;
  // With all that was answered on its chain and in its epoch before it was sent.
  bool synced = false;
};

using SyncStamps = std::map<ChainId, std::vector<BlockStamp>>;

bool covered(const WriteStamp& write, const SyncStamps& sync);
// Y3: a member that answered the sync has the `since` that it had at the write, and has served since
// the write's epoch or longer.

class StorageClient final : private kj::TaskSet::ErrorHandler {
 public:
  StorageClient(Env& env, Session& session);
  ~StorageClient() noexcept(false);
  KJ_DISALLOW_COPY(StorageClient);

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(BlockId block, uint32_t offset, uint32_t bytes,
                                                 uint64_t viewMin);
  // Shorter than asked for: never written beyond. NO_BLOCK: no serving member has it (C9). IO: every
  // copy is bad, or the session ended. The result may own an RPC message: free it on the loop's thread.

  struct SmallBlock {
    BlockId block;
    uint32_t bytes;
  };
  kj::Promise<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<SmallBlock> blocks, uint64_t viewMin);
  // From their beginning, kReadBytesMax together, each store asked once. Empty: ask for that one by read().

  kj::Promise<Outcome<kj::Array<kj::byte>>> filled(BlockId block, uint32_t validEnd,
                                                   uint64_t viewMin);
  // One bit for each unit of it, lowest first: whether it holds more than zeros, or should. Errors as of read().
  kj::Promise<Outcome<kj::Array<kj::byte>>> lostUnits(BlockId block, uint64_t viewMin);
  // Likewise: whether no replica can read it (B5). Known after a failed read; empty if there is none.

  kj::Promise<Outcome<Written>> write(BlockUpdate update);
  // Its data lives until it resolves. One at a time for a block: the caller's work. REQUIRES: not
  // dropped while somebody may write the block again. NO_SPACE: nothing was done. NO_BLOCK: likewise,
  // because of lost bytes (B5, H6). NOT_SUP: it is not plain, and plain ones must do its work.
  bool sharesUnits() const;  // the cluster's format allows `base` and `allocate` (B9)

  kj::Promise<Outcome<SyncStamps>> sync(std::vector<ChainId> chains);
  // All that was answered on these chains before this call is on every serving member's disk.

  bool roomy(ChainId chain);
  bool roomyAnywhere();
  // All members of the chain, or some daemons and none that denied it, have said in the last kRoomyForMs
  // that they have plenty of room: a write need not be expected to fail.

  struct Counts {
    uint64_t calls = 0;  // of each kind, repeats too
    uint64_t bytesRead = 0;
    uint64_t bytesWritten = 0;
  };
  const Counts& counts() const { return counts_; }
  std::string waitsFor() const;
  // "chain 12", or empty: for G5 and `dfs stats`.

 private:
  struct SyncBatch;
  struct SyncOne;
  struct Syncing {
    bool underWay = false;
    kj::Own<SyncBatch> next;
  };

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
  Task<kj::Array<kj::Array<kj::byte>>> readSmallAll(std::vector<SmallBlock> blocks, uint64_t viewMin);
  struct Writing {
    // One try. What it points to lives as long as somebody waits for the answer.
    schema::StorageDaemon::Client head;
    uint64_t epoch;
    const BlockUpdate* update;
    kj::ArrayPtr<const uint64_t> sums;
    uint64_t sequence;
  };
  struct WriteAnswer {
    Errno err = Errno::OK;
    std::vector<BlockStamp> members;
    bool roomy = false;
    bool synced = false;
  };
  static WriteAnswer answerOf(schema::Written::Reader written);
  void fill(schema::Write::Builder write, const Writing& one);
  kj::Promise<WriteAnswer> sendWrite(Writing& one);
  kj::Promise<std::vector<WriteAnswer>> sendSmall(std::vector<Writing*> all);
  kj::Promise<WriteAnswer> tryWrite(const ChainInfo& chain, Writing one, bool isFirstTry);
  Task<Outcome<Written>> writeLoop(BlockUpdate update);
  Task<Outcome<SyncStamps>> syncLoop(std::vector<ChainId> chains);
  using SharedSync = std::shared_ptr<const SyncOne>;  // thousands may wait for the same answer
  kj::Promise<SharedSync> syncNode(NodeId node, std::vector<std::pair<ChainId, uint64_t>> chains);
  Task<void> runSyncs(NodeId node, Syncing& syncing);
  Task<SyncOne> syncCall(NodeId node, std::map<ChainId, uint64_t> chains);

  std::vector<NodeId> readOrder(const ChainInfo& chain, Reading what);
  // Slow stores last; now and then it probes one of them with the same read.
  void fillAt(schema::At::Builder at, uint64_t epoch);
  Task<void> recover(Errno err, uint64_t viewSeen);
  // After WRONG_EPOCH or NOT_LIVE: until there is a reason to try again.
  void noteRoom(const WriteStamp& stamp, bool roomy);
  void noteFull(ChainId id);
  void taskFailed(kj::Exception&& exception) override;

  Env& env_;
  Session& session_;
  StoreDoors doors_;
  std::map<NodeId, Syncing> syncing_;
  uint64_t numberingEra_ = 0;
  RequestWindow window_{kBlockWindow};
  Gathered<std::vector<NodeId>, Writing, WriteAnswer> small_;  // to: the members that they pass, the head first
  Locality locality_{session_.options().host, session_.options().zone};
  std::map<NodeId, uint64_t> roomyUntilMs_;  // 0: it has said the opposite
  std::map<ChainId, uint64_t> plainOnly_;    // the epoch in which its head was of an older release
  ReadLatency latency_;
  Counts counts_;
  kj::TaskSet tasks_;
};

}  // namespace dfs
