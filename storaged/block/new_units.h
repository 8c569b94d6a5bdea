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
  void keep(kj::Array<kj::byte> bytes) { kept_.push_back(kj::mv(bytes)); }
  void remove(const UnitSet& units) { set_ &= ~units; }

  const UnitSet& set() const { return set_; }
  UnitSet zeros() const;
  Bytes bytesOf(uint32_t unit) const { return {units_.at(unit).bytes, kUnitBytes}; }
  uint64_t sumOf(uint32_t unit) const { return units_.at(unit).sum; }

  LoggedUnits logged(const Layout& places) const;
  Task<Errno> write(Segments& segments, Layout places) const;
  // Writes the units to their places. Places of other units are only preallocated.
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
