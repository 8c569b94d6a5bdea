#pragma once
// The directory of a disk cache, in memory. It outlives the clients that use it, and several
// clients may share it.
//
// Thread: the simulator's. It draws its own random numbers.

#include "common/base/checksum.h"
#include "fuse-client/vfs/cache_disk.h"
#include "tests/sim/world/sim_random.h"
#include "tests/sim/world/virtual_time.h"

#include <algorithm>
#include <map>

namespace dfs {

class SimCacheDisk final : public CacheDisk {
 public:
  SimCacheDisk(VirtualTime& time, uint64_t seed) : time_(time), random_(seed) {}

  std::map<std::string, std::string> files;
  uint64_t diskBytes = uint64_t{1} << 40, otherBytes = 0;  // Other programs use `otherBytes`.
  uint64_t delayUs = 50;                                   // The latency of each call.
  uint32_t faultPercent = 0;  // The share of calls that fail, stall or encounter damage.
  uint64_t peakBytes = 0, bytesWritten = 0;

  uint64_t usedBytes() const {
    uint64_t bytes = 0;
    for (const auto& [name, contents] : files) bytes += contents.size();
    return bytes;
  }

  kj::Promise<Listing> list() override {
    return begin().then([this]() {
      Listing listing{{}, {diskBytes, diskBytes - std::min(diskBytes, otherBytes + usedBytes())}};
      for (const auto& [name, contents] : files) listing.names.push_back(name);
      return listing;
    });
  }
  kj::Promise<void> create(std::string file) override {
    return begin().then([this, file]() { files[file]; });
  }
  kj::Promise<void> remove(std::string file) override {
    return begin().then([this, file]() { files.erase(file); });
  }
  kj::Promise<Errno> rename(std::string from, std::string to) override {
    return begin().then([this, from, to]() {
      auto moved = files.extract(from);
      if (moved.empty()) return Errno::NO_ENT;
      files[to] = kj::mv(moved.mapped());
      return Errno::OK;
    });
  }
  kj::Promise<Errno> write(std::string file, std::vector<Write> writes) override {
    return begin().then([this, file, writes = kj::mv(writes)]() {
      if (!files.contains(file)) return Errno::NO_ENT;
      for (const auto& one : writes) {
        if (random_.chance(faultPercent)) continue;  // The write is lost, as in a power cut.
        auto& contents = files[file];
        contents.resize(std::max<size_t>(contents.size(), one.position + one.data.size()));
        std::ranges::copy(one.data, contents.begin() + one.position);
        bytesWritten += one.data.size();
      }
      peakBytes = std::max(peakBytes, usedBytes());
      return Errno::OK;
    });
  }
  kj::Promise<std::vector<Contents>> read(std::vector<Read> reads) override {
    return begin().then([this, reads = kj::mv(reads)]() {
      std::vector<Contents> all;
      all.reserve(reads.size());
      for (const auto& one : reads) all.push_back(contentsOf(one));
      return all;
    });
  }

 private:
  kj::Promise<void> begin() {
    auto us = delayUs;
    bool fails = false;
    if (random_.chance(faultPercent)) {
      auto kind = random_.below(20);
      fails = kind == 0;
      if (kind == 1) us += random_.below(1'500'000);
      if (kind == 2) files.clear();
    }
    return time_.timer.afterDelay(us * kj::MICROSECONDS).then([fails]() {
      if (fails) kj::throwFatalException(KJ_EXCEPTION(FAILED, "Input/output error"));
    });
  }

  Contents contentsOf(const Read& read) {
    auto data = kj::heapArray<kj::byte>(read.bytes);
    std::ranges::fill(data, 0);
    for (const auto& extent : read.extents) {
      auto found = files.find(extent.file);
      if (found == files.end() || found->second.size() <= extent.position) continue;
      auto& contents = found->second;
      auto bytes = std::min<size_t>(extent.bytes, contents.size() - extent.position);
      if (random_.chance(faultPercent)) contents[extent.position + random_.below(bytes)] ^= 1;
      contents.copy(data.asChars().begin() + extent.offset, bytes, extent.position);
    }
    auto sums = paddedUnitSums(data);
    return {kj::mv(data), kj::mv(sums)};
  }

  VirtualTime& time_;
  SimRandom random_;
};

}  // namespace dfs
