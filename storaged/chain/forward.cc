#include "storaged/chain/forward.h"

#include "common/async/retry.h"
#include "common/base/checksum.h"
#include "common/base/sparse.h"

namespace dfs {
namespace {

constexpr uint32_t kHeldBlocksMax = 512;  // in one answer
constexpr uint32_t kSkippedHoleBytesMin = 128u << 10;  // fewer zeros cost less than another call

RoomAnswer silentAnswer() {
  return {Errno::AGAIN, false};
}

}  // namespace

Forward::Forward(Env& env, ViewKeeper& keeper, Peers& peers, BlockStore& store)
    : env_(env),
      keeper_(keeper),
      peers_(peers),
      store_(store),
      small_(
          kWriteBytesMax, [this](auto&, Update& update) { return sendAlone(update); },
          [this](auto&, const std::vector<Update*>& all) { return sendSmall(all); }) {}

StoredBlock fromWire(schema::BlockState::Reader r) {
  StoredBlock s;
  s.at = BlockVersion{r.getEpoch(), r.getVersion()};
  s.committed = r.getCommitted();
  s.length = r.getLength();
  return s;
}

template <typename T>
kj::Promise<T> Forward::bounded(NodeId peer, uint64_t ms, kj::Promise<T> promise, T silent) {
  auto failed = [this, peer, silent = kj::mv(silent)](kj::Exception&& e) mutable -> T {
    if (!mayRetry(e)) KJ_LOG(WARNING, "a storage daemon failed to answer", peer, e);
    peers_.silent(peer);
    return kj::mv(silent);
  };
  return withTimeout(env_, ms, kj::mv(promise))
      .then([](T&& t) { return kj::mv(t); }, kj::mv(failed));
}

void Forward::fillAt(schema::At::Builder b, uint64_t epoch) const {
  b.setView(keeper_.view().version);
  b.setSession(0);
  b.setEpoch(epoch);
  b.setCluster(keeper_.view().cluster.low);
}

Task<RoomAnswer> Forward::update(NodeId to, kj::Own<Payload> payload, Step step) {
  kj::Promise<RoomAnswer> sent = sendUpdate(to, kj::mv(payload), step);
  auto answer = co_await bounded(to, kForwardTryMs, kj::mv(sent), silentAnswer());
  co_return answer;
}

void Forward::fill(schema::Apply::Builder b, const Update& update) const {
  auto& step = update.step;
  fillAt(b.initAt(), step.epoch);
  toWire(*update.payload, b.initUpdate());
  b.setVersion(step.at.version);
  b.setEpoch(step.at.epoch);
  b.setBaseEpoch(step.baseEpoch);
}

Task<RoomAnswer> Forward::sendUpdate(NodeId to, kj::Own<Payload> payload, Step step) {
  auto bytes = payload->data.size();
  bool gathers = step.first && bytes <= kSmallWriteBytes;
  std::vector<NodeId> path;
  if (gathers) path = keeper_.view().chain(payload->block.chain())->pathFrom(to);
  // Before it is gathered: a wait after that would outlast whoever gives up meanwhile.
  auto replica = co_await peers_.replica(to);
  Update update{kj::mv(replica), payload.get(), step};
  auto sent = gathers ? small_.ask(path, kj::mv(update), bytes) : sendAlone(update);
  co_return co_await kj::mv(sent);
}

kj::Promise<RoomAnswer> Forward::sendAlone(Update& update) {
  auto req = update.replica.applyRequest(
      capnp::MessageSize{copiedWords(update.payload->data.size()) + 600, 0});
  fill(req, update);
  return req.send().then([](auto&& answer) {
    return RoomAnswer{answer.getErr(), answer.getRoomy(), answer.getSynced()};
  });
}

kj::Promise<std::vector<RoomAnswer>> Forward::sendSmall(const std::vector<Update*>& updates) {
  uint64_t words = 100;
  for (auto update : updates) words += update->payload->data.size() / 8 + 100;
  auto req = updates[0]->replica.applySmallRequest(capnp::MessageSize{words, 0});
  auto list = req.initUpdates(static_cast<uint32_t>(updates.size()));
  for (uint32_t i = 0; i < updates.size(); ++i) fill(list[i], *updates[i]);
  return req.send().then([](auto&& answer) {
    std::vector<RoomAnswer> all;
    for (auto one : answer.getApplied())
      all.push_back({one.getErr(), one.getRoomy(), one.getSynced()});
    return all;
  });
}

Task<Errno> Forward::whole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost) {
  kj::Promise<Errno> sent = sendWhole(to, epoch, block, lost);
  auto answer = co_await bounded(to, 3 * kForwardTryMs, kj::mv(sent), Errno::AGAIN);
  co_return answer;
}

Task<Errno> Forward::sendWhole(NodeId to, uint64_t epoch, BlockId block, UnitSet lost) {
  auto replica = co_await peers_.replica(to);
  StoredBlock stored;
  KJ_IF_MAYBE(s, store_.find(block)) {
    stored = *s;
  } else {
    co_return Errno::NO_BLOCK;
  }
  auto filled = store_.filled(block);
  if (!filled.ok()) co_return filled.err();
  for (uint32_t offset = 0;;) {
    auto extent = nextDataExtent(*filled, offset, stored.length, kSkippedHoleBytesMin);
    uint32_t hole = extent.offset - offset, bytes = extent.bytes;
    offset = extent.offset;
    auto piece = co_await salvage(store_, block, offset, bytes);
    if (!piece.ok()) co_return piece.err();
    if ((lostIn(offset, piece->sums) & ~lost).any()) co_return Errno::CORRUPT;
    if (piece->data.size() != bytes) co_return Errno::IO;
    auto req = replica.installRequest(capnp::MessageSize{bytes / 8 + 600, 0});
    fillAt(req.initAt(), epoch);
    auto state = req.initState();
    state.setBlock(block.value);
    state.setEpoch(stored.at.epoch);
    state.setVersion(stored.at.version);
    state.setCommitted(stored.committed);
    state.setLength(stored.length);
    req.setOffset(offset);
    req.setHole(hole);
    req.setData(piece->data);
    auto sums = req.initSums(piece->sums.size());
    for (uint32_t i = 0; i < piece->sums.size(); ++i) sums.set(i, piece->sums[i]);
    offset += bytes;
    bool last = offset >= stored.length;
    req.setLast(last);
    toWire(stored.request, req.initRequest());
    req.setRequestVersion(stored.at.version);
    auto answer = co_await req.send();
    if (answer.getErr() != Errno::OK || last) co_return answer.getErr();
    if (!answer.getAcceptsHoles()) *filled = nullptr;  // an older daemon gets the zeros too
  }
}

Task<RoomAnswer> Forward::reserve(NodeId to, uint64_t epoch, BlockId block, uint32_t offset,
                                  uint32_t bytes, uint32_t clearFrom) {
  kj::Promise<RoomAnswer> sent = sendReserve(to, epoch, block, offset, bytes, clearFrom);
  auto answer = co_await bounded(to, kForwardTryMs, kj::mv(sent), silentAnswer());
  co_return answer;
}

Task<RoomAnswer> Forward::sendReserve(NodeId to, uint64_t epoch, BlockId block, uint32_t offset,
                                      uint32_t bytes, uint32_t clearFrom) {
  auto replica = co_await peers_.replica(to);
  auto req = replica.reserveRequest();
  fillAt(req.initAt(), epoch);
  req.setBlock(block.value);
  req.setOffset(offset);
  req.setBytes(bytes);
  req.setClearFrom(clearFrom);
  auto answer = co_await req.send();
  co_return RoomAnswer{answer.getErr(), answer.getRoomy()};
}

Task<FetchedPiece> Forward::fetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                                  Fetch how) {
  FetchedPiece silent;
  silent.err = Errno::AGAIN;
  kj::Promise<FetchedPiece> sent = sendFetch(from, block, offset, bytes, how);
  auto bound = bounded(from, kFetchTryMs, kj::mv(sent), kj::mv(silent));
  auto answer = co_await kj::mv(bound);
  co_return kj::mv(answer);
}

Task<FetchedPiece> Forward::sendFetch(NodeId from, BlockId block, uint32_t offset, uint32_t bytes,
                                      Fetch how) {
  auto replica = co_await peers_.replica(from);
  auto req = replica.fetchRequest();
  fillAt(req.initAt(), keeper_.epochOf(block.chain()));
  req.setBlock(block.value);
  req.setOffset(offset);
  req.setBytes(bytes);
  req.setAsItLies(how == Fetch::AS_IT_LIES);
  req.setSalvage(how == Fetch::SALVAGE);
  auto answer = co_await req.send();
  FetchedPiece piece;
  piece.err = answer.getErr();
  if (piece.err != Errno::OK) co_return kj::mv(piece);
  piece.state = fromWire(answer.getState());
  auto data = answer.getData();
  auto sums = answer.getSums();
  piece.data = kj::heapArray<kj::byte>(data);
  piece.sums = kj::heapArray<uint64_t>(sums.size());
  for (uint32_t i = 0; i < sums.size(); ++i) piece.sums[i] = sums[i];
  for (auto sum : answer.getExpected()) piece.expected.push_back(sum);
  if (data.size() > bytes || piece.state.length > kBlockBytes ||
      !sumsMatchOrLost(offset, data, piece.sums))
    piece.err = how == Fetch::SALVAGE ? Errno::AGAIN : Errno::CORRUPT;
  co_return kj::mv(piece);
}

Task<HeldBlocks> Forward::held(NodeId by, BlockId above) {
  HeldBlocks silent;
  silent.err = Errno::AGAIN;
  kj::Promise<HeldBlocks> asked = askHeld(by, above);
  auto bound = bounded(by, kFetchTryMs, kj::mv(asked), kj::mv(silent));
  auto answer = co_await kj::mv(bound);
  co_return kj::mv(answer);
}

Task<HeldBlocks> Forward::askHeld(NodeId by, BlockId above) {
  // By the door that `dfs fsck` uses: it asks for no epoch, and older daemons have it.
  auto door = co_await peers_.door(by);
  auto req = door.adminRequest().send().getAdmin().blocksRequest();
  req.setAbove(above.value);
  req.setBlocksMax(kHeldBlocksMax);
  auto answer = co_await req.send();
  HeldBlocks held;
  for (auto b : answer.getBlocks()) held.blocks[BlockId(b.getBlock())] = fromWire(b);
  held.atEnd = answer.getAtEnd();
  co_return kj::mv(held);
}

Task<Errno> Forward::repair(BlockId block, kj::Own<std::vector<NodeId>> from, BlockVersion atLeast,
                            bool committed) {
  Errno none = Errno::NO_BLOCK;
  for (auto node : *from) {
    auto err = co_await installFrom(node, block, atLeast, committed);
    if (err == Errno::AGAIN || (err == Errno::NO_SPACE && none != Errno::AGAIN)) none = err;
    if (err == Errno::OK) {
      KJ_LOG(INFO, "replaced a bad replica of a block from another store", block, node);
      co_return Errno::OK;
    }
  }
  co_return none;
}

Task<Errno> Forward::installFrom(NodeId from, BlockId block, BlockVersion atLeast, bool committed,
                                 bool asItLies) {
  kj::Maybe<kj::Own<BlockInstall>> install;
  StoredBlock first;
  auto how = asItLies ? Fetch::AS_IT_LIES : Fetch::VERIFIED;
  for (uint32_t offset = 0;;) {
    auto piece = co_await fetch(from, block, offset, kReadBytesMax, how);
    if (piece.err != Errno::OK) co_return piece.err;
    if (install == nullptr) {
      first = piece.state;
      if (older(first.at, atLeast)) co_return Errno::STALE;
      auto opened = co_await store_.install(block, first.length);
      if (!opened.ok()) co_return opened.err();
      install = kj::mv(*opened);
    }
    bool changed = !(piece.state.at == first.at) || piece.state.length != first.length;
    if (changed) co_return Errno::STALE;
    uint32_t want = kj::min(kReadBytesMax, first.length - offset);
    if (piece.data.size() != want) co_return Errno::CORRUPT;
    if (want > 0) {
      auto err = co_await KJ_ASSERT_NONNULL(install)->write(offset, piece.data, piece.sums);
      if (err != Errno::OK) co_return err;
    }
    offset += want;
    if (offset < first.length) continue;
    RequestId request;
    KJ_IF_MAYBE(s, store_.find(block)) {
      if (s->at == first.at) request = s->request;
    }
    bool whole = committed || first.committed;
    auto done = co_await KJ_ASSERT_NONNULL(install)->finish(first.at, whole, first.length, request);
    co_return done;
  }
}

}  // namespace dfs
