#include "storaged/block/write_back.h"

namespace dfs::block {
namespace {

constexpr uint32_t kWritesPerSync = 256;
constexpr uint64_t kLoggedUnitHeadBytes = 12;

}  // namespace

uint64_t loggedBytes(const LoggedUnits& units) {
  uint64_t total = 0;
  for (auto& [place, bytes] : units) total += kLoggedUnitHeadBytes + bytes.size();
  return total;
}

void WriteBack::add(LoggedUnits units) {
  recent_.merge(units);
  for (auto& [place, bytes] : units) recent_[place] = kj::mv(bytes);
}

LoggedUnits WriteBack::find(const Layout& places) const {
  LoggedUnits found;
  for (const auto* generation : {&recent_, &due_}) {
    if (generation->empty()) continue;
    for (auto& [slot, units] : places.slots) {
      for (auto run : runsOf(units))
        found.insert(generation->lower_bound({slot, run.first}),
                     generation->lower_bound({slot, run.end}));
    }
  }
  return found;
}

void WriteBack::beginCheckpoint() {
  KJ_ASSERT(due_.empty());
  due_.swap(recent_);
  dueBytes_ = loggedBytes(due_);
}

Task<Errno> WriteBack::writeSome() {
  auto buffer = kj::heapArray<kj::byte>(std::min<size_t>(kWriteBytesMax, due_.size() * kUnitBytes));
  auto next = due_.begin();
  uint64_t done = 0;
  for (uint32_t writes = 0; writes < kWritesPerSync && next != due_.end(); ++writes) {
    auto first = next->first;
    size_t bytes = 0;
    for (auto place = first; next != due_.end() && next->first == place && bytes < buffer.size();
         ++next, ++place.second, bytes += kUnitBytes) {
      expandUnit(next->second, buffer.begin() + bytes);
      done += kLoggedUnitHeadBytes + next->second.size();
    }
    auto err =
        co_await segments_.write(first.first, first.second * kUnitBytes, buffer.slice(0, bytes));
    if (err == Errno::CORRUPT) co_return co_await defer(segmentOf(first.first));
    if (err != Errno::OK) co_return err;
  }
  auto err = co_await segments_.sync();
  if (err != Errno::OK) co_return err;
  due_.erase(due_.begin(), next);
  dueBytes_ -= done;
  co_return Errno::OK;
}

Task<Errno> WriteBack::defer(uint64_t segment) {
  auto first = due_.lower_bound({firstSlotIn(segment), 0});
  auto end = due_.lower_bound({firstSlotIn(segment + 1), 0});
  LoggedUnits units(first, end);
  auto bytes = loggedBytes(units);
  auto isDeferred = co_await segments_.defer(segment, kj::mv(units));
  if (!isDeferred.ok() || !*isDeferred) co_return isDeferred.err();
  due_.erase(first, end);
  dueBytes_ -= bytes;
  co_return Errno::OK;
}

}  // namespace dfs::block
