// A synthetic store on a modelled hard disk: tests/store_bench DIRECTORY BLOCKS large|small|fragments
//
// The index and the checksums are real, the data is made up when it is read. The model has one head: every read that does not continue the one before it
// takes 8 ms, at 180 MB/s, and only the store's own cache remembers anything. RESULTS.md has the figures.

#include "common/base/checksum.h"
#include "common/host/real_env.h"
#include "common/host/stopwatch.h"
#include "common/program/process.h"
#include "common/storage/forwarding_disk.h"
#include "storaged/block/disk_block_store.h"
#include "storaged/block/manifest.h"
#include "storaged/cold/leaf_digests.h"
#include "storaged/replica/range_comparison.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iostream>

namespace dfs {
namespace {

struct Head {
  static constexpr uint64_t kSeekUs = 8000, kBytesPerUs = 180;

  uint64_t waitUs(const void* file, uint64_t offset, uint64_t bytes) {
    if (!isModelled) return 0;
    bool seeksNow = std::exchange(at, {file, offset + bytes}) != std::pair(file, offset);
    seeks += seeksNow ? 1 : 0;
    auto nowUs = static_cast<uint64_t>(
        (kj::systemPreciseMonotonicClock().now() - kj::origin<kj::TimePoint>()) / kj::MICROSECONDS);
    busyUntilUs = std::max(busyUntilUs, nowUs) + (seeksNow ? kSeekUs : 0) + bytes / kBytesPerUs;
    return busyUntilUs - nowUs;
  }

  kj::Timer& timer;
  bool isModelled = false;
  std::pair<const void*, uint64_t> at = {};
  uint64_t busyUntilUs = 0, seeks = 0;
};

constexpr char kDataByte = 'd';  // of every block

class ModelFile final : public DiskFile {
 public:
  ModelFile(Head& head, kj::Own<DiskFile> file, bool isSegment)
      : head_(head), file_(kj::mv(file)), isSegment_(isSegment) {}

  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    auto us = head_.waitUs(this, offset, into.size());
    if (us == 0) return file_->read(offset, into);
    auto arrived = head_.timer.afterDelay(static_cast<int64_t>(us) * kj::MICROSECONDS);
    return arrived.then([this, offset, into]() mutable -> kj::Promise<Outcome<size_t>> {
      if (!isSegment_) return file_->read(offset, into);
      std::fill(into.begin(), into.end(), kDataByte);
      return Outcome<size_t>(into.size());
    });
  }
  Outcome<size_t> readNow(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    usleep(head_.waitUs(this, offset, into.size()));
    return file_->readNow(offset, into);
  }
  kj::Promise<Errno> write(uint64_t offset, Bytes data) override {
    return file_->write(offset, data);
  }
  kj::Promise<Errno> sync() override { return file_->sync(); }
  kj::Promise<Errno> allocate(uint64_t offset, uint64_t bytes) override {
    return file_->allocate(offset, bytes);
  }
  kj::Promise<Errno> punch(uint64_t offset, uint64_t bytes) override {
    return file_->punch(offset, bytes);
  }
  kj::Promise<Errno> truncate(uint64_t bytes) override { return file_->truncate(bytes); }
  uint64_t size() override { return file_->size(); }

 private:
  Head& head_;
  kj::Own<DiskFile> file_;
  const bool isSegment_;
};

class ModelDisk final : public ForwardingDisk {
 public:
  ModelDisk(Head& head, Disk& disk) : ForwardingDisk(disk), head_(head) {}

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    return ForwardingDisk::open(name, mode)
        .then([this, isSegment = name.startsWith("segments/")](
                  Outcome<kj::Own<DiskFile>> file) -> Outcome<kj::Own<DiskFile>> {
          if (!file.ok()) return file.err();
          return kj::Own<DiskFile>(kj::heap<ModelFile>(head_, kj::mv(*file), isSegment));
        });
  }

 private:
  Head& head_;
};

uint64_t peakMemoryMiB() {
  std::ifstream status("/proc/self/status");
  std::string word;
  while (status >> word && word != "VmHWM:") continue;
  uint64_t kiB = 0;
  status >> kiB;
  return kiB >> 10;
}

class StoreBench {
 public:
  StoreBench(std::string directory, uint64_t blocks, std::string_view kind)
      : directory_(kj::mv(directory)),
        blocks_(blocks),
        hasFragments_(kind == "fragments"),
        blockBytes_(hasFragments_     ? fragmentBytesOf(kBlockBytes, kCode)
                    : kind == "large" ? kBlockBytes
                                      : 6000) {}

  void run() {
    writeIdentity(env_, {{env_.random.next(), 1}, {}}).wait(io_.waitScope);
    open();
    auto watching = kj::Promise<void>(watchLoop()).eagerlyEvaluate(nullptr);
    measure("fill", fill());
    restart();
    std::cout << "index: " << bytesIn("index") / blocks_
              << " bytes per block; sums: " << bytesIn("sums") / blocks_ << "\n";
    if (hasFragments_) {
      measure("a check of all stripes that finds 10 changed ranges", checkStripes());
      restart();
      return measure("listing all fragments", listFragments());
    }
    measure("first cold read", readSome(1));
    measure("100 random reads", readSome(100));
    restart();
    measure("10 s of listing and scrubbing the index, with a reader", listAndScrub());
    restart();
    measure("finding 10 changed blocks", compare());
    head_.isModelled = false;
    measure("erase all", eraseAll());
    restart();
    std::cout << "index: " << bytesIn("index") << " bytes in all; sums: " << bytesIn("sums")
              << "\n";
  }

 private:
  static constexpr uint64_t kChains = 100, kIdsPerRange = 64;

  static constexpr ErasureCode kCode{4, 2};

  ChainId chainOf(uint64_t number) const {
    return ChainId((hasFragments_ ? kLastBlock.chain().value : 0) + 1 + number % kChains);
  }
  BlockId idOf(uint64_t n) const { return {chainOf(n / kIdsPerRange), n + 1}; }
  static std::string fragmentLabel(uint64_t n) {
    Manifest manifest{BlockId(ChainId(1), n + 1), kCode, {1, 1}, kBlockBytes};
    manifest.filled = manifest.allocated = unitRange(0, unitsUpTo(kBlockBytes));
    manifest.chunkSums.assign(manifest.chunks(), n);
    manifest.fragmentSums.assign(kCode.width(), n);
    return FragmentLabel{manifest, 0, 1}.encode();
  }
  kj::Promise<void> pass(int64_t ms) { return head_.timer.afterDelay(ms * kj::MILLISECONDS); }
  block::DiskBlockStore& store() { return kj::downcast<block::DiskBlockStore>(*store_); }
  block::StoreParts& parts() { return store().parts(); }
  void open() { store_ = openBlockStore(env_).wait(io_.waitScope); }

  uint64_t bytesIn(const char* folder) const {
    uint64_t bytes = 0;
    for (const auto& entry : std::filesystem::directory_iterator(directory_ + "/" + folder)) {
      struct stat status {};
      if (stat(entry.path().c_str(), &status) == 0) bytes += status.st_blocks * 512;
    }
    return bytes;
  }

  void restart() {
    store_->close().wait(io_.waitScope);
    store_ = nullptr;
    head_.isModelled = true;
    Stopwatch watch;
    auto seeks = head_.seeks;
    open();
    std::cout << "start: " << watch.ms() << " ms, " << head_.seeks - seeks << " seeks\n";
  }

  Task<void> watchLoop() {
    for (;;) {
      Stopwatch watch;
      co_await pass(1);
      longestStepMs_ = std::max<uint64_t>(longestStepMs_, watch.ms());
    }
  }

  void measure(const char* what, Task<void> work) {
    Stopwatch watch;
    kj::mv(work).wait(io_.waitScope);
    std::cout << what << ": " << watch.ms() << " ms, " << head_.seeks - seeksBefore_
              << " seeks, longest step " << longestStepMs_ << " ms, peak memory " << peakMemoryMiB()
              << " MiB" << std::endl;
  }
  kj::Promise<void> begin() {
    return pass(5).then([this]() {
      longestStepMs_ = 0;
      seeksBefore_ = head_.seeks;
    });
  }

  Task<void> fill() {
    co_await begin();
    auto units = unitRange(0, unitsUpTo(blockBytes_));
    block::Intent intent;
    intent.record.at = {1, 1};
    intent.record.committed = true;
    intent.record.length = blockBytes_;
    intent.changed = units;
    intent.sums.assign(units.count(), checksum(block::bytesOf(std::string(kUnitBytes, kDataByte))));
    for (uint64_t n = 0; n < blocks_; ++n) {
      intent.block = idOf(n);
      if (hasFragments_) intent.record.label = fragmentLabel(n);
      co_await store_->prefetch(intent.block);
      auto slot = parts().pool.take(block::kindFor(blockBytes_));
      // Creates its file. A start would report a missing one as damage (B15).
      if (!parts().segments.isOpen(slot)) co_await parts().segments.tryToOpen(slot);
      intent.record.layout.slots = {{slot, units}};
      block::UnitAllocator::Claim none(parts().allocator, intent.block);
      auto err = co_await store().journal().append(intent, {}, none, block::LoggedUnits());
      KJ_REQUIRE(err == Errno::OK);
    }
  }

  Task<void> readOne() {
    auto began = env_.clock.bootMs();
    auto read = co_await store_->read(idOf(env_.random.below(blocks_)), 0, kUnitBytes);
    KJ_REQUIRE(read.ok());
    longestReadMs_ = std::max(longestReadMs_, env_.clock.bootMs() - began);
  }
  Task<void> readSome(uint32_t count) {
    co_await begin();
    for (; count > 0; --count) co_await readOne();
  }

  Task<void> listAll() {
    for (IdRange left;;) {
      auto page =
          co_await readBlockPage(env_.clock, *store_, left, kInventoryBlocksMax, Digests::WITH);
      left.above = page.atEnd ? BlockId() : page.blocks.rbegin()->first;
      listed_ += page.blocks.size();
    }
  }
  Task<void> scrubIndex() {
    for (;;) (void)co_await store_->scrubIndex(false);
  }
  Task<void> listAndScrub() {
    co_await begin();
    kj::Promise<void> listing = listAll(), scrubbing = scrubIndex();
    longestReadMs_ = 0;
    for (Stopwatch watch; watch.ms() < 10'000;) co_await readOne();
    std::cout << listed_ << " blocks listed; the longest read took " << longestReadMs_ << " ms\n";
  }

  Task<void> compare() {
    // With itself, as if the other member lacked the last update of these blocks.
    co_await begin();
    std::set<BlockId> changed;
    while (changed.size() < 10) changed.insert(idOf(env_.random.below(blocks_)));
    auto askOther = [&](BlockId first, uint8_t bits) {
      return store_->rangeDigests(first, bits)
          .then([&changed, first, bits](Outcome<KnownDigests> parts) {
            for (auto block : changed) {
              if (block::rangeOf(block, bits) == first)
                ++std::prev(parts->value().upper_bound(block))->second;
            }
            return parts;
          });
    };
    for (uint64_t chain = 1; chain <= kChains; ++chain) {
      auto ranges = co_await differingRanges(*store_, ChainId(chain), askOther);
      for (auto range : *ranges)
        (void)co_await readBlockPage(env_.clock, *store_, range, kInventoryBlocksMax,
                                     Digests::WITH);
    }
  }

  Task<void> listIn(IdRange left) {
    for (bool atEnd = false; !atEnd;) {
      auto page =
          co_await readBlockPage(env_.clock, *store_, left, kInventoryBlocksMax, Digests::WITH);
      atEnd = page.atEnd;
      if (!atEnd) left.above = page.blocks.rbegin()->first;
    }
  }
  Task<void> listFragments() {
    co_await begin();
    for (uint64_t chain = 0; chain < kChains; ++chain) co_await listIn(idsOf(chainOf(chain)));
  }
  Task<void> checkStripes() {
    // What a member reads for the heads' passes (Z7).
    co_await begin();
    for (uint64_t chain = 0; chain < kChains; ++chain) {
      for (auto left = idsOf(chainOf(chain)); left.above < left.upTo;) {
        auto leaves = co_await readLeafDigests(*store_, left);
        left.above = leaves.value().upTo;
      }
    }
    for (int changed = 0; changed < 10; ++changed)
      co_await listIn(idsOfLeaf(leafOf(idOf(env_.random.below(blocks_)))));
  }

  Task<void> eraseAll() {
    co_await begin();
    for (uint64_t n = 0; n < blocks_; ++n) {
      auto err = co_await store_->erase(idOf(n));
      KJ_REQUIRE(err == Errno::OK);
    }
  }

  const std::string directory_;
  const uint64_t blocks_;
  const bool hasFragments_;
  const uint32_t blockBytes_;
  kj::AsyncIoContext io_ = kj::setupAsyncIo();
  RealEnv real_{io_, {.directory = directory_}};
  Head head_{real_.env.clock.timer()};
  ModelDisk disk_{head_, real_.env.disk};
  Env env_{real_.env.clock, real_.env.random, real_.env.network, disk_};
  kj::Own<BlockStore> store_;
  uint64_t longestStepMs_ = 0, longestReadMs_ = 0, seeksBefore_ = 0, listed_ = 0;
};

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  dfs::prepareProcess();
  if (argc != 4 || std::filesystem::exists(argv[1])) {
    std::cerr << "usage: store_bench NEW-DIRECTORY BLOCKS large|small|fragments\n";
    return 2;
  }
  dfs::StoreBench(argv[1], std::stoul(argv[2]), argv[3]).run();
}
