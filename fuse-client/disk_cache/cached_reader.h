#pragma once
// Reads blocks through the disk cache (M15).
//
// Thread: the loop's. Owner: Client.
// Invariant: a cached byte is returned only if it matches a checksum that a store has sent for this
// call, under the same rules as for a read.

#include "fuse-client/disk_cache/disk_cache.h"
#include "fuse-client/remote/store_reader.h"

namespace dfs {

class CachedReader final : public BlockSource {
 public:
  CachedReader(StoreReader& stores, DiskCache& cache) : stores_(stores), cache_(cache) {}
  KJ_DISALLOW_COPY(CachedReader);

  kj::Promise<Outcome<kj::Array<kj::byte>>> read(BlockId block, uint32_t offset, uint32_t bytes,
                                                 uint64_t viewMin) override {
    return readRange({block, offset, bytes}, viewMin);
  }
  kj::Promise<kj::Array<kj::Array<kj::byte>>> readSmall(std::vector<BlockRange> blocks,
                                                        uint64_t viewMin) override {
    return readAllSmall(kj::mv(blocks), viewMin);
  }
  void connectForSmallReads(ChainId chain) override { stores_.connectForSmallReads(chain); }

 private:
  using Data = Outcome<kj::Array<kj::byte>>;
  struct Validated {
    kj::Array<kj::byte> data;       // Empty if the disk or the store has not answered.
    std::vector<BlockRange> wrong;  // The parts of `data` that do not match their checksums.
  };

  Task<Data> readRange(BlockRange range, uint64_t viewMin);
  Task<kj::Array<kj::Array<kj::byte>>> readAllSmall(std::vector<BlockRange> blocks,
                                                    uint64_t viewMin);
  Task<std::vector<Validated>> validate(std::vector<BlockRange> ranges,
                                        std::vector<CacheDisk::Read> reads, uint64_t viewMin);
  Task<Data> fetch(BlockRange range, uint64_t viewMin, bool replaces);
  kj::Promise<Data> bypass(BlockRange range, uint64_t viewMin);

  StoreReader& stores_;
  DiskCache& cache_;
};

}  // namespace dfs
