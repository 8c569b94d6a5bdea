#include "storaged/service/block_replica.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"

namespace dfs {
namespace {

using S = schema::BlockReplica;
using ApplyContext = capnp::CallContext<schema::Apply, schema::Applied>;
using InstallContext = capnp::CallContext<S::InstallParams, S::InstallResults>;
using InventoryContext = capnp::CallContext<S::InventoryParams, S::InventoryResults>;
using RemoveContext = capnp::CallContext<S::RemoveParams, S::RemoveResults>;
using FetchContext = capnp::CallContext<S::FetchParams, S::FetchResults>;
using ReserveContext = capnp::CallContext<S::ReserveParams, S::ReserveResults>;

template <typename Results> void stampSelf(AccessParts& parts, ChainId chain, Results results) {
  auto stamp = results.initStamps(1)[0];
  stamp.setNode(static_cast<uint32_t>(parts.keeper.self().value));
  stamp.setSince(parts.store.since());
  if (auto c = parts.keeper.view().chain(chain)) {
    for (auto& m : c->members) {
      if (m.node == parts.keeper.self()) stamp.setServedFrom(m.servedFrom);
    }
  }
}

Errno checkApply(schema::Apply::Reader apply, Payload& p) {
  if (p.isEmpty() && apply.getVersion() > 1) return Errno::OK;
  bool badCopy = p.hasBase() && (apply.getVersion() != 1 || p.copiedAt.version == 0);
  return badCopy || apply.getVersion() == 0 ? Errno::INVAL : p.verify();
}

kj::Promise<ReplicaReply> applyOne(AccessParts& parts, schema::Apply::Reader apply,
                                   UpdateFields fields, kj::Own<void> message) {
  auto payload = kj::refcounted<Payload>(apply.getUpdate(), fields, kj::mv(message));
  payload->copiedAt = {apply.getCopiedEpoch(), apply.getCopiedVersion()};
  auto refusal = checkApply(apply, *payload);
  if (refusal != Errno::OK) return ReplicaReply{refusal, false};
  BlockVersion version{apply.getEpoch(), apply.getVersion()};
  ++parts.counts.updatesSeen;
  return parts.replication.receiver.apply(fromWire(apply.getAt()), kj::mv(payload), version,
                                          apply.getBaseEpoch());
}

void answerApply(AccessParts& parts, schema::Apply::Reader apply, ReplicaReply answer,
                 schema::Applied::Builder results) {
  results.setErr(answer.err);
  results.setRoomy(answer.hasHeadroom);
  results.setSynced(answer.synced);
  if (answer.err == Errno::OK)
    stampSelf(parts, BlockId(apply.getUpdate().getBlock()).chain(), results);
}

Task<void> applyAlone(AccessParts* parts, ApplyContext context) {
  auto params = context.getParams();
  auto answer = co_await applyOne(*parts, params, UpdateFields::PLAIN, kj::heap(context));
  answerApply(*parts, params, answer, context.getResults());
}

template <typename Context>
Task<void> applyAll(AccessParts* parts, Context context, UpdateFields fields) {
  auto updates = context.getParams().getUpdates();
  auto works = kj::heapArrayBuilder<kj::Promise<ReplicaReply>>(updates.size());
  for (auto update : updates) {
    auto work = applyOne(*parts, update, fields, kj::heap(context));
    works.add(work.catch_([](kj::Exception&&) { return ReplicaReply{Errno::AGAIN, false}; }));
  }
  auto answers = co_await kj::joinPromises(works.finish());
  auto results = context.getResults(capnp::MessageSize{uint64_t(updates.size()) * 16 + 32, 0});
  auto applied = results.initApplied(updates.size());
  for (uint32_t i = 0; i < updates.size(); ++i)
    answerApply(*parts, updates[i], answers[i], applied[i]);
}

Task<void> installOne(AccessParts* parts, InstallContext context) {
  auto params = context.getParams();
  auto results = context.getResults();
  auto sender = fromWire(params.getAt());
  auto state = params.getState();
  auto piece = kj::heap<InstallPiece>();
  piece->block = BlockId(state.getBlock());
  piece->state.at = BlockVersion{state.getEpoch(), state.getVersion()};
  piece->state.length = state.getLength();
  piece->state.request = fromWire(params.getRequest());
  piece->state.label = labelFromWire(params.getManifest());
  piece->offset = params.getOffset();
  piece->hole = params.getHole();
  piece->data = params.getData();
  piece->sums = kj::heapArrayFromIterable<uint64_t>(params.getSums());
  piece->last = params.getLast();
  piece->background = params.getBackground();
  piece->kept = kj::heap(context);
  auto block = piece->block;
  bool bad = !block.chain() || state.getVersion() == 0 || state.getLength() > kBlockBytes ||
             piece->data.size() > kWriteBytesMax || piece->offset > state.getLength() ||
             piece->data.size() > state.getLength() - piece->offset ||
             (piece->data.size() == 0 && !piece->last);
  if (params.hasManifest()) {
    bad = bad || !isValidState(block, piece->state) || piece->offset != 0 || params.hasData() ||
          params.hasSharing() || params.hasAllocated();
  }
  if (bad) co_return results.setErr(Errno::INVAL);
  if (!sumsMatchOrLost(piece->offset, piece->data, piece->sums))
    co_return results.setErr(Errno::CORRUPT);
  piece->layout =
      layoutFromWire(block, state.getLength(), params.getSharing(), params.getAllocated());
  auto shared = co_await parts->replication.receiver.install(sender, kj::mv(piece));
  results.setAcceptsHoles(true);  // Stores of release 0.12.0 read it.
  results.setErr(shared.err());
  if (!shared.ok()) co_return;
  if (shared->any()) results.setShared(toBitmap(*shared));
  stampSelf(*parts, block.chain(), results);
}

Task<void> inventoryOne(AccessParts* parts, InventoryContext context) {
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  ChainId chain(params.getChain());
  auto err = co_await parts->keeper.caughtUp(sender);
  co_await parts->strays.quiet();
  if (err == Errno::OK) err = parts->keeper.admitsReplica(sender, chain);
  auto max = params.getBlocksMax();
  if (max == 0 || max > kInventoryBlocksMax) err = Errno::INVAL;
  if (err != Errno::OK) co_return context.getResults().setErr(err);
  auto range = idsOf(chain);
  range.above = kj::max(BlockId(params.getAbove()), range.above);
  if (params.getUpTo() != 0) range.upTo = kj::min(BlockId(params.getUpTo()), range.upTo);
  auto page = co_await readBlockPage(parts->env.clock, parts->store, range, max, Digests::WITH);
  auto results = context.getResults();
  results.setAtEnd(page.atEnd);
  auto blocks = results.initBlocks(static_cast<uint32_t>(page.blocks.size()));
  uint32_t i = 0;
  for (const auto& [block, listed] : page.blocks) describe(block, listed, blocks[i++]);
}

Task<void> summarize(AccessParts* parts,
                     capnp::CallContext<S::SummaryParams, S::SummaryResults> context) {
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  BlockId first(params.getFirst());
  auto err = parts->keeper.checkCluster(sender);
  if (sender.epoch != 0) {  // as for the inventory
    err = co_await parts->keeper.caughtUp(sender);
    co_await parts->strays.quiet();
    if (err == Errno::OK) err = parts->keeper.admitsReplica(sender, first.chain());
  }
  Outcome<KnownDigests> digests = KnownDigests(RangeDigests());
  if (err == Errno::OK) digests = co_await parts->store.rangeDigests(first, params.getBits());
  context.getResults().setErr(digests.ok() ? err : digests.err());
  if (!digests.ok()) co_return;
  if (!*digests) co_return context.getResults().setErr(Errno::NOT_SUP);
  auto list = context.getResults().initParts(static_cast<uint32_t>(digests->value().size()));
  uint32_t i = 0;
  for (auto [part, digest] : digests->value()) {
    list[i].setFirst(part.value);
    list[i++].setDigest(digest);
  }
}

Task<void> removeMany(AccessParts* parts, RemoveContext context) {
  auto params = context.getParams();
  auto list = params.getBlocks();
  if (list.size() > kInventoryBlocksMax) co_return context.getResults().setErr(Errno::INVAL);
  auto blocks = kj::heapArray<BlockId>(list.size());
  for (uint32_t i = 0; i < list.size(); ++i) blocks[i] = BlockId(list[i]);
  auto sender = fromWire(params.getAt());
  auto err = co_await parts->replication.receiver.remove(sender, kj::mv(blocks));
  context.getResults().setErr(err);
}

Task<void> acceptDoubtful(AccessParts* parts, BlockId block) {
  auto lock = co_await parts->locks.exclusive(block);
  auto stored = parts->store.find(block).orDefault(StoredBlock());
  if (stored.doubtful) co_await parts->store.accept(block);
}

Task<void> tellLayout(BlockStore& store, BlockId block, S::FetchResults::Builder results) {
  auto layout = co_await layoutOf(store, block);
  toWire(layout.sharing, results.initSharing(layout.sharing.size()));
  results.setAllocated(toBitmap(layout.allocated));
}

void tellCold(BlockId block, const StoredBlock& stored, S::FetchResults::Builder results) {
  describe(block, {stored, Manifest::idOf(stored.label)}, results.initState());
  results.setManifest(labelToWire(stored.label));
}

Task<void> salvageOne(AccessParts* parts, FetchContext context) {
  // Without the block's lock: this member may hold it while it waits for the one that asks.
  auto params = context.getParams();
  BlockId block(params.getBlock());
  co_await parts->store.prefetch(block);
  auto stored = parts->store.find(block).orDefault(StoredBlock());
  if (isCold(block, stored)) co_return tellCold(block, stored, context.getResults());
  auto piece = co_await salvage(parts->store, block, params.getOffset(), params.getBytes());
  auto results = context.getResults();
  std::vector<uint64_t> expected;
  if (piece.ok())
    expected =
        co_await parts->store.sums(block, params.getOffset() / kUnitBytes, piece->sums.size());
  if (piece.ok() && params.getOffset() == 0) co_await tellLayout(parts->store, block, results);
  bool changed = parts->store.find(block).orDefault(StoredBlock()).at != stored.at;
  results.setErr(changed ? Errno::AGAIN : piece.err());
  if (changed || !piece.ok()) co_return;
  describe(block, {stored, parts->store.digest(block)}, results.initState());
  results.setData(piece->data);
  results.setSums(piece->sums.asPtr());
  results.setExpected(kj::arrayPtr(expected.data(), expected.size()));
  // Only once, or two members would keep each other repairing.
  bool news = parts->bad.all().count(block) == 0 && !parts->bad.isFull();
  if (news && !stored.doubtful && lostIn(params.getOffset(), piece->sums).any())
    parts->bad.found(block);
}

Task<void> fetchOne(AccessParts* parts, FetchContext context) {
  // For repair and recovery. Any copy is shown as it is: the asker judges by its state. So neither
  // epoch nor right is asked for, only the cluster.
  auto params = context.getParams();
  BlockId block(params.getBlock());
  auto err = parts->keeper.checkCluster(fromWire(params.getAt()));
  if (params.getBytes() == 0 || params.getBytes() > kReadBytesMax) err = Errno::INVAL;
  if (params.getOffset() > kBlockBytes) err = Errno::INVAL;
  if (err == Errno::OK && params.getSalvage()) co_return co_await salvageOne(parts, context);
  // Without its lock: this member may have that to ask the asker the same.
  if (err == Errno::OK && parts->bad.stillBad(block) != nullptr) err = Errno::CORRUPT;
  if (err != Errno::OK) co_return context.getResults().setErr(err);
  if (params.getAsItLies()) co_await acceptDoubtful(parts, block);
  auto lock = co_await parts->locks.shared(block);
  auto results = context.getResults();
  auto found = parts->store.find(block);
  if (found == nullptr) co_return results.setErr(Errno::NO_BLOCK);
  auto stored = KJ_ASSERT_NONNULL(found);
  if (stored.doubtful) co_return results.setErr(Errno::CORRUPT);
  if (isCold(block, stored)) co_return tellCold(block, stored, results);
  auto piece = co_await parts->store.read(block, params.getOffset(), params.getBytes());
  if (piece.err() == Errno::CORRUPT) parts->bad.found(block);
  if (!piece.ok()) co_return results.setErr(piece.err());
  describe(block, {stored, parts->store.digest(block)}, results.initState());
  if (params.getOffset() == 0) co_await tellLayout(parts->store, block, results);
  results.setData(piece->data);
  results.setSums(piece->sums.asPtr());
}

Task<void> reserveOne(AccessParts* parts, ReserveContext context) {
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  BlockUpdate shape{
      BlockId(params.getBlock()), {{params.getOffset(), params.getBytes()}}, params.getClearFrom()};
  if (params.hasUpdate()) shape = shapeFromWire(params.getUpdate(), 0, UpdateFields::ALL);
  shape.background = params.getBackground();
  if (shape.checkShape() != Errno::OK) co_return context.getResults().setErr(Errno::INVAL);
  auto answer =
      co_await parts->replication.reservations.reserveForPredecessor(sender, kj::mv(shape));
  context.getResults().setErr(answer.err);
  context.getResults().setRoomy(answer.hasHeadroom);
}

}  // namespace

void describe(BlockId block, const ListedBlock& listed, schema::BlockState::Builder into) {
  const auto& stored = listed.state;
  into.setBlock(block.value);
  into.setEpoch(stored.at.epoch);
  into.setVersion(stored.at.version);
  into.setCommitted(stored.committed && !stored.doubtful);
  into.setLength(stored.length);
  into.setDigest(listed.digest);
  if (auto manifest = Manifest::decode(stored.label)) toWire(manifest->code, into.initCode());
}

kj::Promise<void> BlockReplica::apply(ApplyContext context) {
  return calls_->run(applyAlone, &parts_, context);
}
kj::Promise<void> BlockReplica::applySmall(ApplySmallContext context) {
  return calls_->run(applyAll<ApplySmallContext>, &parts_, context, UpdateFields::PLAIN);
}
kj::Promise<void> BlockReplica::applyUpdates(ApplyUpdatesContext context) {
  return calls_->run(applyAll<ApplyUpdatesContext>, &parts_, context, UpdateFields::ALL);
}
kj::Promise<void> BlockReplica::install(InstallContext context) {
  return calls_->run(installOne, &parts_, context);
}
kj::Promise<void> BlockReplica::inventory(InventoryContext context) {
  return calls_->run(inventoryOne, &parts_, context);
}
kj::Promise<void> BlockReplica::remove(RemoveContext context) {
  return calls_->run(removeMany, &parts_, context);
}
kj::Promise<void> BlockReplica::fetch(FetchContext context) {
  return calls_->run(fetchOne, &parts_, context);
}
kj::Promise<void> BlockReplica::synced(SyncedContext context) {
  return calls_->run([&]() {
    auto params = context.getParams();
    return replyErrno(context, parts_.replication.receiver.finishResync(
                                   fromWire(params.getAt()), ChainId(params.getChain())));
  });
}
kj::Promise<void> BlockReplica::summary(SummaryContext context) {
  return calls_->run(summarize, &parts_, context);
}
kj::Promise<void> BlockReplica::reserve(ReserveContext context) {
  return calls_->run(reserveOne, &parts_, context);
}

}  // namespace dfs
