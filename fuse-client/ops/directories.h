#pragma once
// Lists directories, from the cache where possible. Cookies are the name server's and are
// stable (N4); `.` is 1 and `..` is 2.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/list_ahead.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/ops/inode_refs.h"

#include <map>

namespace dfs {

class Directories {
 public:
  Directories(KernelCache& kernel, MetadataCache& cache, DirectoryLeases& directoryLeases,
              ListAhead& listAhead, MetadataClient& metadata, Accesses& accesses, FileTable& files,
              Attributes& attributes, InodeRefs& refs);
  KJ_DISALLOW_COPY(Directories);

  DirHandle open();
  bool isOpen(DirHandle handle) const { return handles_.contains(handle); }
  void close(DirHandle handle);
  kj::Promise<Outcome<std::vector<Listing>>> read(InodeId ino, uint64_t cookie, uint32_t entriesMax,
                                                  bool attrs);  // See Vfs::readdir().

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  using Which = PendingIo::Which;

  DirHandle add(DirHandle handle);
  bool isKnownToBeLarge(InodeId ino);  // Returns whether the directory's names fill a whole reply.
  kj::Maybe<std::vector<Listing>> cached(InodeId ino, uint64_t cookie, uint32_t entriesMax,
                                         bool attrs);
  Task<Outcome<std::vector<Listing>>> readPage(InodeId ino, uint64_t cookie, uint32_t entriesMax,
                                               bool attrs);
  uint32_t entriesToFetch(InodeId ino, uint64_t from, uint32_t wanted, bool attrs);
  void noteAttributesAsked(InodeId ino, uint64_t upTo);
  Task<std::vector<Listing>> deliver(InodeId ino, DirectoryLeases::Page page, uint32_t dots,
                                     uint32_t entriesMax, uint64_t asked);
  // Yields the first entries of a reply. `asked` is FileTable::ticket() from before the request.

  KernelCache& kernel_;
  MetadataCache& cache_;
  DirectoryLeases& directoryLeases_;
  ListAhead& listAhead_;
  MetadataClient& metadata_;
  Accesses& accesses_;
  FileTable& files_;
  Attributes& attributes_;
  InodeRefs& refs_;

  std::set<DirHandle> handles_;
  std::map<InodeId, uint64_t> attributesAskedTo_;
  // For each directory, the cookie up to which its latest listing has asked for attributes.

  Recorder recorder_;
};

}  // namespace dfs
