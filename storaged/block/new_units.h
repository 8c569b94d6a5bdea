#pragma once
// Whole units that an update or an install is about to store.
//
// Thread: the loop's. Owner: that operation, which keeps the bytes that it has added alive.

#include "storaged/block/intent.h"
#include "storaged/block/segments.h"

namespace dfs::block {

class NewUnits {
 public:
  void add(uint32_t unit, Bytes bytes, uint64_t sum);
  // Refers to the unit's bytes without copying them. `sum` is their checksum.

  void keep(kj::Array<kj::byte> bytes) { kept_.push_back(kj::mv(bytes)); }
  // Keeps a buffer alive as long as this object, so that add() may refer to it.

  void remove(const UnitSet& units) { set_ &= ~units; }

  const UnitSet& set() const { return set_; }
  UnitSet zeros() const;  // Returns the units that contain only zeros, judging by their checksums.
  Bytes bytesOf(uint32_t unit) const { return {units_.at(unit).bytes, kUnitBytes}; }
  uint64_t sumOf(uint32_t unit) const { return units_.at(unit).sum; }

  LoggedUnits logged(const Layout& places) const;
  // Returns copies of the units in `places`, for an intent in the write-ahead log.
  // REQUIRES: each of those units was added.

  Task<Errno> write(Segments& segments, Layout places) const;
  // Writes each unit in `places` to the slot given there. For a unit in `places` that is not in
  // set(), it only preallocates the space.
  // Errors: NO_SPACE, IO.

 private:
  struct Unit {
    const kj::byte* bytes;
    uint64_t sum;
  };
  Task<Errno> writeRun(Segments& segments, uint64_t slot, UnitRun run) const;

  UnitSet set_;
  std::map<uint32_t, Unit> units_;
  std::vector<kj::Array<kj::byte>> kept_;
};

}  // namespace dfs::block
