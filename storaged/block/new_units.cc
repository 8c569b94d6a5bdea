#include "storaged/block/new_units.h"

#include <kj/vector.h>

namespace dfs::block {
namespace {

constexpr uint32_t kGatheredUnitsMax = 16;  // copying so many costs less than a second write

}  // namespace

void NewUnits::add(uint32_t unit, Bytes bytes, uint64_t sum) {
  set_.set(unit);
  units_.insert_or_assign(units_.end(), unit, Unit{bytes.begin(), sum});
}

UnitSet NewUnits::zeros() const {
  UnitSet found;
  for (auto& [number, unit] : units_) found[number] = unit.sum == zeroUnitSum();
  return found & set_;
}

LoggedUnits NewUnits::logged(const Layout& places) const {
  LoggedUnits all;
  for (auto& [slot, units] : places.slots) {
    for (auto unit : unitsIn(units)) all[{slot, unit}] = withoutTrailingZeros(bytesOf(unit));
  }
  return all;
}

Task<Errno> NewUnits::write(Segments& segments, Layout places) const {
  auto err = Errno::OK;
  for (auto& entry : places.slots) {
    auto empty = entry.second & ~set_;
    if (err == Errno::OK && empty.any()) err = co_await segments.allocate(entry.first, empty);
    auto runs = runsOf(entry.second & set_);
    for (auto run : runs) {
      if (err == Errno::OK) err = co_await writeRun(segments, entry.first, run);
    }
  }
  co_return err;
}

Task<Errno> NewUnits::writeRun(Segments& segments, uint64_t slot, UnitRun run) const {
  std::vector<Bytes> pieces;  // that are contiguous in memory
  for (auto unit = run.first; unit < run.end; ++unit) {
    auto bytes = bytesOf(unit);
    if (pieces.empty() || pieces.back().end() != bytes.begin()) pieces.push_back(bytes);
    pieces.back() = {pieces.back().begin(), bytes.end()};
  }
  kj::Vector<kj::byte> gathered;
  if (pieces.size() > 1 && run.end - run.first <= kGatheredUnitsMax) {
    gathered.reserve(run.span().bytes);
    for (auto piece : pieces) gathered.addAll(piece);
    pieces = {gathered.asPtr()};
  }
  auto offset = run.span().offset;
  for (auto piece : pieces) {
    auto err = co_await segments.write(slot, offset, piece);
    if (err != Errno::OK) co_return err;
    offset += piece.size();
  }
  co_return Errno::OK;
}

}  // namespace dfs::block
