#pragma once
// Writes zeros into one block of a file, to allocate space or to erase data.
//
// Thread: the loop's. Owner: Client. Await calls through LeasedFile::wait(). Offsets are within the block.

#include "fuse-client/remote/storage_client.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"

namespace dfs {

class ZeroWriter {
 public:
  ZeroWriter(StorageClient& storage, Journals& journals, BlockWriter& blocks);
  KJ_DISALLOW_COPY(ZeroWriter);

  Task<Errno> allocateBlock(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to);
  // Fills what lies past the block's end, and records that in the journal.
  Task<Errno> zeroWhole(LeasedFile& leased, uint64_t index);  // REQUIRES: its row is loaded
  Task<Errno> zeroPart(LeasedFile& leased, uint64_t index, uint32_t from, uint32_t to,
                       bool punch = false);
  // punch: the stores may free the space.

 private:
  StorageClient& storage_;
  Journals& journals_;
  BlockWriter& blocks_;
};

}  // namespace dfs
