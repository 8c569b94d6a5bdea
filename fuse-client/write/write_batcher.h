#pragma once
// Coalesces small sequential writes to a file, and delays them until the WriteWindow sends those of all files together.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/file/file_table.h"
#include "fuse-client/write/block_writer.h"

namespace dfs {

class WriteBatcher {
 public:
  WriteBatcher(FileTable& files, BlockWriter& blocks, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(WriteBatcher);

  static constexpr uint32_t kBytesMax = 64U << 10;  // of a write that is worth batching

  Task<Outcome<uint32_t>> write(LeasedFile& leased, uint64_t offset,
                                kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries);
  // As BlockWriter::write. hurries: for WriteWindow::departure().
  void sessionEnded() { batches_.clear(); }

 private:
  struct Batch : public kj::Refcounted {
    // Small writes that continue each other: one write for the stores.
    explicit Batch(uint64_t from) : offset(from) {}
    const uint64_t offset;
    kj::Vector<kj::byte> data;
    kj::ForkedPromise<Outcome<uint32_t>> written = nullptr;  // how many bytes
  };

  Task<Outcome<uint32_t>> send(LeasedFile& first, kj::Own<Batch> all, uint64_t hurries);

  FileTable& files_;
  BlockWriter& blocks_;
  kj::TaskSet& tasks_;

  std::map<InodeId, kj::Own<Batch>> batches_;  // not sent yet
};

}  // namespace dfs
