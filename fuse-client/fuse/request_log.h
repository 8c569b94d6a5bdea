#pragma once
// Keeps the beginning of each unanswered request in shared memory, so that a successor can answer
// it after a crash (U6). The kernel writes it there itself, so no request is ever known to this
// process alone. A write-back of mapped pages is kept whole, in the JournalMemory, because no
// program would repeat it.
//
// Thread: the loop's. Owner: CrashRecovery; it outlives the channel.

#include "common/host/shared_memory.h"
#include "fuse-client/vfs/crash_state.h"
#include "fuse-client/vfs/journal_memory.h"

#include <unordered_map>
#include <vector>

namespace dfs {

class RequestLog {
 public:
  explicit RequestLog(JournalMemory& journal) : journal_(journal) {}
  KJ_DISALLOW_COPY(RequestLog);

  int fd() const { return memory_.fd(); }
  kj::Array<kj::byte> receiveBuffer() { return journal_.receiveBuffer(); }
  ssize_t read(int device, kj::ArrayPtr<kj::byte> buffer) noexcept;
  // Reads one request, and returns like read(2). REQUIRES: `buffer` comes from receiveBuffer().
  void add(kj::ArrayPtr<const kj::byte> request);  // Adds a request that a predecessor has read.
  void answered(uint64_t unique);

 private:
  struct Kept {
    size_t offset;              // The offset of the request's slot.
    kj::Array<kj::byte> whole;  // The whole request, if it is a write-back.
  };

  kj::byte* nextSlot();
  void keepNextSlot(kj::ArrayPtr<const kj::byte> request);
  // Keeps nothing for a request that gets no reply.

  JournalMemory& journal_;
  SharedMemory memory_{"dfs-requests"};
  std::unordered_map<uint64_t, Kept> kept_;  // By the kernel's number of the request.
  std::vector<size_t> free_;                 // The offsets of free slots. The last is used next.
};

Unanswered recoverRequests(kj::AutoCloseFd log, int journal, int device,
                           schema::FuseState::Builder to);
// Sorts the logged requests for which the kernel still waits into the lists `held` and
// `interrupted` of `to`, and has the kernel send their interrupts again.

int replyWithError(int device, uint64_t unique, int error);  // Returns 0 or an errno.

}  // namespace dfs
