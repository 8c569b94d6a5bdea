#include "storaged/block/disk_install.h"

#include "common/base/checksum.h"
#include "storaged/block/sharing.h"

namespace dfs::block {

DiskInstall::DiskInstall(StoreParts& parts, Journal& journal, BlockReader& reader,
                         BlockLocks& locks, BlockId block, uint32_t length, InstallOptions options)
    : parts_(parts),
      journal_(journal),
      reader_(reader),
      locks_(locks),
      claim_(parts.allocator, block),
      loanBytes_(options.loanBytes) {
  intent_.record.label = kj::mv(options.label);
  intent_.block = block;
  intent_.record.length = length;
  intent_.changed = unitRange(0, unitsUpTo(length));
  intent_.sums.resize(unitsUpTo(length));
}

kj::Promise<UnitSet> DiskInstall::share(std::vector<SharedUnits> offers) {
  return shareAll(kj::mv(offers));
}

Task<UnitSet> DiskInstall::shareAll(std::vector<SharedUnits> offers) {
  for (auto& offer : offers) {
    auto wanted = offer.units & intent_.changed & ~intent_.record.layout.units();
    if (wanted.none() || offer.other.chain() != intent_.block.chain()) continue;
    while (locks_.isLocked(offer.other)) co_await locks_.nextUnlock();
    auto lock = locks_.lock(offer.other);
    auto found = co_await parts_.index.fetchForUpdate(offer.other, offer.units);
    auto other = parts_.index.find(offer.other).orDefault(BlockRecord());
    bool matches = other.at == offer.at && !other.doubtful &&
                   found.sums.digest(offer.units) == offer.digest &&
                   (found.sums.where(isUnknown) & offer.units).none();
    if (matches) co_await borrow(offer.other, other.layout.only(wanted), nullptr);
  }
  co_return intent_.record.layout.units();
}

Task<UnitSet> DiskInstall::borrow(BlockId source, Layout places, const NewUnits* equalTo) {
  auto units = places.units();
  UnitSet bad;
  if (units.none()) co_return bad;
  parts_.index.markShared(source);
  claim_.add(places);
  auto found = co_await parts_.index.fetch(source, units);
  auto sums = found.sums.get(units);
  auto good = units;
  if (equalTo != nullptr || parts_.index.peek(intent_.block) != nullptr) {  // this may be a repair
    UnitBuffer old(units);
    auto read = co_await reader_.readUnits(places, units, sums, old, Segments::From::DISK);
    if (!read.ok()) co_return bad;
    bad = *read;
    good &= ~bad;
    for (auto unit : unitsIn(equalTo == nullptr ? UnitSet() : good))
      good[unit] = memcmp(old.at(unit).begin(), equalTo->bytesOf(unit).begin(), kUnitBytes) == 0;
  }
  if (good.none()) co_return bad;
  auto sum = sums.begin();
  for (auto unit : unitsIn(units)) {
    if (good[unit]) intent_.sums[unit] = *sum;
    intent_.record.preallocated = intent_.record.preallocated || *sum == 0;
    ++sum;
  }
  intent_.record.shared = true;
  intent_.record.layout.add(places.only(good));
  intent_.sources.push_back(source);
  co_return bad;
}

Task<void> DiskInstall::borrowRepaired(Layout oldPlaces, const NewUnits& equalTo) {
  auto copies = parts_.repaired.copiesOf(oldPlaces);
  for (auto& copy : copies) {
    auto source = copy.first;
    if (source == intent_.block || source.chain() != intent_.block.chain()) continue;
    while (locks_.isLocked(source)) co_await locks_.nextUnlock();
    auto lock = locks_.lock(source);
    co_await parts_.index.prefetchForUpdate(source);
    auto other = parts_.index.find(source).orDefault(BlockRecord());
    auto wanted = copy.second & ~intent_.record.layout.units();
    if (!other.doubtful) co_await borrow(source, other.layout.only(wanted), &equalTo);
  }
}

kj::Promise<Errno> DiskInstall::write(uint32_t offset, Bytes data,
                                      kj::ArrayPtr<const uint64_t> sums) {
  auto length = intent_.record.length;
  if (offset % kUnitBytes != 0 || offset < nextOffset_ || data.size() == 0 || offset >= length ||
      data.size() > length - offset || sums.size() != unitsTouched(offset, data.size())) {
    return Errno::INVAL;
  }
  nextOffset_ = offset + sums.size() * kUnitBytes;
  auto shared = intent_.record.layout.units();
  NewUnits units;
  for (uint32_t i = 0, unit = offset / kUnitBytes; i < sums.size(); ++i, ++unit) {
    if (shared[unit]) continue;
    auto bytes = data.slice(i * kUnitBytes, kj::min(data.size(), (i + 1) * kUnitBytes));
    if (sums[i] == kLostSum) {
      intent_.sums[unit] = kLostSum;
    } else if (bytes.size() == kUnitBytes) {
      units.add(unit, bytes, sums[i]);
    } else {
      auto padded = kj::heapArray<kj::byte>(kUnitBytes);
      expandUnit(stringOf(bytes), padded.begin());
      units.add(unit, padded, checksum(padded));
      units.keep(kj::mv(padded));
    }
  }
  return writeUnits(kj::mv(units));
}

Task<Errno> DiskInstall::writeUnits(NewUnits units) {
  while (locks_.isLocked(intent_.block)) co_await locks_.nextUnlock();
  std::optional lock = locks_.lock(intent_.block);
  co_await parts_.index.prefetchForUpdate(intent_.block);
  auto replaced = parts_.index.peek(intent_.block).orDefault(BlockRecord());
  auto shared = sharedPart(parts_.index, replaced).only(units.set());
  auto bad = co_await borrow(intent_.block, shared, &units);
  lock.reset();
  if (replaced.shared) co_await borrowRepaired(replaced.layout.only(units.set()), units);
  // Holes arrive as zeros. They stay holes: a sparse file must not fill the disk of its new copy.
  units.remove(intent_.record.layout.units() | units.zeros());
  auto wanted = units.set();
  for (auto unit : unitsIn(wanted)) intent_.sums[unit] = units.sumOf(unit);
  intent_.written |= wanted;
  badShared_.add(shared.only(bad & wanted));
  co_return co_await store(kj::mv(units), wanted);
}

kj::Promise<Errno> DiskInstall::allocate(UnitSet units) {
  units &= intent_.changed & ~intent_.record.layout.units();
  for (auto unit : unitsIn(units)) units[unit] = intent_.sums[unit] == 0;
  if (units.none()) return Errno::OK;
  intent_.record.preallocated = true;
  return store(NewUnits(), units);
}

bool DiskInstall::hasRoomFor(size_t units) {
  if (parts_.room.fits(units * kUnitBytes, loanBytes_)) return true;
  // Only growth counts, or a full store could neither repair a block nor catch up with overwrites.
  auto replaced = parts_.index.find(intent_.block).orDefault(BlockRecord());
  auto staying = sharedPart(parts_.index, replaced).units() & ~badShared_.units();
  auto freed = (replaced.layout.units() & ~staying).count();
  bool grows = unitsStored_ + units > freed;
  return parts_.room.fits(units * kUnitBytes, grows ? freed * kUnitBytes : UINT64_MAX);
}

Task<Errno> DiskInstall::store(NewUnits units, UnitSet wanted) {
  if (!hasRoomFor(wanted.count())) co_return Errno::NO_SPACE;
  unitsStored_ += wanted.count();
  auto err = Errno::CORRUPT;  // a file is unusable
  for (uint32_t i = 0; i < kPlacementsMax && err == Errno::CORRUPT; ++i) {
    auto places = parts_.allocator.assign(claim_, intent_.record, wanted);
    intent_.record.layout.add(places);
    err = co_await units.write(parts_.segments, places);
    if (err == Errno::CORRUPT) intent_.record.layout = intent_.record.layout.only(~wanted);
  }
  if (err == Errno::NO_SPACE) parts_.room.noteRefusal();
  co_return parts_.health.check(err, "installing a block");
}

kj::Promise<Errno> DiskInstall::finish(BlockVersion at, bool committed, uint32_t length,
                                       RequestId request) {
  if (length != intent_.record.length) return Errno::INVAL;
  intent_.record.at = at;
  intent_.record.committed = committed;
  intent_.record.request = request;
  return replace();
}

Task<Errno> DiskInstall::replace() {
  while (locks_.isLocked(intent_.block)) co_await locks_.nextUnlock();
  auto lock = locks_.lock(intent_.block);
  co_await parts_.index.prefetchForUpdate(intent_.block);
  auto err = co_await journal_.append(intent_, {}, claim_, nullptr);
  if (err == Errno::OK) parts_.repaired.note(intent_.block, badShared_);
  co_return err;
}

}  // namespace dfs::block
