#pragma once
// What a stream offers in addition if it can move large transfers off the event loop. Simulated streams and those of unix: addresses do not, so
// their work runs inline.
//
// Thread: the loop's, except where stated. Owner: the stream, which must outlive the promises.
// Invariants:
//   1. Each direction has one user at a time, who may alternate between this interface and the stream's own.
//   2. A job never waits for the peer, and does a bounded amount of work. All waiting is done by promises on the loop.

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
  // Runs the job on a thread. Dropping the promise withdraws the job, or waits for it if it has started.

  virtual size_t readNow(kj::ArrayPtr<kj::byte> into) = 0;
  // In a job: reads what has arrived, perhaps nothing. Throws DISCONNECTED at the end of the stream. REQUIRES: `into` is not empty.
  virtual bool writeNow(BytePieces& pieces) = 0;
  // In a job: removes from `pieces` what it has taken. False: the socket is full; call again, even if no pieces are left.

  virtual kj::Promise<void> whenReadable(size_t bytes) = 0;
  // Resolves when that much has arrived or the stream has ended, or earlier. REQUIRES: the peer owes that much.
  virtual kj::Promise<void> whenWritable() = 0;

 protected:
  ~BulkIo() = default;
};

class BulkStream : public kj::AsyncIoStream {
 public:
  virtual BulkIo* bulkIo() = 0;  // null: it lies on a stream that has none
};

inline BulkIo* bulkIoOf(kj::AsyncIoStream& stream) {
  auto* bulk = dynamic_cast<BulkStream*>(&stream);
  return bulk == nullptr ? nullptr : bulk->bulkIo();
}

}  // namespace dfs
