#pragma once
// The files of a disk cache (M15), in a directory that other mounts may change at any time. Nothing
// is synced.
//
// Thread: the loop's. Any call may fail, return wrong bytes or never complete, but none blocks the
// loop, and neither does dropping its promise.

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
    uint32_t position;  // In the file.
    uint32_t offset;    // In the result.
    uint32_t bytes;
  };
  struct Read {
    uint32_t bytes = 0;
    std::vector<Extent> extents = {};  // Ascending and disjoint in the result.
  };
  struct Contents {
    kj::Array<kj::byte> data;
    // Has zeros where there is no extent, or where an extent could not be read.

    kj::Array<uint64_t> sums;  // The paddedUnitSums() of `data`.
  };
  struct Write {
    uint32_t position;
    kj::Array<kj::byte> data;
  };

  virtual ~CacheDisk() noexcept(false) = default;
  // These three throw an error message. The first two create the directory if it is missing.
  virtual kj::Promise<Listing> list() = 0;
  virtual kj::Promise<void> create(std::string file) = 0;
  virtual kj::Promise<void> remove(std::string file) = 0;  // Succeeds also if the file is gone.
  virtual kj::Promise<Errno> rename(std::string from, std::string to) = 0;
  virtual kj::Promise<Errno> write(std::string file, std::vector<Write> writes) = 0;
  // Applies the writes in order. Fails with NO_ENT if the file has been removed or renamed.
  virtual kj::Promise<std::vector<Contents>> read(std::vector<Read> reads) = 0;
};

}  // namespace dfs
