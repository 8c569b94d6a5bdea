#pragma once
// Allocates space or erases data in one block of a file. It sends the stores just the range (R9),
// or writes zeros if they do not accept that.
//
// Thread: the loop's. Owner: Client. Await calls through LeasedFile::wait(). Offsets are within the
// block.

#include "fuse-client/remote/storage_client.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"

namespace dfs {

class ZeroWriter {
 public:
  ZeroWriter(StorageClient& storage, Journals& journals, BlockWriter& blocks);
  KJ_DISALLOW_COPY(ZeroWriter);

  Task<Errno> allocateBlock(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to);
  // Also records the allocation in the journal.
  enum class Space { ALLOCATED, FREED };
  Task<Errno> erase(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to, Space space);
  // Erases no further than the end of the block map entry.

 private:
  Task<Errno> appendZeros(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to);
  Task<Errno> zeroWhole(LeasedFile& leased, uint64_t index);
  Task<Errno> zeroPart(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to, bool punch);
  // These three write zeros. REQUIRES: the caller holds the block's lock, and its block map entry
  // is loaded.

  StorageClient& storage_;
  Journals& journals_;
  BlockWriter& blocks_;
};

}  // namespace dfs
