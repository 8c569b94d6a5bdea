#pragma once
// The additional interface of a stream that can move large transfers off the event loop. Simulated
// streams and those of unix: addresses lack it, so their work runs inline.
//
// Thread: the loop's, except where stated. Owner: the stream, which must outlive the promises.
// Invariants:
//   1. Each direction has one user at a time, which may alternate between this interface and the
//      stream's own.
//   2. A job never waits for the peer, and does a bounded amount of work. All waiting is done by
//      promises on the loop.

#include <kj/async-io.h>
#include <kj/function.h>

#include <span>

namespace dfs {

using BytePieces = std::span<kj::ArrayPtr<const kj::byte>>;

inline void dropFront(BytePieces& pieces, size_t bytes) {
  while (!pieces.empty() && bytes >= pieces[0].size()) {
    bytes -= pieces[0].size();
    pieces = pieces.subspan(1);
  }
  if (bytes > 0) pieces[0] = pieces[0].slice(bytes, pieces[0].size());
}

class BulkIo {
 public:
  virtual kj::Promise<void> run(kj::Function<void()> job) = 0;
  // Runs the job on a thread. Dropping the promise withdraws the job, or waits for it if it has
  // started.

  virtual size_t readNow(kj::ArrayPtr<kj::byte> into) = 0;
  // Reads what has arrived, which may be nothing. Throws DISCONNECTED at the end of the stream.
  // REQUIRES: the caller is a job, and `into` is not empty.

  virtual bool writeNow(BytePieces& pieces) = 0;
  // Writes what it can, and removes that from `pieces`. Returns false if the socket is full; the
  // caller must then call again, even if no pieces are left. REQUIRES: the caller is a job.

  virtual kj::Promise<void> whenReadable(size_t bytes) = 0;
  // Resolves when `bytes` have arrived or the stream has ended, and may resolve earlier.
  // REQUIRES: the peer is bound to send that many bytes.

  virtual kj::Promise<void> whenWritable() = 0;

 protected:
  ~BulkIo() = default;
};

class BulkStream : public kj::AsyncIoStream {
 public:
  virtual BulkIo* bulkIo() = 0;  // Returns null if the underlying stream has no BulkIo.
};

inline BulkIo* bulkIoOf(kj::AsyncIoStream& stream) {
  auto* bulk = dynamic_cast<BulkStream*>(&stream);
  return bulk == nullptr ? nullptr : bulk->bulkIo();
}

}  // namespace dfs
