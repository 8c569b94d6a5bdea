#pragma once
// Implements write(2): orders a file's writes, takes its lease, and sends the writes to the stores.
// If the stores have plenty of room, the caller is answered first (file/write_window.h). Until such
// a write is done, its PendingIo::Request represents it, and flush and fsync report its error.
//
// Thread: the loop's. Owner: Client.
// Invariant: a write runs to its end even if its caller has gone, so the next write never finds it
// half done (C6).

#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"
#include "fuse-client/write/privileges.h"
#include "fuse-client/write/split_appends.h"

namespace dfs {

struct WriteRequest {
  kj::Own<File> file;
  uint64_t offset;
  kj::Array<kj::byte> data;
  WriteHow how;
  Requester requester;
  WriteMode mode;               // Takes the place of how.durable and how.dataOnly.
  bool direct = false;          // The data does not come from the kernel's page cache.
  kj::Own<Growth> growth = {};  // Set for a direct write.
};

class Writer {
 public:
  Writer(Session& session, FileTable& files, FileLeases& leases, Privileges& privileges,
         Journals& journals, BlockWriter& blocks, SplitAppends& splitAppends, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Writer);

  kj::Promise<Outcome<uint32_t>> write(WriteRequest request);
  // Returns the number of bytes written.

 private:
  using Which = PendingIo::Which;

  struct Writing;
  class Reply;
  struct Extent {
    // The part of a write that goes into the file, and where.
    uint64_t offset;
    kj::ArrayPtr<const kj::byte> bytes;
  };

  Task<void> run(kj::Own<Writing> writing, kj::Own<Reply> reply);
  bool wasInterrupted(Writing& writing) const;
  // Considers the time since the write's last attempt began.
  bool hasStalePages(Writing& writing) const;
  // Returns true if the write's pages were read in a session that has ended (S3).
  Task<Outcome<uint32_t>> perform(Writing& writing, PendingIo::Request& request, Reply& reply);
  Extent accept(LeasedFile& leased, Writing& writing, Extent extent, uint64_t request);
  // Updates what must precede the reply: the mtime, the read cache and the journal. Returns the
  // extent with the bytes' new address.
  void endInJournal(LeasedFile& leased, Writing& writing, uint32_t stored, bool isAnswered);
  // An answered write that has failed interrupts the file, so that the replay deals with it (S8).
  Task<Outcome<uint32_t>> store(LeasedFile& leased, Writing& writing, Extent extent,
                                QuotaCharge charge, PendingIo::Request& request, Reply& reply);
  // Replies early if it may, sends the data, and syncs it if it must.

  Session& session_;
  FileTable& files_;
  FileLeases& leases_;
  Privileges& privileges_;
  Journals& journals_;
  BlockWriter& blocks_;
  SplitAppends& splitAppends_;
  kj::TaskSet& tasks_;
};

}  // namespace dfs
