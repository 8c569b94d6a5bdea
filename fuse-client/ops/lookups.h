#pragma once
// Resolves names and symbolic links, from the cache where possible.
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/directory_prefetch.h"
#include "fuse-client/meta/list_ahead.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/subdirectory_prefetch.h"
#include "fuse-client/ops/inode_refs.h"

namespace dfs {

class Lookups {
 public:
  Lookups(KernelCache& kernel, MetadataCache& cache, DirectoryLeases& directoryLeases,
          ListAhead& listAhead, MetadataClient& metadata, Accesses& accesses, FileTable& files,
          Attributes& attributes, InodeRefs& refs, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Lookups);

  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved = false);
  // With `saved`, a file that another mount has leased may be reported as last committed, without
  // waiting for that mount (see Vfs::lookup()).

  Task<Outcome<bool>> isNameOf(EntryName name, InodeId ino);  // Counts no lookup.
  Task<Outcome<std::string>> readlink(InodeId ino);

 private:
  struct Found {
    Errno err = Errno::OK;
    Attr attr;
    DataVersion version;
    bool isHeld = false;  // Another session holds the lease, so `attr` is what it last committed.
  };
  kj::Maybe<Found> cached(InodeId parent, const std::string& name);
  Task<Found> fetch(InodeId parent, std::string name, bool saved);
  Task<Outcome<Attr>> lookupEntry(InodeId parent, std::string name, bool saved);
  Task<Outcome<Attr>> lookupSelf(InodeId ino);          // `.`
  Task<Outcome<Attr>> lookupParent(InodeId directory);  // `..`

  KernelCache& kernel_;
  MetadataCache& cache_;
  DirectoryLeases& directoryLeases_;
  ListAhead& listAhead_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  Attributes& attributes_;
  InodeRefs& refs_;
  kj::TaskSet& tasks_;

  DirectoryPrefetch prefetch_{cache_, directoryLeases_, tasks_};
  SubdirectoryPrefetch subdirectories_{cache_, listAhead_, tasks_};
};

}  // namespace dfs
