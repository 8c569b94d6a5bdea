#include "storaged/block/disk_block_store.h"

#include "storaged/block/disk_install.h"
#include "storaged/block/legacy/startup_scan.h"
#include "storaged/block/legacy/torn_units.h"
#include "storaged/block/manifest.h"
#include "storaged/block/sharing.h"

namespace dfs::block {

Task<void> DiskBlockStore::start(StoreUse use, bool hasCluster) {
  co_await parts_.segments.probePunching();
  auto recovered = co_await recover(parts_, reader_);
  journal_.start(recovered.sequence);
  tasks_.add(checkpointer_.run());
  if (use == StoreUse::RESCUE) co_return;
  tasks_.add(parts_.segments.checkExpectedFiles());
  if (hasCluster) {
    tasks_.add(catchUp(kj::mv(recovered), use));
    co_return;
  }
  // The conversion and the first registration both rewrite the file `identity`, so they must not
  // overlap. A store without a cluster is empty, and converts in a moment.
  co_await catchUp(kj::mv(recovered), use);
}

Task<void> DiskBlockStore::catchUp(Recovered recovered, StoreUse use) {
  if (!index().hasTree()) {
    kj::Promise<void> counted = countUsage(parts_);
    co_await findFreeSlots(parts_);
    tasks_.add(tidier_.sweepAll());
    co_await kj::mv(counted);
  } else if (!recovered.wasClosed) {
    tasks_.add(tidier_.sweepAfterCrash(kj::mv(recovered.lastWritten)));
  }
  tasks_.add(parts_.pool.measureKept());
  if (use == StoreUse::SERVICE) co_await converter_.run();
}

SumsEntry DiskBlockStore::sumsEntryOf(BlockId block) {
  return index().describeSums(block, index().peek(block).orDefault(BlockRecord()));
}

StoreCondition DiskBlockStore::condition() {
  auto condition = parts_.health.condition();
  condition.format = parts_.kv.stage() == IndexStage::TREE ? kStoreFormat : kIntentLogFormat;
  condition.blocksToConvert = index().blocksToConvert();
  condition.isIndexDiskFull = parts_.room.isIndexDiskFull();
  condition.isOutOfDescriptors = parts_.disk.wasShortRecently();
  return condition;
}

kj::Maybe<StoredBlock> DiskBlockStore::find(BlockId block) {
  return index().peek(block).map([](StoredBlock state) {
    state.committed = state.committed && !state.doubtful;
    return state;
  });
}

kj::Promise<void> DiskBlockStore::accept(BlockId block) {
  auto work = kj::Promise<void>(acceptTornUnits(parts_, journal_, locks_, block)).fork();
  tasks_.add(work.addBranch());
  return work.addBranch();
}

Outcome<kj::Array<kj::byte>> DiskBlockStore::filled(BlockId block) {
  if (parts_.health.failed()) return Errno::IO;
  if (find(block) == nullptr) return Errno::NO_BLOCK;
  if (auto manifest = manifestOf(*this, block)) return toBitmap(manifest->filled);
  auto sums = sumsEntryOf(block);
  return toBitmap(sums.data | sums.lost);
}

UnitSet DiskBlockStore::allocated(BlockId block) {
  auto record = index().find(block).orDefault(BlockRecord());
  return isCold(block, record) ? Manifest::decode(record.label).value().allocated
                               : record.layout.units();
}

UnitSet DiskBlockStore::preallocated(BlockId block) {
  auto record = index().find(block).orDefault(BlockRecord());
  if (!record.preallocated) return {};
  auto sums = index().describeSums(block, record);
  return record.layout.units() & ~sums.data & ~sums.zeros;
}

uint64_t DiskBlockStore::digest(BlockId block) {
  auto record = index().peek(block).orDefault(BlockRecord());
  return isCold(block, record) ? Manifest::idOf(record.label)
                               : index().describeSums(block, record).digest;
}

kj::Promise<std::vector<SharedUnits>> DiskBlockStore::sharing(BlockId block) {
  return describeSharing(index(), block);
}

kj::Promise<std::vector<SharedUnits>> DiskBlockStore::sharers(BlockId block) {
  return findSharers(index(), block);
}

uint64_t DiskBlockStore::position(BlockId block) {
  auto slots = index().peek(block).orDefault(BlockRecord()).layout.fullestFirst();
  return slots.empty() ? 0 : slots.front();
}

kj::Promise<Outcome<kj::Own<BlockInstall>>> DiskBlockStore::install(BlockId block, uint32_t length,
                                                                    InstallOptions options) {
  using Result = Outcome<kj::Own<BlockInstall>>;
  if (parts_.health.failed()) return Result(Errno::IO);
  if (length > kBlockBytes) return Result(Errno::INVAL);
  // A manifest needs next to no room. That of the replicas that replace one was reserved (Z6), but
  // others may have taken it since.
  auto replaced = parts_.index.peek(block);
  if (!isFragmentKey(block) &&
      !(options.label.empty() && replaced.orDefault(BlockRecord()).label.empty()))
    options.loanBytes = UINT64_MAX;
  // A new block needs room in the index. Each piece asks for its own.
  if (replaced == nullptr && !parts_.room.fits(kUnitBytes, options.loanBytes))
    return Result(Errno::NO_SPACE);
  return Result(
      kj::heap<DiskInstall>(parts_, journal_, reader_, locks_, block, length, kj::mv(options)));
}

kj::Promise<std::vector<uint64_t>> DiskBlockStore::sums(BlockId block, uint32_t firstUnit,
                                                        uint32_t count) {
  auto units = unitRange(firstUnit, firstUnit + count);
  kj::Promise<IndexedBlock> found = index().fetch(block, units);
  return found.then([units](const IndexedBlock& indexed) { return indexed.sums.get(units); });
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
  auto cluster = KJ_ASSERT_NONNULL(identity).cluster;
  auto cell = env.disk.sinceCell(KJ_ASSERT_NONNULL(identity).store);
  auto store = kj::heap<DiskBlockStore>(env, kj::mv(cell), use);
  co_await store->start(use, static_cast<bool>(cluster));
  co_return kj::mv(store);
}

}  // namespace
}  // namespace dfs::block

namespace dfs {

kj::Promise<kj::Own<BlockStore>> openBlockStore(Env& env, StoreUse use) {
  return block::openStore(env, use);
}

}  // namespace dfs
