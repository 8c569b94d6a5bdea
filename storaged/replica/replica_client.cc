#include "storaged/replica/replica_client.h"

#include "common/async/retry.h"
#include "common/base/checksum.h"
#include "common/net/outgoing_message.h"
#include "storaged/block/manifest.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kListedBlocksMax = 512;  // in one answer
constexpr size_t kWireBytesPerSpan = 16;    // with its sum
constexpr ReplicaReply kNoReply{Errno::AGAIN};

StoredBlock stateFromWire(schema::BlockState::Reader r) {
  StoredBlock s;
  s.at = BlockVersion{r.getEpoch(), r.getVersion()};
  s.committed = r.getCommitted();
  s.length = r.getLength();
  return s;
}

void describeInstall(BlockId block, const StoredBlock& stored,
                     schema::BlockReplica::InstallParams::Builder b) {
  auto state = b.initState();
  state.setBlock(block.value);
  state.setEpoch(stored.at.epoch);
  state.setVersion(stored.at.version);
  state.setCommitted(stored.committed);
  state.setLength(stored.length);
  toWire(stored.request, b.initRequest());
  b.setRequestVersion(stored.at.version);
}

BlockPage pageFromWire(capnp::List<schema::BlockState>::Reader blocks, bool atEnd) {
  BlockPage page{{}, atEnd};
  for (auto b : blocks)
    page.blocks[BlockId(b.getBlock())] = {stateFromWire(b), b.getDigest(), b.getBad()};
  return page;
}

}  // namespace

ReplicaClient::ReplicaClient(Env& env, ViewKeeper& keeper, Peers& peers, BlockStore& store)
    : env_(env),
      keeper_(keeper),
      peers_(peers),
      store_(store),
      small_(
          kWriteBytesMax, [this](auto&, Update& update) { return sendAlone(update); },
          [this](auto&, const std::vector<Update*>& all) { return sendSmall(all); }) {}

template <typename T>
kj::Promise<T> ReplicaClient::bounded(NodeId peer, uint64_t ms, kj::Promise<T> promise, T silent) {
  auto failed = [this, peer, silent = kj::mv(silent)](kj::Exception&& e) mutable -> T {
    if (!mayRetry(e)) KJ_LOG(WARNING, "a storage daemon failed to answer", peer, e);
    peers_.silent(peer);
    return kj::mv(silent);
  };
  return withTimeout(env_, ms, kj::mv(promise))
      .then([](T&& t) { return kj::mv(t); }, kj::mv(failed));
}

kj::Promise<ReplicaReply> ReplicaClient::update(NodeId to, kj::Own<Payload> payload, Step step) {
  return bounded<ReplicaReply>(to, kForwardTryMs, sendUpdate(to, kj::mv(payload), step), kNoReply);
}

void ReplicaClient::fill(schema::Apply::Builder b, const Update& update) const {
  auto& step = update.step;
  auto& payload = *update.payload;
  keeper_.fillContext(b.initAt(), step.epoch);
  toWire(payload, payload.sums, payload.request, payload.windowFrom, UpdateHop::TO_SUCCESSOR,
         b.initUpdate());
  b.setVersion(step.at.version);
  b.setEpoch(step.at.epoch);
  b.setBaseEpoch(step.baseEpoch);
  b.setCopiedEpoch(payload.copiedAt.epoch);
  b.setCopiedVersion(payload.copiedAt.version);
}

Task<ReplicaReply> ReplicaClient::sendUpdate(NodeId to, kj::Own<Payload> payload, Step step) {
  auto bytes =
      payload->data.size() + (payload->isPlain() ? 0 : payload->spans.size() * kWireBytesPerSpan);
  bool isBatched = step.isEarly && bytes <= kSmallWriteBytes;
  std::vector<NodeId> path;
  if (isBatched) path = keeper_.view().chain(payload->block.chain())->pathFrom(to);
  // Connects before it joins a batch: a wait in there could outlast a caller that gives up.
  auto replica = co_await peers_.replica(to);
  Update update{kj::mv(replica), payload.get(), step};
  auto sent = isBatched ? small_.submit(path, kj::mv(update), bytes) : sendAlone(update);
  co_return co_await kj::mv(sent);
}

kj::Promise<ReplicaReply> ReplicaClient::sendAlone(Update& update) {
  if (!update.payload->isPlain()) {
    return sendSmall({&update}).then(
        [](std::vector<ReplicaReply>&& all) { return all.empty() ? kNoReply : all[0]; });
  }
  auto req = update.replica.applyRequest(
      capnp::MessageSize{copiedWords(update.payload->data.size()) + 600, 0});
  fill(req, update);
  return req.send().then([](auto&& answer) {
    return ReplicaReply{answer.getErr(), answer.getRoomy(), answer.getSynced()};
  });
}

kj::Promise<std::vector<ReplicaReply>> ReplicaClient::sendSmall(
    const std::vector<Update*>& updates) {
  uint64_t words = 100;
  for (auto update : updates) words += update->payload->data.size() / 8 + 100;
  auto send = [&](auto req) {
    auto list = req.initUpdates(static_cast<uint32_t>(updates.size()));
    for (uint32_t i = 0; i < updates.size(); ++i) fill(list[i], *updates[i]);
    return req.send().then([](auto&& answer) {
      std::vector<ReplicaReply> all;
      for (auto one : answer.getApplied())
        all.push_back({one.getErr(), one.getRoomy(), one.getSynced()});
      return all;
    });
  };
  auto& replica = updates[0]->replica;
  if (std::ranges::all_of(updates, [](auto update) { return update->payload->isPlain(); }))
    return send(replica.applySmallRequest(capnp::MessageSize{words, 0}));
  return send(replica.applyUpdatesRequest(capnp::MessageSize{words, 0}));
}

kj::Promise<Errno> ReplicaClient::whole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost,
                                        SpaceClaim claim) {
  return bounded<Errno>(to, 3 * kForwardTryMs, sendWhole(to, epoch, block, lost, claim),
                        Errno::AGAIN);
}

Task<Errno> ReplicaClient::sendWhole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost,
                                     SpaceClaim claim) {
  auto replica = co_await peers_.replica(to);
  auto found = store_.find(block);
  if (found == nullptr) co_return Errno::NO_BLOCK;
  auto stored = KJ_ASSERT_NONNULL(found);
  if (isCold(block, stored)) {
    auto req = replica.installRequest();
    keeper_.fillContext(req.initAt(), epoch);
    describeInstall(block, stored, req);
    req.setManifest(labelToWire(stored.label));
    req.setLast(true);
    auto answer = co_await req.send();
    co_return answer.getErr();
  }
  auto bitmap = store_.filled(block);
  if (!bitmap.ok()) co_return bitmap.err();
  UnitSet filled = fromBitmap(*bitmap), shared;
  auto layout = co_await layoutOf(store_, block);
  for (uint32_t offset = 0;;) {
    auto extent = nextPieceToCopy(filled, shared, offset, stored.length);
    bool offers = offset == 0 && !layout.sharing.empty();
    if (offers) extent.bytes = kj::min(extent.bytes, kUnitBytes);  // the answer says what is needed
    uint32_t hole = extent.offset - offset, bytes = extent.bytes;
    offset = extent.offset;
    auto piece = co_await salvage(store_, block, offset, bytes);
    if (!piece.ok()) co_return piece.err();
    if ((lostIn(offset, piece->sums) & ~lost).any()) co_return Errno::CORRUPT;
    if (piece->data.size() != bytes) co_return Errno::IO;
    auto req = replica.installRequest(capnp::MessageSize{bytes / 8 + 600, 0});
    keeper_.fillContext(req.initAt(), epoch);
    req.setBackground(claim != SpaceClaim::URGENT);
    describeInstall(block, stored, req);
    req.setOffset(offset);
    req.setHole(hole);
    req.setData(piece->data);
    req.setSums(piece->sums.asPtr());
    offset += bytes;
    bool last = offset >= stored.length;
    req.setLast(last);
    toWire(layout.sharing, req.initSharing(layout.sharing.size()));
    if (last) req.setAllocated(toBitmap(layout.allocated & ~lost));
    auto answer = co_await req.send();
    if (answer.getErr() != Errno::OK || last) co_return answer.getErr();
    if (offers) {
      shared = fromBitmap(answer.getShared());
      layout.sharing = {{layout.sharing[0].other, {}, shared}};
    }
  }
}

Task<Errno> ReplicaClient::syncServing(ChainId chain, uint64_t epoch) {
  if (keeper_.epochOf(chain) != epoch) co_return Errno::AGAIN;
  auto members = keeper_.view().chain(chain)->members;
  for (const auto& m : members) {
    if (m.state != MemberState::SERVING) continue;
    auto err = co_await bounded<Errno>(m.node, 3 * kForwardTryMs, sendSync(m.node, epoch, chain),
                                       Errno::AGAIN);
    if (err != Errno::OK) co_return Errno::AGAIN;
  }
  co_return Errno::OK;
}

Task<Errno> ReplicaClient::sendSync(NodeId to, uint64_t epoch, ChainId chain) {
  auto service = co_await peers_.fragments(to);
  auto request = service.syncChainRequest();
  keeper_.fillContext(request.initAt(), epoch);
  request.setChain(chain.value);
  auto answer = co_await request.send();
  co_return answer.getErr();
}

kj::Promise<ReplicaReply> ReplicaClient::reserve(NodeId to, uint64_t epoch, BlockUpdate shape) {
  return bounded<ReplicaReply>(to, kForwardTryMs, sendReserve(to, epoch, kj::mv(shape)), kNoReply);
}

Task<ReplicaReply> ReplicaClient::sendReserve(NodeId to, uint64_t epoch, BlockUpdate shape) {
  auto replica = co_await peers_.replica(to);
  auto req = replica.reserveRequest();
  keeper_.fillContext(req.initAt(), epoch);
  req.setBackground(shape.background);
  if (shape.isPlain()) {
    req.setBlock(shape.block.value);
    req.setOffset(shape.spans[0].offset);
    req.setBytes(shape.spans[0].bytes);
    req.setClearFrom(shape.clearFrom);
  } else {
    shapeToWire(shape, req.initUpdate());
  }
  auto answer = co_await req.send();
  co_return ReplicaReply{answer.getErr(), answer.getRoomy()};
}

kj::Promise<FetchedPiece> ReplicaClient::fetch(NodeId from, BlockId block, uint32_t offset,
                                               uint32_t bytes, Fetch how) {
  FetchedPiece silent;
  silent.err = Errno::AGAIN;
  return bounded<FetchedPiece>(from, kFetchTryMs, sendFetch(from, block, offset, bytes, how),
                               kj::mv(silent));
}

Task<FetchedPiece> ReplicaClient::sendFetch(NodeId from, BlockId block, uint32_t offset,
                                            uint32_t bytes, Fetch how) {
  auto replica = co_await peers_.replica(from);
  auto req = replica.fetchRequest();
  keeper_.fillContext(req.initAt(), keeper_.epochOf(block.chain()));
  req.setBlock(block.value);
  req.setOffset(offset);
  req.setBytes(bytes);
  req.setAsItLies(how == Fetch::ACCEPT_TORN);
  req.setSalvage(how == Fetch::SALVAGE);
  auto answer = co_await req.send();
  FetchedPiece piece;
  piece.err = answer.getErr();
  if (piece.err != Errno::OK) co_return kj::mv(piece);
  piece.state = stateFromWire(answer.getState());
  piece.state.label = labelFromWire(answer.getManifest());
  auto data = answer.getData();
  piece.data = kj::heapArray<kj::byte>(data);
  piece.sums = kj::heapArrayFromIterable<uint64_t>(answer.getSums());
  for (auto sum : answer.getExpected()) piece.expected.push_back(sum);
  piece.layout =
      layoutFromWire(block, piece.state.length, answer.getSharing(), answer.getAllocated());
  // A replica that is replaced keeps its sharing anyway, and must not get its bad units back.
  if (store_.find(block) != nullptr) piece.layout.sharing.clear();
  if (data.size() > bytes || piece.state.length > kBlockBytes ||
      !isValidState(block, piece.state) || !sumsMatchOrLost(offset, data, piece.sums))
    piece.err = how == Fetch::SALVAGE ? Errno::AGAIN : Errno::CORRUPT;
  co_return kj::mv(piece);
}

kj::Promise<Outcome<BlockPage>> ReplicaClient::list(NodeId by, BlockId above) {
  return bounded<Outcome<BlockPage>>(by, kFetchTryMs, sendList(by, above), Errno::AGAIN);
}

Task<Outcome<BlockPage>> ReplicaClient::lookUp(NodeId by, std::vector<BlockId> blocks) {
  BlockPage found{{}, true};
  BlockPage page;
  for (auto block : blocks) {
    if (!page.atEnd && (page.blocks.empty() || page.blocks.rbegin()->first < block)) {
      auto next = co_await list(by, BlockId(block.value - 1));
      if (!next.ok()) co_return next.err();
      page = kj::mv(*next);
    }
    if (page.blocks.contains(block)) found.blocks[block] = page.blocks.at(block);
  }
  co_return kj::mv(found);
}

Task<Outcome<std::vector<BlockId>>> ReplicaClient::badAtAllServing(ChainId chain,
                                                                   std::vector<BlockId> blocks) {
  auto members = keeper_.view().chain(chain)->members;
  for (auto& member : members) {
    if (member.state != MemberState::SERVING) continue;
    auto theirs = co_await lookUp(member.node, blocks);
    if (!theirs.ok()) co_return theirs.err();
    std::erase_if(blocks, [&found = theirs->blocks](BlockId block) {
      return !found.contains(block) || !found.at(block).isBad;
    });
  }
  co_return kj::mv(blocks);
}

Task<Outcome<BlockPage>> ReplicaClient::sendList(NodeId by, BlockId above) {
  // This goes through StoreAdmin, as `dfs fsck` does, because that requires no epoch.
  auto door = co_await peers_.door(by);
  auto req = door.adminRequest().send().getAdmin().blocksRequest();
  req.setAbove(above.value);
  req.setBlocksMax(kListedBlocksMax);
  auto answer = co_await req.send();
  co_return pageFromWire(answer.getBlocks(), answer.getAtEnd());
}

Task<Outcome<std::vector<IdRange>>> ReplicaClient::differences(NodeId other, ChainId chain,
                                                               uint64_t epoch) {
  return differingRanges(store_, chain, [this, other, epoch](BlockId first, uint8_t bits) {
    kj::Promise<Outcome<KnownDigests>> asked = askRangeDigests(other, epoch, first, bits);
    return bounded(other, kFetchTryMs, kj::mv(asked), Outcome<KnownDigests>(Errno::AGAIN));
  });
}

Task<Outcome<KnownDigests>> ReplicaClient::askRangeDigests(NodeId other, uint64_t epoch,
                                                           BlockId first, uint8_t bits) {
  auto replica = co_await peers_.replica(other);
  auto req = replica.summaryRequest();
  keeper_.fillContext(req.initAt(), epoch);
  req.setFirst(first.value);
  req.setBits(bits);
  auto answer = co_await req.send();
  if (answer.getErr() == Errno::NOT_SUP) co_return KnownDigests();
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  RangeDigests parts;
  for (auto part : answer.getParts()) parts[BlockId(part.getFirst())] = part.getDigest();
  co_return KnownDigests(kj::mv(parts));
}

Task<Outcome<BlockPage>> ReplicaClient::inventory(NodeId of, uint64_t epoch, ChainId chain,
                                                  IdRange range) {
  auto replica = co_await peers_.replica(of);
  auto req = replica.inventoryRequest();
  keeper_.fillContext(req.initAt(), epoch);
  req.setChain(static_cast<uint32_t>(chain.value));
  req.setAbove(range.above.value);
  req.setUpTo(range.upTo.value);
  req.setBlocksMax(kInventoryBlocksMax);
  auto answer = co_await req.send();
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  co_return pageFromWire(answer.getBlocks(), answer.getAtEnd());
}

Task<Errno> ReplicaClient::remove(NodeId from, uint64_t epoch, std::vector<BlockId> blocks) {
  auto replica = co_await peers_.replica(from);
  auto req = replica.removeRequest();
  keeper_.fillContext(req.initAt(), epoch);
  auto ids = req.initBlocks(static_cast<uint32_t>(blocks.size()));
  for (uint32_t i = 0; i < blocks.size(); ++i) ids.set(i, blocks[i].value);
  auto answer = co_await req.send();
  co_return answer.getErr();
}

Task<Errno> ReplicaClient::finishResync(NodeId of, uint64_t epoch, ChainId chain) {
  auto replica = co_await peers_.replica(of);
  auto req = replica.syncedRequest();
  keeper_.fillContext(req.initAt(), epoch);
  req.setChain(static_cast<uint32_t>(chain.value));
  auto answer = co_await req.send();
  co_return answer.getErr();
}

}  // namespace dfs
