#pragma once
// write(2): orders a file's writes, takes its lease, and sends them to the stores. Where these have plenty of room the caller is answered
// first (file/write_window.h); until such a write is done its PendingIo::Request shows it, and an error is reported by flush and fsync.
//
// Thread: the loop's. Owner: Client.
// Invariant: a write runs to its end even if its caller has gone, so its successor never meets it half done (C6).

#include "common/base/env.h"
#include "fuse-client/file/file_leases.h"
#include "fuse-client/file/file_table.h"
#include "fuse-client/file/flusher.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/write/block_writer.h"
#include "fuse-client/write/journals.h"
#include "fuse-client/write/privileges.h"

namespace dfs {

struct WriteRequest {
  kj::Own<File> file;
  uint64_t offset;
  kj::Array<kj::byte> data;
  WriteHow how;
  Requester requester;
  bool mayEarly;                // be answered before it is done
  bool direct = false;          // not from the kernel's pages
  kj::Own<Growth> growth = {};  // of a direct write
};

class Writer {
 public:
  Writer(Env& env, Session& session, KernelCache& kernel, FileTable& files, Flusher& flusher,
         FileLeases& leases, Privileges& privileges, Journals& journals, BlockWriter& blocks,
         kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Writer);

  kj::Promise<Outcome<uint32_t>> write(WriteRequest request);  // how many bytes
  void sessionEnded() { batches_.clear(); }

 private:
  using Which = PendingIo::Which;

  struct Writing;
  class Reply;
  struct Batch : public kj::Refcounted {
    // Small writes that continue each other: one write for the stores.
    explicit Batch(uint64_t from) : offset(from) {}
    const uint64_t offset;
    kj::Vector<kj::byte> data;
    kj::ForkedPromise<Outcome<uint32_t>> written = nullptr;  // how many bytes
  };

  Task<void> run(kj::Own<Writing> writing, kj::Own<Reply> reply);
  Task<Outcome<uint32_t>> perform(Writing& writing, PendingIo::Request& request, Reply& reply);
  void completeWrite(Writing& writing, uint32_t bytes);
  Task<Outcome<uint32_t>> writeBatched(kj::Own<File> file, uint64_t offset,
                                       kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries);
  Task<Outcome<uint32_t>> sendBatch(kj::Own<File> file, kj::Own<Batch> all, uint64_t hurries);
  Task<void> awaitRest(kj::Own<LeaseUse> use, kj::Own<File> file, uint64_t request, int32_t tid);
  bool mayBeInCall(int32_t tid, uint64_t ranNs);
  // A thread that had run so long when its WRITE was answered: perhaps it has not gone on yet.

  Env& env_;
  Session& session_;
  KernelCache& kernel_;
  FileTable& files_;
  Flusher& flusher_;
  FileLeases& leases_;
  Privileges& privileges_;
  Journals& journals_;
  BlockWriter& blocks_;
  kj::TaskSet& tasks_;

  std::map<InodeId, kj::Own<Batch>> batches_;  // not sent yet
};

}  // namespace dfs
