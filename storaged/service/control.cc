#include "storaged/service/control.h"

#include "common/base/hole_map.h"
#include "common/base/limits.h"

namespace dfs {
namespace {

using FreeContext =
    capnp::CallContext<schema::NodeControl::RemoveParams, schema::NodeControl::RemoveResults>;
using SharersCall =
    capnp::CallContext<schema::NodeControl::SharersParams, schema::NodeControl::SharersResults>;
using ConvertCall =
    capnp::CallContext<schema::NodeControl::ConvertParams, schema::NodeControl::ConvertResults>;
using VerifyContext =
    capnp::CallContext<schema::StoreAdmin::VerifyParams, schema::StoreAdmin::VerifyResults>;

Task<void> removeFreed(AccessParts* parts, FreeContext context) {
  auto list = context.getParams().getBlocks();
  KJ_REQUIRE(list.size() <= kBlocksPerReclaimMax, "too many blocks in one removal");
  StripeMonitor::Freed gone;
  for (auto value : list) {
    BlockId block(value);
    // Never waits for a block that somebody is at: the name server asks again.
    auto lock = parts->locks.tryExclusive(block);
    if (lock == nullptr) continue;
    co_await parts->store.prefetch(block);
    auto manifest = manifestOf(parts->store, block);
    auto err = co_await parts->store.erase(block);
    if (err == Errno::OK) err = co_await parts->cold.fragments.removeAllOf(block);
    if (err != Errno::OK) break;  // the store is out of service
    parts->store.forgetRolledBack({block});
    gone[block] = kj::mv(manifest);
  }
  // Once told that a block is gone the name server forgets it: after a power cut it must not be here again.
  auto synced = co_await parts->store.sync();
  if (synced != Errno::OK) gone.clear();
  // Writers wait for this space only as long as the name server expects it (R4).
  co_await parts->cold.monitor.release(gone);
  co_await parts->store.awaitNeededSpace();
  auto removed = context.getResults().initRemoved(static_cast<uint32_t>(gone.size()));
  uint32_t i = 0;
  for (const auto& entry : gone) removed.set(i++, entry.first.value);
}

Task<void> verifyOne(AccessParts* parts, VerifyContext context) {
  BlockId block(context.getParams().getBlock());
  auto lock = co_await parts->locks.shared(block);
  auto err = co_await parts->store.verify(block);
  if (err == Errno::CORRUPT) {
    parts->bad.found(block);
    lock = nullptr;
    lock =
        co_await parts->locks.shared(block);  // behind the repair, whose outcome fsck asks for next
  }
  context.getResults().setErr(err);
}

void keepNearestSharers(BlockId block, std::vector<SharedUnits>& sharers, size_t max) {
  auto distance = [block](const SharedUnits& one) {
    return std::max(one.other, block).value - std::min(one.other, block).value;
  };
  std::ranges::sort(sharers, {}, distance);
  UnitSet lower, higher;
  std::vector<SharedUnits> nearest;
  for (auto& one : sharers) {
    auto& named = one.other < block ? lower : higher;
    if ((one.units & ~named).any() && nearest.size() < max) nearest.push_back(one);
    named |= one.units;
  }
  sharers = kj::mv(nearest);
}

Task<void> tellSharers(AccessParts* parts, SharersCall context) {
  constexpr size_t kSharersMax = 8192;  // they fit in a frame
  auto blocks = context.getParams().getBlocks();
  if (blocks.size() > kInventoryBlocksMax) co_return context.getResults().setErr(Errno::INVAL);
  std::vector<std::pair<BlockId, SharedUnits>> found;
  for (auto value : blocks) {
    BlockId block(value);
    co_await parts->store.prefetch(block);
    auto sharers = co_await parts->store.sharers(block);
    keepNearestSharers(block, sharers, kSharersMax - found.size());
    for (auto& one : sharers) found.emplace_back(block, one);
  }
  auto list = context.getResults().initSharers(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setBlock(found[i].first.value);
    list[i].setOther(found[i].second.other.value);
    list[i].setUnits(toBitmap(found[i].second.units));
  }
}

Task<Errno> trimAny(AccessParts* parts, uint64_t epoch, BlockId block, BlockVersion expected,
                    uint32_t length) {
  if (parts->keeper.hasLatecomers(block.chain())) co_return Errno::WRONG_EPOCH;
  auto answer = co_await parts->replication.head.trim(parts->keeper.ownContext(epoch), block,
                                                      expected, length);
  if (answer.detour != WriteDetour::RESTORE_REPLICAS) co_return answer.err;
  co_return co_await parts->cold.converter.trim(block, expected, length);
}

Task<void> queueConversions(AccessParts* parts, ConvertCall context) {
  auto params = context.getParams();
  IdRange range{BlockId(params.getAbove()), BlockId(params.getUpTo())};
  auto chain = range.upTo.chain();
  auto err = parts->keeper.admitsHead(parts->keeper.ownContext(params.getChainEpoch()), chain);
  ConversionQueue::Conversions wanted;
  for (auto one : params.getConversions()) {
    BlockId block(one.getBlock());
    auto code = fromWire(one.getCode());
    if (block.chain() != chain || (code && !code.isValid())) err = Errno::INVAL;
    wanted[block] = {{one.getEpoch(), one.getVersion()}, code};
  }
  if (range.above > range.upTo || wanted.size() > kInventoryBlocksMax) err = Errno::INVAL;
  if (err != Errno::OK) co_return context.getResults().setErr(err);
  auto answer = co_await parts->cold.queue.replace(range, kj::mv(wanted));
  const auto& unsuitable = answer.unsuitable;
  context.getResults().setLastFailure(answer.lastFailure);
  auto list = context.getResults().initUnsuitable(unsuitable.size());
  for (uint32_t i = 0; i < list.size(); ++i) list.set(i, unsuitable[i].value);
}

std::optional<uint32_t> lostFrom(AccessParts& parts, const StoredBlock& stored) {
  // Of a cold block, as far as its head knows.
  auto manifest = Manifest::decode(stored.label);
  return manifest ? parts.cold.monitor.lostFrom(*manifest) : std::nullopt;
}

kj::Promise<BlockPage> pageOf(AccessParts& parts, uint64_t above, uint32_t blocksWanted,
                              Digests digests) {
  auto blocksMax = std::clamp(blocksWanted, 1U, kInventoryBlocksMax);
  return readBlockPage(parts.env.clock, parts.store, {BlockId(above), kLastBlock}, blocksMax,
                       digests);
}

Task<void> prefetchAll(BlockStore& store, capnp::List<uint64_t>::Reader blocks) {
  for (uint32_t i = 0; i < std::min(blocks.size(), kInventoryBlocksMax); ++i) {
    co_await store.prefetch(BlockId(blocks[i]));
    store.allocated(BlockId(blocks[i]));  // an index of format 4 is read only so
  }
}

}  // namespace

kj::Promise<void> Control::remove(RemoveContext context) {
  return calls_->run(removeFreed, &parts_, context);
}

kj::Promise<void> Control::inventory(InventoryContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    auto params = context.getParams();
    auto read = pageOf(parts_, params.getAbove(), params.getBlocksMax(), Digests::WITHOUT);
    return read.then([context](const BlockPage& page) mutable {
      auto results = context.getResults();
      results.setAtEnd(page.atEnd);
      auto blocks = results.initBlocks(static_cast<uint32_t>(page.blocks.size()));
      uint32_t i = 0;
      for (const auto& entry : page.blocks) blocks.set(i++, entry.first.value);
    });
  });
}

template <typename Context, typename Answer>
kj::Promise<void> Control::afterPrefetch(Context context, Answer reply) {
  return calls_->run([&]() {
    kj::Promise<void> fetched = prefetchAll(parts_.store, context.getParams().getBlocks());
    return fetched.then(kj::mv(reply));
  });
}

kj::Promise<void> Control::intact(IntactContext context) {
  return afterPrefetch(context, [this, context]() mutable -> kj::Promise<void> {
    auto blocks = context.getParams().getBlocks();
    if (blocks.size() > kInventoryBlocksMax) return replyErrno(context, Errno::INVAL);
    auto bytes = context.getResults().initBytes(blocks.size());
    for (uint32_t i = 0; i < blocks.size(); ++i) {
      BlockId block(blocks[i]);
      if (!parts_.keeper.serves(block.chain()) ||
          awaitsManifest(parts_.keeper, parts_.store, block))
        return replyErrno(context, Errno::WRONG_EPOCH);
      auto stored = parts_.store.find(block).orDefault(StoredBlock());
      if (isCold(block, stored) && !parts_.keeper.isHead(block.chain())) continue;
      auto length = lostFrom(parts_, stored).value_or(stored.length);
      auto bad = parts_.bad.all().find(block);
      bool lost = bad != parts_.bad.all().end() && bad->second.lost;
      bytes.set(i, lost ? std::min(length, bad->second.intactBytes()) : length);
    }
    return kj::READY_NOW;
  });
}

kj::Promise<void> Control::extents(ExtentsContext context) {
  return afterPrefetch(context, [this, context]() mutable -> kj::Promise<void> {
    auto sender = parts_.keeper.ownContext(context.getParams().getChainEpoch());
    auto blocks = context.getParams().getBlocks();
    if (blocks.size() > kInventoryBlocksMax) return replyErrno(context, Errno::INVAL);
    auto list = context.getResults().initExtents(blocks.size());
    for (uint32_t i = 0; i < blocks.size(); ++i) {
      BlockId block(blocks[i]);
      auto refusal = parts_.keeper.admits(sender, block.chain());
      if (awaitsManifest(parts_.keeper, parts_.store, block)) refusal = Errno::WRONG_EPOCH;
      if (refusal != Errno::OK) return replyErrno(context, refusal);
      auto stored = parts_.store.find(block).orDefault(StoredBlock());
      list[i].setEpoch(stored.at.epoch);
      list[i].setVersion(stored.at.version);
      list[i].setLength(stored.length);
      if (stored.length == 0) continue;
      if (auto manifest = Manifest::decode(stored.label)) {
        toWire(manifest->code, list[i].initCode());
        list[i].setIsLost(parts_.cold.monitor.lostFrom(*manifest).has_value());
      }
      HoleMap holes(unitRange(0, unitsUpTo(stored.length)) & ~parts_.store.allocated(block));
      list[i].setTellsHoles(true);  // Name servers of release 0.12.0 read it.
      if (!holes.empty()) list[i].setHoles(holes.bytes());
    }
    return kj::READY_NOW;
  });
}

kj::Promise<void> Control::sharers(SharersContext context) {
  return calls_->run(tellSharers, &parts_, context);
}

kj::Promise<void> Control::trim(TrimContext context) {
  return calls_->run([this, context]() mutable {
    auto params = context.getParams();
    auto to = params.getTo();
    return replyErrno(context, trimAny(&parts_, params.getChainEpoch(), BlockId(params.getBlock()),
                                       {to.getEpoch(), to.getVersion()}, to.getLength()));
  });
}

kj::Promise<void> Control::convert(ConvertContext context) {
  return calls_->run(queueConversions, &parts_, context);
}

kj::Promise<void> Control::backups(BackupsContext context) {
  return calls_->run([this, context]() {
    kj::Promise<BackupShelf::Contents> listed = parts_.backups.contents();
    return listed.then([context = context](const BackupShelf::Contents& found) mutable {
      auto& all = found.whole;
      context.getResults().setDamaged(!found.damaged.empty());
      auto names = context.getResults().initNames(static_cast<uint32_t>(all.size()));
      for (uint32_t i = 0; i < all.size(); ++i) names.set(i, all[i].text());
    });
  });
}

kj::Promise<void> Control::keepBackup(KeepBackupContext context) {
  return calls_->run([this, context]() mutable {
    auto params = context.getParams();
    auto name = BackupName::parse(params.getName());
    if (!name) return replyErrno(context, Errno::INVAL);
    return replyErrno(
        context, parts_.backups.put(*name, params.getOffset(), params.getData(), params.getKept()));
  });
}

kj::Promise<void> AdminAccess::scrub(ScrubContext) {
  return calls_->run([this]() -> kj::Promise<void> {
    parts_.scrub.hurry();
    return kj::READY_NOW;
  });
}

kj::Promise<void> AdminAccess::mend(MendContext context) {
  return calls_->run([this, context]() mutable {
    auto params = context.getParams();
    return replyErrno(context, parts_.replication.repair.mend(NodeId(params.getFrom()),
                                                              BlockId(params.getBlock())));
  });
}

kj::Promise<void> AdminAccess::status(StatusContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    context.getResults().setJson(status_());
    return kj::READY_NOW;
  });
}

kj::Promise<void> AdminAccess::blocks(BlocksContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    auto params = context.getParams();
    auto read = pageOf(parts_, params.getAbove(), params.getBlocksMax(), Digests::WITH);
    return read.then([&parts = parts_, context](const BlockPage& page) mutable {
      auto results = context.getResults();
      results.setAtEnd(page.atEnd);
      auto blocks = results.initBlocks(static_cast<uint32_t>(page.blocks.size()));
      uint32_t i = 0;
      for (const auto& [block, listed] : page.blocks) {
        auto described = blocks[i++];
        describe(block, listed, described);
        auto intact = lostFrom(parts, listed.state);
        if (parts.bad.all().contains(block)) intact = parts.bad.all().at(block).intactBytes();
        described.setBad(intact.has_value());
        described.setIntact(intact.value_or(0));
      }
    });
  });
}

kj::Promise<void> AdminAccess::fragments(FragmentsContext context) {
  return calls_->run([this, context]() mutable {
    kj::Promise<FragmentPage> listed =
        parts_.cold.fragments.listKeys({BlockId(context.getParams().getAboveKey())});
    return listed.then(
        [context](const FragmentPage& page) mutable { pageToWire(page, context.getResults()); });
  });
}

kj::Promise<void> AdminAccess::reconcile(ReconcileContext context) {
  return calls_->run([this, context]() mutable {
    return replyErrno(context,
                      parts_.cold.monitor.reconcile(BlockId(context.getParams().getBlock())));
  });
}

kj::Promise<void> AdminAccess::setAside(SetAsideContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    setAside_.list(context.getParams(), context.getResults());
    return kj::READY_NOW;
  });
}

kj::Promise<void> AdminAccess::readSetAside(ReadSetAsideContext context) {
  return calls_->run([this, context]() mutable {
    return replyErrno(context, setAside_.read(context.getParams(), context.getResults()));
  });
}

kj::Promise<void> AdminAccess::dropSetAside(DropSetAsideContext context) {
  return calls_->run([this, context]() mutable {
    return replyErrno(context, setAside_.drop(context.getParams().getVersions()));
  });
}

kj::Promise<void> AdminAccess::verify(VerifyContext context) {
  return calls_->run(verifyOne, &parts_, context);
}

}  // namespace dfs
