#pragma once
// The files of a disk cache (M15), in a directory that other mounts may change at any time. Nothing is synced.
//
// Thread: the loop's. Any call may fail, return other bytes or never end, but none blocks the loop; nor does dropping its promise.

#include "common/base/env.h"

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

class CacheDisk {
 public:
  struct Listing {
    std::vector<std::string> names;
    SpaceInfo space;
  };
  struct Extent {
    std::string file;
    uint32_t position;  // in the file
    uint32_t offset;    // in the result
    uint32_t bytes;
  };
  struct Read {
    uint32_t bytes = 0;
    std::vector<Extent> extents = {};  // ascending and disjoint in the result
  };
  struct Contents {
    kj::Array<kj::byte> data;  // zeros where there is no extent, or it could not be read
    kj::Array<uint64_t> sums;  // paddedUnitSums() of it
  };
  struct Write {
    uint32_t position;
    kj::Array<kj::byte> data;
  };

  virtual ~CacheDisk() noexcept(false) = default;
  // These three throw with a sentence. The first two create the directory if it is missing.
  virtual kj::Promise<Listing> list() = 0;
  virtual kj::Promise<void> create(std::string file) = 0;
  virtual kj::Promise<void> remove(std::string file) = 0;  // also succeeds if it is gone
  virtual kj::Promise<Errno> rename(std::string from, std::string to) = 0;
  virtual kj::Promise<Errno> write(std::string file, std::vector<Write> writes) = 0;
  // In order. NO_ENT: it has been removed or renamed.
  virtual kj::Promise<std::vector<Contents>> read(std::vector<Read> reads) = 0;
};

}  // namespace dfs
