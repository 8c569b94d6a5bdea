#pragma once
// The reads and writes of one file that are in progress, in order of arrival. An *early* write has
// been answered before the stores have all its data. There may be thousands of early writes, so
// they are indexed; the kernel bounds the number of other requests.
//
// Thread: the loop's. Owner: File; each Request and waiter keeps a reference of its own.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "fuse-client/file/write_mode.h"
#include "fuse-client/file/write_window.h"

#include <kj/refcount.h>

#include <map>
#include <set>
#include <vector>

namespace dfs {

class PendingIo final : public kj::Refcounted {
 public:
  enum class Kind {
    READ,
    CACHED_READ,  // Fills pages, which stay locked and empty until the reply.
    WRITE,
  };

  class Request {
    // Registers a read or write for as long as this object exists.
   public:
    Request(PendingIo& io, uint64_t offset, uint64_t bytes, Kind kind, WriteMode* mode = nullptr);
    // `mode` is given for a write, and must outlive the request.
    ~Request() noexcept(false);
    KJ_DISALLOW_COPY(Request);
    uint64_t id() const { return id_; }
    void served(bool is = true) { io_->requests_.at(id_).served = is; }
    // Marks the write as using the lease.

    void answeredEarly(int32_t tid);  // Marks the write as answered to that thread.
    void appendsAt(uint64_t offset, uint64_t bytes);
    // Sets where an append really goes, which may differ from the kernel's idea of the file's end.
    bool isOverwritten() const { return io_->requests_.at(id_).overwritten; }
    bool takeOverwritten() { return std::exchange(io_->requests_.at(id_).overwritten, false); }
    // For a cached read, both return whether a write to its range has arrived since the read did,
    // or since the last takeOverwritten().

   private:
    kj::Own<PendingIo> io_;
    const uint64_t id_;
  };

  explicit PendingIo(WriteWindow& window) : window_(window) {}

  enum class Which {
    CACHED_READS,
    WRITES,
    SERVED,      // Writes that use the lease.
    EARLY,       // Writes that have been answered.
    UNANSWERED,  // Writes that have not been answered.
  };
  static constexpr uint64_t kNoEnd = ~uint64_t(0);
  Task<void> writesAnswered();  // Waits until the writes in progress at this call are answered.
  Task<void> done(Which which, uint64_t from = 0, uint64_t end = kNoEnd, uint64_t before = kNoEnd);
  // Waits for the matching requests in that byte range that are in progress at this call, and that
  // arrived before the request with the id `before`.
  void expectSync(Which which);
  // Tells the matching writes that a sync will follow, so that they may carry it (Y2).

  Task<void> doneForSync(Which which);  // Calls expectSync(), then done().
  bool anyBefore(uint64_t request) const { return !idle() && requests_.begin()->first < request; }
  bool idle() const { return requests_.empty(); }
  bool any(Which which, uint64_t from = 0, uint64_t end = kNoEnd) const;
  bool allAnswered() const { return unanswered_.empty(); }
  bool allAnsweredTo(int32_t tid) const;
  bool isAnswered(uint64_t request) const;
  using Ranges = std::vector<std::pair<uint64_t, uint64_t>>;  // Pairs of start and end offset.
  Ranges ranges(Which which) const;
  Ranges earlyWrites() const;
  // Returns the union of the early writes' ranges. An append ends at its real place in the file.

  size_t earlyRuns() const { return earlyEdges_.size() / 2; }
  // Returns an upper bound on the number of ranges in earlyWrites().

  uint64_t begun() const { return next_; }  // Returns the id of the next request, which counts up.
  uint64_t endBefore(uint64_t size, uint64_t request) const;
  // Returns where a file of that size ends for the program that made `request`. Earlier writes
  // count, because their data is in the kernel's pages even if no block map has it yet.
  uint64_t answeredEnd(uint64_t size) const;  // Returns `size`, extended by the early writes.

  void restartReads() { ++restarts_; }
  // Makes the reads in progress start again, because what they have fetched may be stale.

  uint64_t restarts() const { return restarts_; }

  kj::Promise<void> next() { return changed_.next(); }  // Resolves when a request begins or ends.

 private:
  struct Range {
    uint64_t from, end;
    uint64_t fileEnd;  // With this request, the file is at least this long.
    Kind kind;
    WriteMode* mode;
    bool early = false;  // The kernel has the reply, but the stores still lack some of the data.
    bool served = false;
    bool overwritten = false;
    int32_t tid = 0;  // The thread that made an early write.
  };

  static bool is(const Range& range, Which which, uint64_t from = 0, uint64_t end = kNoEnd);
  void markOverwritten(uint64_t from, uint64_t end);
  template <typename Visit>
  bool findAny(Which which, uint64_t from, uint64_t end, Visit visit) const;
  // Calls visit(id, range) in no particular order, until it returns true.
  void countEarly(const Range& range, int step);

  WriteWindow& window_;  // Flushed at once when a caller waits for writes.
  std::map<uint64_t, Range> requests_;
  std::set<uint64_t> unanswered_;
  std::set<std::pair<uint64_t, uint64_t>> earlyByFrom_, earlyByFileEnd_;
  // Pairs of offset and request id.

  std::map<uint64_t, int> earlyEdges_;
  // For each offset, the early writes that begin there minus those that end there. Never 0.

  std::map<uint64_t, int> earlyByLength_;
  std::map<int32_t, int> earlyByThread_;
  uint64_t next_ = 1;
  uint64_t restarts_ = 0;
  uint32_t cachedReads_ = 0;
  Signal changed_, answeredEarly_;
};

}  // namespace dfs
