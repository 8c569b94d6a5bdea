#include "nameserver/blocks/old_data_meter.h"

#include "nameserver/blocks/chain_class.h"
#include "nameserver/meta/snapshots/preimages.h"

namespace dfs {
namespace {

constexpr size_t kMeteredRecordsPerStep = 512;
constexpr uint64_t kMeterRestPerStepMs = 500;                       // between scans
constexpr uint64_t kMeterRestFactor = 4, kMeterRestMsMax = 10'000;  // between steps
constexpr size_t kMeteredSharedFilesMax = 1U << 20;

uint32_t claimedWithout(const meta::BlockClaim& claim, const HoleMap& holes, const UnitSet& units) {
  auto bytes = claim.bytes(holes);
  if (bytes == 0 || units.none()) return bytes;
  for (auto run : runsOf(units & ~holes.units())) {
    auto begin = std::max(run.span().offset, claim.begin),
         end = std::min(run.span().end(), claim.end);
    if (begin < end) bytes -= std::min(bytes, end - begin);
  }
  return bytes;
}

}  // namespace

struct OldDataMeter::Page {
  std::vector<SharedBlock> blocks;
  size_t records = 0;

  bool hasRoom() { return ++records <= kMeteredRecordsPerStep; }  // and takes it
};

void OldDataMeter::Figure::add(uint64_t boundBytes, uint64_t realBytes) {
  bound += boundBytes;
  real += realBytes;
}

uint64_t OldDataMeter::Figure::correct(uint64_t boundNow) const {
  return boundNow > bound ? real + (boundNow - bound) : std::min(real, boundNow);
}

uint64_t OldDataMeter::ofSnapshot(uint64_t id, uint64_t bound) const {
  auto found = finished_.bySnapshot.find(id);
  return found == finished_.bySnapshot.end() ? bound : found->second.correct(bound);
}

uint64_t OldDataMeter::reclaimable(uint64_t bound, const View& view,
                                   StorageClass storageClass) const {
  if (storageClass == StorageClass::ANY) return reclaimable(bound);
  Figure figure{finished_.reclaimable.bound, 0};
  for (auto [chain, bytes] : finished_.reclaimableByChain)
    figure.real += takesSpaceOn(view, chain, storageClass) ? bytes : 0;
  return figure.correct(bound);
}

Task<bool> OldDataMeter::scanSome() {
  auto store = queries_.store();
  auto beganMs = clock_.bootMs();
  if (running_.steps == 0) {
    if (beganMs < nextScanMs_ || store.applied().index == measuredIndex_) co_return false;
    running_.appliedIndex = store.applied().index;
    running_.nextPreimage = meta::textOf(meta::key(meta::SnapshotKey::OWNED));
  }
  ++running_.steps;
  Page page;
  bool atEnd = readPreimages(store, page) && readHistory(store, page);
  bool complete = co_await findOtherUses(clock_, queries_, ask_, page.blocks);
  running_.complete &= complete;
  for (auto& block : page.blocks) count(block);
  if (!atEnd) {
    auto restMs = std::min((clock_.bootMs() - beganMs + 1) * kMeterRestFactor, kMeterRestMsMax);
    co_await clock_.sleep(restMs);
    co_return true;
  }
  auto scan = std::exchange(running_, {});
  finished_ = kj::mv(scan.totals);
  measuredIndex_ = scan.complete ? scan.appliedIndex : 0;
  nextScanMs_ = clock_.bootMs() + scan.steps * kMeterRestPerStepMs;
  co_return false;
}

bool OldDataMeter::readPreimages(meta::Store& store, Page& page) {
  if (running_.nextPreimage.empty()) return true;
  auto prefix = meta::key(meta::SnapshotKey::OWNED);
  auto at = store.from(meta::Table::SNAPSHOT, meta::bytesOf(running_.nextPreimage));
  for (; meta::hasPrefix(*at, prefix); at->next()) {
    if (!page.hasRoom()) {
      running_.nextPreimage = meta::textOf(at->key());
      return false;
    }
    if (auto row = meta::ownedRow(store, at->key())) addBlock(store, *row, page);
  }
  running_.nextPreimage.clear();
  return true;
}

bool OldDataMeter::readHistory(meta::Store& store, Page& page) {
  if (store.past().bytes == 0) return true;
  for (auto& ino = running_.nextIno; page.hasRoom(); ++ino, running_.nextRow = 0) {
    auto link = store.from(meta::Table::PAST_LINK, meta::key(ino));
    if (!link->valid()) return true;
    if (meta::keyNumber(link->key(), 0) != ino) running_.nextRow = 0;
    ino = meta::keyNumber(link->key(), 0);
    if (!store.anyInode(InodeId(ino)).orDefault(meta::Inode()).kept) continue;
    auto at = store.from(meta::Table::ROW, meta::key(ino, running_.nextRow));
    for (; meta::hasPrefix(*at, meta::key(ino)); at->next()) {
      running_.nextRow = meta::keyNumber(at->key(), 1);
      if (!page.hasRoom()) return false;
      addBlock(store, meta::RowRecord::decode(at->value()), page);
    }
  }
  return false;
}

void OldDataMeter::addBlock(meta::Store& store, const meta::RowRecord& row, Page& page) {
  if (running_.counted.contains(row.block)) return;
  if (meta::hasTooManyClaims(store, row.block)) {  // its upper bound stays uncorrected
    running_.counted.insert(row.block);
    page.records += meta::kClaimsPerStepMax;
    return;
  }
  auto claims = meta::claimsOn(store, row.block);
  if (claims.empty()) return;
  page.records += claims.size() - 1;
  if (claims.size() > 1) running_.counted.insert(row.block);
  auto inSnapshots = unitsTouchedBy({0, meta::endInSnapshots(store, row.block, claims)});
  page.blocks.push_back({row.block, row.holes, kj::mv(claims), inSnapshots});
}

void OldDataMeter::count(const SharedBlock& block) {
  auto& totals = running_.totals;
  for (auto& claim : block.claims) {
    auto elsewhere = claim.begin < claim.end ? block.countedElsewhere(claim.user) : UnitSet();
    auto real = claimedWithout(claim, block.holes, elsewhere);
    if (claim.user.of == meta::BlockUser::SNAPSHOT) {
      totals.snapshots.add(claim.bytes(block.holes), real);
      totals.bySnapshot[claim.user.id].add(claim.bytes(block.holes), real);
    } else if (claim.user.of == meta::BlockUser::HISTORY) {
      auto size = block.holes.allocated(claim.end);
      totals.history.add(size, real);
      auto freed = claimedWithout(claim, block.holes, elsewhere | block.inSnapshots);
      totals.reclaimable.add(size, freed);
      totals.reclaimableByChain[block.id.chain()] += freed;
      if (real < size && totals.sharedBytes.size() < kMeteredSharedFilesMax)
        totals.sharedBytes[InodeId(claim.user.id)] += size - real;
    }
  }
}

}  // namespace dfs
