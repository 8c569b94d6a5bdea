#pragma once
// Extended attributes, including ACLs. They are cached with the inode's attributes (M9). While the
// mount holds a file's lease, it also knows if the file has none.
//
// Thread: the loop's. Owner: Client.

#include "common/posix/acl.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/metadata_cache.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class Xattrs {
 public:
  Xattrs(Session& session, KernelCache& kernel, MetadataCache& cache, Mutations& mutations,
         MetadataClient& metadata, FileTable& files, FileLeases& leases, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Xattrs);

  // These implement the calls of Vfs. Changes run to their end even if the promise is dropped.
  kj::Promise<Errno> set(InodeId ino, std::string name, kj::Array<kj::byte> value,
                         Vfs::Replace replace, Caller caller);
  kj::Promise<Errno> remove(InodeId ino, std::string name, Caller caller);
  kj::Promise<Outcome<kj::Array<kj::byte>>> get(InodeId ino, std::string name);
  bool isKnownToLackAcls(InodeId ino);
  kj::Promise<Outcome<std::vector<std::string>>> list(InodeId ino, const Caller& caller);

  Task<Outcome<kj::Array<kj::byte>>> fetch(InodeId ino, std::string name);  // Always makes an RPC.
  Task<Outcome<Acl>> accessAclOf(Attr attr);  // Returns an empty ACL if the inode has none.

 private:
  kj::Promise<Outcome<kj::Array<kj::byte>>> cachedOrFetched(InodeId ino, std::string name);
  Task<Outcome<kj::Array<kj::byte>>> getAclForKernel(InodeId ino, std::string name);
  Task<Outcome<kj::Array<kj::byte>>> getCapabilityForWrite(kj::Own<File> file);
  bool isWatched(InodeId ino);
  // Returns whether this mount would be told before another mount changes the inode.

  Task<Errno> change(InodeId ino, Mutations::Fill fill);
  Task<Outcome<std::vector<std::string>>> fetchList(InodeId ino, bool trusted);

  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  FileLeases& leases_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
