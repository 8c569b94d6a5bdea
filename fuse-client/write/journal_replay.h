#pragma once
// Repeats and commits the writes of a file that was interrupted, unless they conflict with what others did since (S8).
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
  InodeMap::Name name;  // the last one known here; may be empty
  File::Ownership owner;
  bool mayHaveAcl;

  struct Reservation {
    uint64_t era, connection;
  };
  std::optional<Reservation> reservation = {};
  // The leader keeps other sessions out of the file while that era and connection last.
  std::optional<DataVersion> pagesVersion = {};
  // It had no lease, and has only pages of a mapping, which were read from that version.

  bool isUnmodified(const Contents& now, const Attr& attr, const DataVersion& version,
                    schema::Session::Writer writer) const;
  // By others. Size and times decide where the name server does not remember who wrote last.
  void takeBlocksOf(const Contents& now);
  // For a recovered copy, in place of a block list that is not known.
};

class JournalReplay {
 public:
  JournalReplay(Session& session, const OpLog& oplog, MetadataClient& metadata, FileLeases& leases,
                Privileges& privileges, BlockWriter& blocks, ZeroWriter& zeros);
  KJ_DISALLOW_COPY(JournalReplay);

  Task<Errno> commit(kj::Own<File> file, UnsavedFile& unsaved);
  // BUSY: others have modified or removed the file, a lock has passed on, or the file is open to
  // more users than the writer had arranged, or still lies where he had taken it from.
  // REQUIRES: the file is recovering(), which keeps other changes out; `unsaved` outlives the task.
  Task<Errno> loadCommitted(kj::Own<File> file, UnsavedFile& unsaved);
  // Makes `unsaved` the file as the name server has it. BUSY: others wrote it last, or a lock has
  // passed on. REQUIRES: the same.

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
