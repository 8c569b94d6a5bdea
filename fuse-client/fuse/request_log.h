#pragma once
// The beginning of each unanswered request, in shared memory, so that a successor can answer it after
// a crash (U6). The kernel writes it there itself: no request is ever known to this process alone.
// A write-back of mapped pages is kept whole, in the JournalMemory, because no program would repeat it.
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
  // As read(2), of one request. REQUIRES: the buffer is one of receiveBuffer().
  void add(kj::ArrayPtr<const kj::byte> request);  // that a predecessor has read
  void answered(uint64_t unique);

 private:
  struct Kept {
    size_t offset;              // of its slot
    kj::Array<kj::byte> whole;  // of a write-back
  };

  kj::byte* nextSlot();
  void keepNextSlot(kj::ArrayPtr<const kj::byte> request);  // unless it gets no reply

  JournalMemory& journal_;
  SharedMemory memory_{"dfs-requests"};
  std::unordered_map<uint64_t, Kept> kept_;  // by the kernel's number of the request
  std::vector<size_t> free_;                 // offsets; the last is the next
};

Unanswered recoverRequests(kj::AutoCloseFd log, int journal, int device,
                           schema::FuseState::Builder to);
// Sorts those that the kernel still waits for into `held` and `interrupted`, and has it send their
// interrupts again.

int replyWithError(int device, uint64_t unique, int error);  // 0 or an errno

}  // namespace dfs
