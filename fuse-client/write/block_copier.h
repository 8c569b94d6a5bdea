#pragma once
// Copies the block of a block map entry into a new block, through this client (R6). Lost bytes are
// left out, so they are lost in the copy too (B5). It changes nothing in the file.
//
// Thread: the loop's. Owner: the class that copies. Await calls through LeasedFile::wait(); their
// reference arguments must outlive them. A call may be dropped if the new block is then given up.

#include "fuse-client/file/leased_file.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"

namespace dfs {

class BlockCopier {
 public:
  BlockCopier(Session& session, StorageClient& storage) : session_(session), storage_(storage) {}
  KJ_DISALLOW_COPY(BlockCopier);

  enum class Holes {
    // Which holes stay holes. The others are written as zeros.
    NONE,   // Does not look for preallocated space either, which saves two round trips.
    LARGE,  // Holes of at least kCopiedHoleBytesMin. A shared block's preallocation is not copied.
    ALL,
  };
  Task<Errno> copy(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                   std::vector<Written>& writes);
  // Appends its writes, which are not synced, to `writes`; there are none if the whole block is
  // lost. Fails with NO_SPACE if the new block's chain is full, and with AGAIN if that chain is
  // down while another one serves.

 private:
  Task<Errno> copyData(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                       std::vector<Written>& writes);
  Task<Errno> copyPreallocation(LeasedFile& leased, FileRow old, BlockId to,
                                std::vector<Written>& writes);
  // Runs after copyData(), and allocates the units that were preallocated (R9).

  Session& session_;
  StorageClient& storage_;
};

}  // namespace dfs
