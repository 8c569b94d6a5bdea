#pragma once
// fallocate: allocates space, zeroes ranges and punches holes.
//
// Space is taken by writing zeros: only then do the stores have it, and overwriting it needs none. What lies below a row's end counts as
// allocated, also where nothing was written. Work goes in pieces, each with a lease and locks of its own, so that a large request holds up
// neither a recall nor another writer, and ends where it is when its caller is killed.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/remote/storage_client.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"
#include "fuse-client/write/privileges.h"

namespace dfs {

class Allocator {
 public:
  Allocator(Session& session, StorageClient& storage, Mutations& mutations,
            MetadataClient& metadata, FileTable& files, Flusher& flusher, FileLeases& leases,
            Attributes& attributes, AttributeSetter& setter, Privileges& privileges,
            Journals& journals, BlockWriter& blocks, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Allocator);

  using Range = std::pair<uint64_t, uint64_t>;  // bytes: [first, second)
  Task<Errno> fallocate(kj::Own<File> file, SpaceChange change, Range range, bool keepSize,
                        Requester requester);  // as Vfs::fallocate

  // Within one block, under the lease.
  Task<Errno> allocateBlock(kj::Own<File> file, uint64_t index, uint32_t from, uint32_t to,
                            const LeaseUse& use);
  Task<Errno> zeroPart(kj::Own<File> file, uint64_t index, uint32_t from, uint32_t to,
                       const LeaseUse& use, bool punch = false);

 private:
  using Which = PendingIo::Which;
  struct Locked {
    kj::Own<LeaseUse> use;
    kj::Own<FifoLock::Hold> alone;
  };

  Task<Outcome<Locked>> lockForChange(kj::Own<File> file, Requester requester);
  // Takes the lease, excludes all other changes of the file, and drops its privileges.
  Task<Errno> mayFit(InodeId ino, uint64_t bytes);
  Task<Errno> allocate(kj::Own<File> file, Range range, bool keepSize, Requester requester,
                       kj::Own<Growth> growth);
  Task<Errno> allocatePiece(kj::Own<File> file, Range range, bool keepSize, Requester requester,
                            kj::Own<Growth> growth);
  Task<Errno> zero(kj::Own<File> file, Range range, Requester requester);
  Task<Errno> zeroWhole(kj::Own<File> file, uint64_t index, const LeaseUse& use);
  Task<Errno> punchHole(kj::Own<File> file, Range range, Requester requester);
  Task<Errno> punchRows(kj::Own<File> file, uint64_t first, uint64_t end, const LeaseUse& use);

  Session& session_;
  StorageClient& storage_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  Flusher& flusher_;
  FileLeases& leases_;
  Attributes& attributes_;
  AttributeSetter& setter_;
  Privileges& privileges_;
  Journals& journals_;
  BlockWriter& blocks_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
