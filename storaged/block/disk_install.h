#pragma once
// Installs a whole block that arrives in pieces. The pieces go to free places, and one intent
// switches the block to them. A crash before that intent leaves places that nothing refers to.
//
// Thread: the loop's. Owner: the caller of BlockStore::install; the store outlives it.

#include "storaged/block/block_locks.h"
#include "storaged/block/block_reader.h"
#include "storaged/block/journal.h"
#include "storaged/block/new_units.h"

namespace dfs::block {

class DiskInstall final : public BlockInstall {
 public:
  DiskInstall(StoreParts& parts, Journal& journal, BlockReader& reader, BlockLocks& locks,
              BlockId block, uint32_t length, InstallOptions options);

  kj::Promise<UnitSet> share(std::vector<SharedUnits> offers) override;
  kj::Promise<Errno> write(uint32_t offset, Bytes data, kj::ArrayPtr<const uint64_t> sums) override;
  kj::Promise<Errno> allocate(UnitSet units) override;
  kj::Promise<Errno> finish(BlockVersion at, bool committed, uint32_t length,
                            RequestId request) override;

 private:
  Task<UnitSet> shareAll(std::vector<SharedUnits> offers);
  Task<UnitSet> borrow(BlockId source, Layout places, const NewUnits* equalTo);
  // Shares those of the source's units in `places` that are intact and, if `equalTo` is given,
  // equal to its units. Returns the bad units.
  // REQUIRES: `source` is locked.
  Task<void> borrowRepaired(Layout oldPlaces, const NewUnits& equalTo);
  Task<Errno> writeUnits(NewUnits units);
  Task<Errno> store(NewUnits units, UnitSet wanted);
  bool hasRoomFor(size_t units);
  Task<Errno> replace();

  StoreParts& parts_;
  Journal& journal_;
  BlockReader& reader_;
  BlockLocks& locks_;
  UnitAllocator::Claim claim_;
  const uint64_t loanBytes_;
  Intent intent_;     // Has a checksum for each unit.
  Layout badShared_;  // The replaced block's bad shared places, whose units are stored anew.
  size_t unitsStored_ = 0;
  uint32_t nextOffset_ = 0;
};

}  // namespace dfs::block
