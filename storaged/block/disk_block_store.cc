#include "storaged/block/disk_block_store.h"

#include "storaged/block/disk_install.h"
#include "storaged/block/recovery.h"
#include "storaged/block/sharing.h"
#include "storaged/block/startup_scan.h"

namespace dfs::block {

Task<void> DiskBlockStore::start(StoreUse use) {
  auto sequence = co_await recover(parts_, reader_);
  journal_.start(sequence);
  tasks_.add(checkpointer_.run());
  if (use == StoreUse::RESCUE) co_return;
  tasks_.add(findFreeSpace(parts_));
  tasks_.add(countUsage(parts_));
}

kj::Maybe<StoredBlock> DiskBlockStore::find(BlockId block) {
  return index().peek(block).map([](StoredBlock state) {
    state.committed = state.committed && !state.doubtful;
    return state;
  });
}

kj::Promise<void> DiskBlockStore::accept(BlockId block) {
  auto work = kj::Promise<void>(updater_.accept(block)).fork();
  tasks_.add(work.addBranch());
  return work.addBranch();
}

Outcome<kj::Array<kj::byte>> DiskBlockStore::filled(BlockId block) {
  if (parts_.health.failed()) return Errno::IO;
  KJ_IF_MAYBE(state, find(block)) {
    return toBitmap(index().sums().where(block, unitsTouchedBy({0, state->length}), holdsData));
  }
  return Errno::NO_BLOCK;
}

UnitSet DiskBlockStore::allocated(BlockId block) {
  return index().find(block).orDefault(BlockRecord()).layout.units();
}

std::vector<SharedUnits> DiskBlockStore::sharing(BlockId block) {
  return describeSharing(index(), block);
}

uint64_t DiskBlockStore::position(BlockId block) {
  auto slots = index().peek(block).orDefault(BlockRecord()).layout.fullestFirst();
  return slots.empty() ? 0 : slots.front();
}

kj::Promise<Outcome<kj::Own<BlockInstall>>> DiskBlockStore::install(BlockId block,
                                                                    uint32_t length) {
  using Result = Outcome<kj::Own<BlockInstall>>;
  if (parts_.health.failed()) return Result(Errno::IO);
  if (length > kBlockBytes) return Result(Errno::INVAL);
  // A new block needs room in the index. Each piece asks for its own.
  if (parts_.index.peek(block) == nullptr && !parts_.room.fits(kUnitBytes))
    return Result(Errno::NO_SPACE);
  return Result(kj::heap<DiskInstall>(parts_, journal_, reader_, locks_, block, length));
}

std::vector<uint64_t> DiskBlockStore::sums(BlockId block, uint32_t firstUnit, uint32_t count) {
  return index().sums().get(block, unitRange(firstUnit, firstUnit + count));
}

uint64_t DiskBlockStore::digest(BlockId block) {
  auto length = find(block).orDefault(StoredBlock()).length;
  return index().sums().digest(block, unitsTouchedBy({0, length}), length);
}

kj::Promise<void> DiskBlockStore::close() {
  if (parts_.health.failed()) return kj::READY_NOW;
  return kj::Promise<Errno>(checkpointer_.close()).then([](Errno err) {
    KJ_REQUIRE(err == Errno::OK || err == Errno::NO_SPACE, "the store could not be closed cleanly");
  });
}

namespace {

Task<kj::Own<BlockStore>> openStore(Env& env, StoreUse use) {
  auto identity = co_await readIdentity(env);
  KJ_REQUIRE(identity != nullptr, "the store has no identity");
  auto index = co_await env.disk.openKv("index");
  auto cell = env.disk.sinceCell(KJ_ASSERT_NONNULL(identity).store);
  auto store = kj::heap<DiskBlockStore>(env, kj::mv(index), kj::mv(cell));
  co_await store->start(use);
  co_return kj::mv(store);
}

}  // namespace
}  // namespace dfs::block

namespace dfs {

kj::Promise<kj::Own<BlockStore>> openBlockStore(Env& env, StoreUse use) {
  return block::openStore(env, use);
}

}  // namespace dfs
