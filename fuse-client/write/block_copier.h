#pragma once
// Copies the block of a row into a new one, through this client (R6). Lost bytes are left out, so
// they are lost in the copy too (B5). It changes nothing in the file.
//
// Thread: the loop's. Owner: whoever copies. Await calls through LeasedFile::wait(); their
// references outlive them. A call may be dropped if the new block is then given up.

#include "fuse-client/file/leased_file.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"

namespace dfs {

class BlockCopier {
 public:
  BlockCopier(Session& session, StorageClient& storage) : session_(session), storage_(storage) {}
  KJ_DISALLOW_COPY(BlockCopier);

  enum class Holes {
    // Those that stay holes. The others are written as zeros.
    NONE,   // nor is preallocation looked for, which saves two round trips
    LARGE,  // from kCopiedHoleBytesMin on; a shared block's preallocation is not copied
    ALL,
  };
  Task<Errno> copy(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                   std::vector<Written>& writes);
  // Appends its writes, which are not synced; there are none if the whole block is lost.
  // NO_SPACE, AGAIN: the new block's chain is full, or down while another one serves.

 private:
  Task<Errno> copyData(LeasedFile& leased, FileRow old, BlockId to, Holes holes,
                       std::vector<Written>& writes);
  Task<Errno> copyPreallocation(LeasedFile& leased, FileRow old, BlockId to,
                                std::vector<Written>& writes);  // after that (R9)

  Session& session_;
  StorageClient& storage_;
};

}  // namespace dfs
