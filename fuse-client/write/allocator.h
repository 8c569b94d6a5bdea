#pragma once
// fallocate: allocates space, zeroes ranges and punches holes.
//
// The work is done in pieces, each of which takes the lease and the locks anew. So a large request
// holds up neither a recall nor another writer, and stops part way when its caller is killed.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/attr/truncator.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"
#include "fuse-client/write/privileges.h"
#include "fuse-client/write/zero_writer.h"

namespace dfs {

class Allocator {
 public:
  Allocator(MetadataClient& metadata, FileLeases& leases, Attributes& attributes,
            Truncator& truncator, Privileges& privileges, Journals& journals, BlockWriter& blocks,
            ZeroWriter& zeros, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Allocator);

  using Range = std::pair<uint64_t, uint64_t>;  // The bytes [first, second).
  Task<Errno> fallocate(kj::Own<File> file, SpaceChange change, Range range, bool keepSize,
                        Requester requester);
  // Implements Vfs::fallocate().

 private:
  Task<Errno> mayFit(InodeId ino, uint64_t bytes);
  Task<Errno> allocate(kj::Own<File> file, Range range, bool keepSize, Requester requester,
                       kj::Own<Growth> growth);
  Task<Errno> allocatePiece(kj::Own<File> file, Range range, bool keepSize, Requester requester,
                            kj::Own<Growth> growth);
  Task<Errno> prepare(LeasedFile& leased, LeasedFile::Mode mode, const Requester& requester,
                      Growth* growth = nullptr);
  // Locks the file and drops its privileges.
  Task<Errno> erase(kj::Own<File> file, SpaceChange change, Range range, Requester requester);
  // Runs zero() or punchHole() under the exclusive I/O lock.
  Task<Errno> zero(LeasedFile& leased, Range range);
  Task<Errno> punchHole(LeasedFile& leased, Range range);

  MetadataClient& metadata_;
  FileLeases& leases_;
  Attributes& attributes_;
  Truncator& truncator_;
  Privileges& privileges_;
  Journals& journals_;
  BlockWriter& blocks_;
  ZeroWriter& zeros_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
