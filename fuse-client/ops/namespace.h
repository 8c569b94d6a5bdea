#pragma once
// Changes to the directory tree: mknod, mkdir, symlink, link, unlink and rmdir.
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names.
// Invariant: a file's writes are durable before it gets another name (O3).

#include "fuse-client/attr/attributes.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/file/lease_recalls.h"
#include "fuse-client/file/sqlite_fence.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/meta/mutations.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class Namespace {
 public:
  Namespace(Session& session, Mutations& mutations, MetadataClient& metadata, FileTable& files,
            SqliteFence& sqlite, Flusher& flusher, LeaseRecalls& recalls, Attributes& attributes,
            InodeRefs& refs);
  KJ_DISALLOW_COPY(Namespace);

  kj::Promise<Outcome<Attr>> mknod(InodeId parent, std::string name, schema::Kind kind,
                                   uint32_t mode, uint64_t rdev, Caller caller);
  kj::Promise<Outcome<Attr>> mkdir(InodeId parent, std::string name, uint32_t mode, Caller caller);
  kj::Promise<Outcome<Attr>> symlink(InodeId parent, std::string name, std::string target,
                                     Caller caller);
  kj::Promise<Outcome<Attr>> link(InodeId ino, InodeId parent, std::string name, Caller caller);
  kj::Promise<Errno> remove(InodeId parent, std::string name, bool directory, Caller caller,
                            Precondition precondition);  // Implements unlink and rmdir.

 private:
  Task<Outcome<Attr>> addEntry(Caller caller, Mutations::Fill fill);
  Task<Errno> removeEntry(Mutations::Fill fill);
  Task<Outcome<Attr>> flushAndLink(InodeId ino, InodeId parent, std::string name, Caller caller);

  Session& session_;
  Mutations& mutations_;
  MetadataClient& metadata_;
  FileTable& files_;
  SqliteFence& sqlite_;
  Flusher& flusher_;
  LeaseRecalls& recalls_;
  Attributes& attributes_;
  InodeRefs& refs_;
};

}  // namespace dfs
