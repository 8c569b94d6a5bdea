#include "storaged/service/control.h"

#include "common/base/hole_map.h"
#include "common/base/limits.h"

namespace dfs {
namespace {

using FreeContext =
    capnp::CallContext<schema::NodeControl::RemoveParams, schema::NodeControl::RemoveResults>;
using VerifyContext =
    capnp::CallContext<schema::StoreAdmin::VerifyParams, schema::StoreAdmin::VerifyResults>;

Task<void> removeFreed(AccessParts* parts, FreeContext context) {
  auto list = context.getParams().getBlocks();
  KJ_REQUIRE(list.size() <= kBlocksPerReclaimMax, "too many blocks in one removal");
  std::vector<BlockId> gone;
  for (auto value : list) {
    BlockId block(value);
    // Never waits for a block that somebody is at: the name server asks again.
    auto turn = parts->turns.tryExclusive(block);
    if (turn == nullptr) continue;
    auto err = co_await parts->store.erase(block);
    if (err != Errno::OK) break;  // the store is out of service
    gone.push_back(block);
  }
  // Once told that a block is gone the name server forgets it: after a power cut it must not be here again.
  auto synced = co_await parts->store.sync();
  if (synced != Errno::OK) gone.clear();
  // Writers wait for this space only as long as the name server expects it (R4).
  co_await parts->store.awaitNeededSpace();
  auto removed = context.getResults().initRemoved(static_cast<uint32_t>(gone.size()));
  for (uint32_t i = 0; i < gone.size(); ++i) removed.set(i, gone[i].value);
}

Task<void> verifyOne(AccessParts* parts, VerifyContext context) {
  BlockId block(context.getParams().getBlock());
  auto turn = co_await parts->turns.shared(block);
  auto err = co_await parts->store.verify(block);
  if (err == Errno::CORRUPT) {
    parts->bad.found(block);
    turn = nullptr;
    turn =
        co_await parts->turns.shared(block);  // behind the repair, whose outcome fsck asks for next
  }
  context.getResults().setErr(err);
}

template <typename Context> kj::Promise<void> answer(Context context, kj::Promise<Errno> work) {
  return work.then([context](Errno err) mutable { context.getResults().setErr(err); });
}

At inEpoch(const ViewKeeper& keeper, uint64_t epoch) {
  At at;
  at.epoch = epoch;
  at.cluster = keeper.view().cluster.low;
  return at;
}

struct Page {
  std::vector<BlockId> blocks;
  bool atEnd;
};

Page pageOf(BlockStore& store, uint64_t above, uint32_t blocksWanted) {
  uint32_t max = kj::min(kj::max(blocksWanted, 1u), kInventoryBlocksMax);
  Page page{store.list(BlockId(above), max), false};
  page.atEnd = page.blocks.size() < max;
  return page;
}

}  // namespace

kj::Promise<void> Control::remove(RemoveContext context) {
  return calls_->run(
      [this, context]() -> kj::Promise<void> { return removeFreed(&parts_, context); });
}

kj::Promise<void> Control::inventory(InventoryContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    auto params = context.getParams();
    auto page = pageOf(parts_.store, params.getAbove(), params.getBlocksMax());
    auto& all = page.blocks;
    auto results = context.getResults();
    results.setAtEnd(page.atEnd);
    auto blocks = results.initBlocks(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < all.size(); ++i) blocks.set(i, all[i].value);
    return kj::READY_NOW;
  });
}

kj::Promise<void> Control::intact(IntactContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    auto blocks = context.getParams().getBlocks();
    if (blocks.size() > kInventoryBlocksMax) return answer(context, Errno::INVAL);
    auto bytes = context.getResults().initBytes(blocks.size());
    for (uint32_t i = 0; i < blocks.size(); ++i) {
      BlockId block(blocks[i]);
      if (!parts_.keeper.serves(block.chain())) return answer(context, Errno::WRONG_EPOCH);
      auto length = parts_.store.find(block).orDefault(StoredBlock()).length;
      auto bad = parts_.bad.all().find(block);
      bool lost = bad != parts_.bad.all().end() && bad->second.lost;
      bytes.set(i, lost ? std::min(length, bad->second.intactBytes()) : length);
    }
    return kj::READY_NOW;
  });
}

kj::Promise<void> Control::extents(ExtentsContext context) {
  return calls_->run([this, context]() mutable -> kj::Promise<void> {
    auto at = inEpoch(parts_.keeper, context.getParams().getChainEpoch());
    auto blocks = context.getParams().getBlocks();
    if (blocks.size() > kInventoryBlocksMax) return answer(context, Errno::INVAL);
    auto list = context.getResults().initExtents(blocks.size());
    for (uint32_t i = 0; i < blocks.size(); ++i) {
      BlockId block(blocks[i]);
      auto refusal = parts_.keeper.admits(at, block.chain());
      if (refusal != Errno::OK) return answer(context, refusal);
      auto stored = parts_.store.find(block).orDefault(StoredBlock());
      list[i].setEpoch(stored.at.epoch);
      list[i].setVersion(stored.at.version);
      list[i].setLength(stored.length);
      if (stored.length == 0) continue;
      HoleMap holes(unitRange(0, unitsUpTo(stored.length)) & ~parts_.store.allocated(block));
      list[i].setTellsHoles(true);
      if (!holes.empty()) list[i].setHoles(holes.bytes());
    }
    return kj::READY_NOW;
  });
}

kj::Promise<void> Control::trim(TrimContext context) {
  return calls_->run([this, context]() mutable {
    auto params = context.getParams();
    auto to = params.getTo();
    auto at = inEpoch(parts_.keeper, params.getChainEpoch());
    return answer(context, parts_.updates.trim(at, BlockId(params.getBlock()),
                                               {to.getEpoch(), to.getVersion()}, to.getLength()));
  });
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
    if (!name) return answer(context, Errno::INVAL);
    return answer(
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
    return answer(context,
                  parts_.bad.takeFrom(NodeId(params.getFrom()), BlockId(params.getBlock())));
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
    auto page = pageOf(parts_.store, params.getAbove(), params.getBlocksMax());
    auto& all = page.blocks;
    auto results = context.getResults();
    results.setAtEnd(page.atEnd);
    auto blocks = results.initBlocks(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < all.size(); ++i) {
      KJ_IF_MAYBE(stored, parts_.store.find(all[i])) {
        describe(parts_.store, all[i], *stored, blocks[i]);
        auto bad = parts_.bad.all().find(all[i]);
        if (bad == parts_.bad.all().end()) continue;
        blocks[i].setBad(true);
        blocks[i].setIntact(bad->second.intactBytes());
      }
    }
    return kj::READY_NOW;
  });
}

kj::Promise<void> AdminAccess::verify(VerifyContext context) {
  return calls_->run(
      [this, context]() -> kj::Promise<void> { return verifyOne(&parts_, context); });
}

}  // namespace dfs
