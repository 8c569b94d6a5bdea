#include "fuse-client/remote/store_reader.h"

#include "common/base/checksum.h"
#include "common/net/trust.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kReadPatienceMs = 2'000;  // then another copy is tried
constexpr size_t kWorkerBytesMin = 256 << 10;  // less is verified sooner than a thread is woken

std::vector<StoreReader::Checksum> checksumsIn(schema::StorageDaemon::Checksums::Reader reply,
                                               uint32_t bytes) {
  std::vector<StoreReader::Checksum> all;
  auto units = reply.getUnits();
  uint32_t covered = 0;
  for (auto sum : reply.getSums()) {
    if (covered >= bytes) return {};
    all.push_back({sum, kUnitBytes * (all.size() < units.size() ? units[all.size()] : 1U)});
    covered += all.back().bytes;
  }
  if (reply.getErr() != Errno::OK || covered < bytes) return {};
  return all;
}

}  // namespace

kj::Promise<Outcome<kj::Array<kj::byte>>> StoreReader::read(BlockId block, uint32_t offset,
                                                            uint32_t bytes, uint64_t viewMin) {
  return readLoop({block, offset, bytes}, viewMin);
}

kj::Promise<Outcome<kj::Array<kj::byte>>> StoreReader::filled(BlockId block, uint32_t validEnd,
                                                              uint64_t viewMin) {
  return readLoop({block, 0, kUnitsPerBlock / 8, true, validEnd}, viewMin);
}

kj::Promise<Outcome<kj::Array<kj::byte>>> StoreReader::lostUnits(BlockId block, uint64_t viewMin) {
  return readLoop({block, 0, kUnitsPerBlock / 8, true, 0, true}, viewMin);
}

std::vector<NodeId> StoreReader::nearestFirst(const ChainInfo& chain, BlockId block) {
  // Among equals, blocks spread over the members.
  auto& view = session_.view();
  auto* trust = env_.network.trust();
  locality_.update(view, trust == nullptr ? MachineId() : trust->self());
  std::vector<NodeId> order;
  for (auto& member : chain.members) {
    if (member.state == MemberState::SERVING && view.node(member.node) != nullptr)
      order.push_back(member.node);
  }
  uint64_t hash = block.value * 0x9E3779B97F4A7C15u >> 32;
  if (!order.empty()) std::rotate(order.begin(), order.begin() + hash % order.size(), order.end());
  std::ranges::stable_sort(order, {},
                           [&](NodeId id) { return locality_.distance(*view.node(id)); });
  return order;
}

std::vector<NodeId> StoreReader::readOrder(const ChainInfo& chain, Reading what) {
  auto order = nearestFirst(chain, what.block);
  KJ_IF_MAYBE(slow, latency_.demoteSlow(order, env_.clock.bootMs())) {
    kj::Promise<Outcome<kj::Array<kj::byte>>> probe =
        readFrom(*slow, what, chain.epoch, kReadPatienceMs);
    tasks_.add(attempt(kj::mv(probe)).ignoreResult());
  }
  return order;
}

Task<Outcome<kj::Array<kj::byte>>> StoreReader::readFrom(NodeId node, Reading what, uint64_t epoch,
                                                         uint64_t timeoutMs) {
  bool bulk = what.bytes > kControlBytesMax;
  auto beganMs = env_.clock.bootMs();
  KJ_DEFER(latency_.record(node, beganMs, env_.clock.bootMs()));
  ++calls_.counts().calls;
  auto client = calls_.doors().connectedStorage(node, bulk);
  bool mayNeedPing = client == nullptr || timeoutMs >= StoreDoors::kPingAfterMs;
  if (client == nullptr) {
    client = co_await withTimeout(env_, timeoutMs, calls_.doors().storage(node, bulk));
  }
  auto request = KJ_ASSERT_NONNULL(client).readRequest();
  calls_.fillContext(request.initAt(), epoch);
  request.setBlock(what.block.value);
  request.setOffset(what.offset);
  request.setBytes(what.bytes);
  request.setMap(what.map);
  request.setValidEnd(what.validEnd);
  kj::Promise<capnp::Response<schema::StorageDaemon::ReadResults>> sent = request.send();
  if (mayNeedPing) {
    sent = sent.exclusiveJoin(
        calls_.failOnSilence<capnp::Response<schema::StorageDaemon::ReadResults>>(node, bulk));
  }
  auto answer = co_await withTimeout(env_, timeoutMs, kj::mv(sent));
  auto err = answer.getErr();
  if (err != Errno::OK) co_return err;
  if (what.lost) co_return kj::heapArray<kj::byte>(answer.getLost());
  if (what.map) co_return kj::heapArray<kj::byte>(answer.getFilled());
  auto data = answer.getData();
  if (data.size() > what.bytes) co_return Errno::CORRUPT;
  auto verify = [offset = what.offset, data, sums = answer.getSums()]() {
    return data.size() == 0 || sumsMatch(offset, data, sums);
  };
  bool isIntact = false;
  if (isForWorkers(data.size())) {
    isIntact = co_await workers_->run(verify);
  } else {
    isIntact = verify();
  }
  if (!isIntact) co_return Errno::CORRUPT;
  calls_.counts().bytesRead += data.size();
  // A small read is cheaper to copy than to keep its message and question for.
  if (data.size() <= kControlBytesMax) co_return kj::heapArray<kj::byte>(data);
  co_return kj::arrayPtr(const_cast<kj::byte*>(data.begin()), data.size()).attach(kj::mv(answer));
}

Task<Outcome<kj::Array<kj::byte>>> StoreReader::readLoop(Reading what, uint64_t viewMin) {
  auto block = what.block;
  Backoff backoff(env_, 20, 1000);
  auto era = session_.era();
  uint64_t patienceMs = kReadPatienceMs;
  uint32_t badPasses = 0;
  ChainWaits::Wait waiting(session_.chainWaits(), block.chain(), env_.clock.bootMs());
  for (;;) {
    auto viewWanted = kj::max(viewMin, session_.sessionView());
    co_await session_.viewAtLeast(viewWanted);
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    auto chain = session_.view().chain(block.chain());
    std::vector<NodeId> order;
    uint64_t epoch = 0;
    if (chain != nullptr) {
      order = readOrder(*chain, what);
      epoch = chain->epoch;
    }
    size_t absent = 0, bad = 0;
    Errno moved = Errno::OK;
    for (auto node : order) {
      auto tried = co_await attempt(
          kj::Promise<Outcome<kj::Array<kj::byte>>>(readFrom(node, what, epoch, patienceMs)));
      if (era != session_.era()) co_return Errno::IO;
      KJ_IF_MAYBE(failure, tried.failure) {
        if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
        continue;
      }
      auto& outcome = KJ_ASSERT_NONNULL(tried.value);
      if (outcome.ok()) co_return kj::mv(outcome);
      if (outcome.err() == Errno::NO_BLOCK) {
        ++absent;
      } else if (outcome.err() == Errno::CORRUPT || outcome.err() == Errno::IO) {
        KJ_LOG(WARNING, "a replica of a block cannot be read; trying another", block, node,
               nameOf(outcome.err()));
        ++bad;
      } else if (outcome.err() == Errno::WRONG_EPOCH || outcome.err() == Errno::NOT_LIVE) {
        moved = outcome.err();
        break;
      } else if (outcome.err() == Errno::INVAL || outcome.err() == Errno::WRONG_CLUSTER) {
        co_return Errno::IO;
      }
    }
    if (moved != Errno::OK) {
      co_await calls_.recover(moved, viewSeen);
      continue;
    }
    if (!order.empty() && absent == order.size()) co_return Errno::NO_BLOCK;
    if (!order.empty() && absent + bad == order.size() && ++badPasses >= 3) co_return Errno::IO;
    patienceMs = kj::min(patienceMs * 2, uint64_t(60'000));
    co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
  }
}

bool StoreReader::isForWorkers(size_t bytes) const {
  return workers_ != nullptr && bytes >= kWorkerBytesMin;
}

uint64_t StoreReader::epochOf(BlockId block) const {
  auto chain = session_.view().chain(block.chain());
  return chain == nullptr ? 0 : chain->epoch;
}

Task<void> StoreReader::askEachStore(const std::vector<BlockRange>& ranges, uint64_t viewMin,
                                     kj::Function<kj::Promise<void>(NodeId, Indexes)> ask) {
  co_await session_.viewAtLeast(kj::max(viewMin, session_.sessionView()));
  std::map<NodeId, Indexes> perNode;
  for (size_t i = 0; i < ranges.size(); ++i) {
    auto [block, offset, bytes] = ranges[i];
    auto chain = session_.view().chain(block.chain());
    if (chain == nullptr) continue;
    auto order = readOrder(*chain, {block, offset, kj::min(bytes, kControlBytesMax)});
    if (!order.empty()) perNode[order[0]].push_back(i);
  }
  auto calls = kj::heapArrayBuilder<kj::Promise<void>>(perNode.size());
  for (auto& [node, which] : perNode) {
    ++calls_.counts().calls;
    auto timed = kj::defer([this, store = node, beganMs = env_.clock.bootMs()]() {
      latency_.record(store, beganMs, env_.clock.bootMs());
    });
    // What lacks is read when it is wanted.
    auto call = ask(node, kj::mv(which)).attach(kj::mv(timed));
    calls.add(call.catch_([](kj::Exception&&) {}));
  }
  co_await kj::joinPromises(calls.finish());
}

kj::Promise<kj::Array<kj::Array<kj::byte>>> StoreReader::readSmall(std::vector<BlockRange> blocks,
                                                                   uint64_t viewMin) {
  return readAllSmall(kj::mv(blocks), viewMin);
}

Task<kj::Array<kj::Array<kj::byte>>> StoreReader::readAllSmall(std::vector<BlockRange> blocks,
                                                               uint64_t viewMin) {
  auto contents = kj::heapArray<kj::Array<kj::byte>>(blocks.size());
  auto ask = [&](NodeId node, Indexes which) -> kj::Promise<void> {
    return readSmallFrom(node, blocks, kj::mv(which), contents);
  };
  co_await askEachStore(blocks, viewMin, kj::mv(ask));
  co_return kj::mv(contents);
}

Task<std::vector<std::vector<StoreReader::Checksum>>> StoreReader::checksums(
    std::vector<BlockRange> ranges, uint64_t viewMin) {
  std::vector<std::vector<Checksum>> all(ranges.size());
  auto ask = [&](NodeId node, Indexes which) -> kj::Promise<void> {
    return checksumsFrom(node, ranges, kj::mv(which), all);
  };
  co_await askEachStore(ranges, viewMin, kj::mv(ask));
  co_return kj::mv(all);
}

void StoreReader::connectForSmallReads(ChainId chain) {
  auto& view = session_.view();
  auto* info = view.chain(chain);
  if (info == nullptr) return;
  auto order = nearestFirst(*info, BlockId());
  for (auto node : order) {
    if (locality_.distance(*view.node(node)) != locality_.distance(*view.node(order[0]))) break;
    auto connected = withTimeout(env_, kReadPatienceMs, calls_.doors().storage(node, true));
    tasks_.add(attempt(kj::mv(connected)).ignoreResult());
  }
}

Task<void> StoreReader::readSmallFrom(NodeId node, const std::vector<BlockRange>& blocks,
                                      Indexes which, kj::ArrayPtr<kj::Array<kj::byte>> into) {
  auto client = co_await withTimeout(env_, kReadPatienceMs, calls_.doors().storage(node, true));
  auto request = client.readSmallRequest();
  calls_.fillContext(request.initAt(), 0);
  auto wanted = request.initBlocks(static_cast<uint32_t>(which.size()));
  size_t bytes = 0;
  for (uint32_t i = 0; i < which.size(); ++i) {
    const auto& one = blocks[which[i]];
    wanted[i].setBlock(one.block.value);
    wanted[i].setBytes(one.bytes);
    wanted[i].setEpoch(epochOf(one.block));
    bytes += one.bytes;
  }
  kj::Promise<capnp::Response<schema::StorageDaemon::ReadSmallResults>> sent = request.send();
  auto answer = co_await withTimeout(env_, kReadPatienceMs, kj::mv(sent));
  auto takeIntact = [contents = answer.getContents(), &blocks, &which, into]() mutable {
    for (uint32_t i = 0; i < contents.size() && i < which.size(); ++i) {
      auto data = contents[i].getData();
      bool good = contents[i].getErr() == Errno::OK && data.size() == blocks[which[i]].bytes &&
                  sumsMatch(0, data, contents[i].getSums());
      if (good) into[which[i]] = kj::heapArray<kj::byte>(data);
    }
  };
  if (isForWorkers(bytes)) {
    co_await workers_->run(takeIntact);
  } else {
    takeIntact();
  }
  for (auto i : which) calls_.counts().bytesRead += into[i].size();
}

Task<void> StoreReader::checksumsFrom(NodeId node, const std::vector<BlockRange>& ranges,
                                      Indexes which, std::vector<std::vector<Checksum>>& into) {
  auto client = co_await withTimeout(env_, kReadPatienceMs, calls_.doors().storage(node, false));
  auto request = client.checksumsRequest();
  calls_.fillContext(request.initAt(), 0);
  auto wanted = request.initRanges(static_cast<uint32_t>(which.size()));
  for (uint32_t i = 0; i < which.size(); ++i) {
    const auto& range = ranges[which[i]];
    wanted[i].setBlock(range.block.value);
    wanted[i].setOffset(range.offset);
    wanted[i].setBytes(range.bytes);
    wanted[i].setEpoch(epochOf(range.block));
  }
  kj::Promise<capnp::Response<schema::StorageDaemon::ChecksumsResults>> sent = request.send();
  auto answer = co_await withTimeout(env_, kReadPatienceMs, kj::mv(sent));
  auto results = answer.getResults();
  for (uint32_t i = 0; i < results.size() && i < which.size(); ++i) {
    into[which[i]] = checksumsIn(results[i], ranges[which[i]].bytes);
    calls_.counts().bytesRead += into[which[i]].size() * sizeof(uint64_t);
  }
}

}  // namespace dfs
