#pragma once
// The reads and writes of one file that are in progress, in order of arrival. There may be thousands of early
// writes, so those are indexed; the kernel bounds the number of the others.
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
    CACHED_READ,  // fills pages, which are locked and hold no data until it is answered
    WRITE,
  };

  class Request {
    // A read or write, until it is done.
   public:
    Request(PendingIo& io, uint64_t offset, uint64_t bytes, Kind kind, WriteMode* mode = nullptr);
    // mode: of a write, and outlives it.
    ~Request() noexcept(false);
    KJ_DISALLOW_COPY(Request);
    uint64_t id() const { return id_; }
    void served(bool is = true) { io_->requests_.at(id_).served = is; }  // it uses the lease
    void answeredEarly(int32_t tid);                         // to that thread
    void appendsAt(uint64_t offset, uint64_t bytes);
    // Which may not be where the kernel takes the end to be.
    bool isOverwritten() const { return io_->requests_.at(id_).overwritten; }
    bool takeOverwritten() { return std::exchange(io_->requests_.at(id_).overwritten, false); }
    // Of a cached read: a write to its range has arrived since it did, or since this was taken.

   private:
    kj::Own<PendingIo> io_;
    const uint64_t id_;
  };

  explicit PendingIo(WriteWindow& window) : window_(window) {}

  enum class Which {
    CACHED_READS,
    WRITES,
    SERVED,      // writes that use the lease
    EARLY,       // writes that are answered
    UNANSWERED,  // writes that are not
  };
  static constexpr uint64_t kNoEnd = ~uint64_t(0);
  Task<void> writesAnswered();  // those that are under way now
  Task<void> done(Which which, uint64_t from = 0, uint64_t end = kNoEnd, uint64_t before = kNoEnd);
  // Those of that range that are under way now, and came before that one.
  void expectSync(Which which);  // those under way may carry the sync that will follow them (Y2)
  Task<void> doneForSync(Which which);  // expectSync(), then done()
  bool anyBefore(uint64_t request) const { return !idle() && requests_.begin()->first < request; }
  bool idle() const { return requests_.empty(); }
  bool any(Which which, uint64_t from = 0, uint64_t end = kNoEnd) const;
  bool allAnswered() const { return unanswered_.empty(); }
  bool allAnsweredTo(int32_t tid) const;
  bool isAnswered(uint64_t request) const;
  using Ranges = std::vector<std::pair<uint64_t, uint64_t>>;  // from, end
  Ranges ranges(Which which) const;
  Ranges earlyWrites() const;  // their union; an append ends where it does in the file
  size_t earlyRuns() const { return earlyEdges_.size() / 2; }  // at least as many as that has
  uint64_t begun() const { return next_; }  // how many, and the number of the next one
  uint64_t endBefore(uint64_t size, uint64_t request) const;
  // Where the file ends for a program whose request that is: what earlier writes bring is in the
  // kernel's pages, and perhaps in no map yet.
  uint64_t answeredEnd(uint64_t size) const;  // the same with the early writes

  void restartReads() { ++restarts_; }  // what they have fetched so far may be stale
  uint64_t restarts() const { return restarts_; }

  kj::Promise<void> next() { return changed_.next(); }  // a request has begun or ended

 private:
  struct Range {
    uint64_t from, end;
    uint64_t fileEnd;  // the file reaches at least there with it
    Kind kind;
    WriteMode* mode;
    bool early = false;  // the kernel has its answer, and the storage daemons not yet all of it
    bool served = false;
    bool overwritten = false;
    int32_t tid = 0;  // of an early one
  };

  static bool is(const Range& range, Which which, uint64_t from = 0, uint64_t end = kNoEnd);
  void markOverwritten(uint64_t from, uint64_t end);
  template <typename Visit>
  bool findAny(Which which, uint64_t from, uint64_t end, Visit visit) const;
  // Calls visit(id, range) in no particular order, until it returns true.
  void countEarly(const Range& range, int step);

  WriteWindow& window_;  // who waits for writes hurries them
  std::map<uint64_t, Range> requests_;
  std::set<uint64_t> unanswered_;
  std::set<std::pair<uint64_t, uint64_t>> earlyByFrom_, earlyByFileEnd_;  // with the id
  std::map<uint64_t, int> earlyEdges_;  // how many more of them begin than end there; never 0
  std::map<uint64_t, int> earlyByLength_;
  std::map<int32_t, int> earlyByThread_;
  uint64_t next_ = 1;
  uint64_t restarts_ = 0;
  uint32_t cachedReads_ = 0;
  Signal changed_, answeredEarly_;
};

}  // namespace dfs
