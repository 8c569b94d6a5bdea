#pragma once
// Repeats and commits the writes of a file that was interrupted, unless they conflict with what
// others did since (S8).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_leases.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/remote/last_use.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/privileges.h"
#include "fuse-client/write/zero_writer.h"

namespace dfs {

struct UnsavedFile {
  // A file as it was when it was interrupted.
  InodeId ino;
  Contents contents;
  WorkOrigin origin;
  InodeMap::Name name;  // The last name that this client knows. May be empty.
  File::Ownership owner;
  bool mayHaveAcl;

  struct Reservation {
    uint64_t era, connection;
  };
  std::optional<Reservation> reservation = {};
  // The leader keeps other sessions out of the file while that session generation and connection
  // last.
  std::optional<DataVersion> pagesVersion = {};
  // Set if the mount had no lease on the file, and has only dirty pages of a mapping. They were
  // read from this version.

  bool isUnmodified(const Contents& now, const Attr& attr, const DataVersion& version,
                    schema::Session::Writer writer) const;
  // Returns whether no other session has modified the file. Size and times decide if the name
  // server does not remember who wrote last.
  void takeBlocksOf(const Contents& now);
  // If the file's own block map is incomplete, takes that of `now` instead, for a recovered copy.
};

class JournalReplay {
 public:
  JournalReplay(Session& session, const OpLog& oplog, MetadataClient& metadata, FileLeases& leases,
                Privileges& privileges, BlockWriter& blocks, ZeroWriter& zeros);
  KJ_DISALLOW_COPY(JournalReplay);

  Task<Errno> commit(kj::Own<File> file, UnsavedFile& unsaved);
  // Fails with BUSY if others have modified or removed the file, or a lock has passed to another
  // session. It also does if the file is open to more users than the writer had arranged, or is
  // still in the directory from which the writer had moved it.
  // REQUIRES: the file is recovering(), which keeps other changes out; `unsaved` outlives the task.
  Task<Errno> loadCommitted(kj::Own<File> file, UnsavedFile& unsaved);
  // Sets `unsaved` to the file as the name server has it. Fails with BUSY if another session wrote
  // it last, or a lock has passed to another session. The requirements are those of commit().

 private:
  Task<Errno> checkConflicts(LeasedFile& leased, UnsavedFile& unsaved, Attr attr,
                             DataVersion version);
  Task<Errno> repeatAll(LeasedFile& leased, UnsavedFile& unsaved, bool isMtimeSet);
  Task<Errno> repeatChange(LeasedFile& leased, FileChange change);

  Session& session_;
  const OpLog& oplog_;
  MetadataClient& metadata_;
  FileLeases& leases_;
  Privileges& privileges_;
  BlockWriter& blocks_;
  ZeroWriter& zeros_;
};

}  // namespace dfs
