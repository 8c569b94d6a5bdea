#pragma once
// What the kernel holds of one file: its pages, and the READs and WRITEs that it waits for, whose pages it has locked (V3, V7).
//
// Thread: the loop's. Owner: File; what goes on here keeps a reference of its own.
// Invariants:
//   1. No drop waits for a page under an unanswered request: that page's turn comes when the request is done.
//   2. A READ that was begun before a drop counts for nothing: drops() differs.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "fuse-client/file/write_window.h"
#include "fuse-client/vfs/vfs.h"

#include <kj/refcount.h>

#include <list>
#include <map>
#include <vector>

namespace dfs {

uint64_t kernelPageBytes();
uint64_t pageStart(uint64_t offset);
uint64_t pageEnd(uint64_t end);

struct KernelSide {
  // What the files of a mount share.
  Clock& clock;
  WriteWindow& window;  // who waits for writes hurries them
  kj::TaskSet& tasks;
  kj::Maybe<KernelCaches&> caches;
  bool closing = false;  // what ends with the tasks drops nothing more
};

class KernelPages final : public kj::Refcounted {
 public:
  class Request {
    // A READ or WRITE, until it is done.
   public:
    Request(kj::Own<KernelPages> pages, uint64_t offset, uint64_t bytes, bool write);
    ~Request() noexcept(false);
    KJ_DISALLOW_COPY(Request);
    uint64_t id() const { return id_; }
    void served() { pages_->requests_.at(id_).served = true; }         // it has its use of the lease
    void answeredEarly(int32_t tid);                                   // to that thread
    void appendsAt(uint64_t offset, uint64_t bytes);
    // Which may not be where the kernel takes the end to be.

   private:
    kj::Own<KernelPages> pages_;
    const uint64_t id_;
  };

  KernelPages(KernelSide& side, InodeId ino) : side_(side), ino_(ino) {}

  // --- requests
  enum class Which {
    READS,
    WRITES,
    SERVED,      // writes that use the lease
    EARLY,       // writes that are answered
    UNANSWERED,  // writes that are not
  };
  static constexpr uint64_t kNoEnd = ~uint64_t(0);
  Task<void> done(Which which, uint64_t from = 0, uint64_t end = kNoEnd, uint64_t before = kNoEnd);
  // Those of that range that are under way now, and came before that one.
  bool idle() const { return requests_.empty(); }
  bool any(Which which) const;
  bool allAnswered() const;
  bool allAnsweredTo(int32_t tid) const;
  bool isAnswered(uint64_t request) const;
  using Ranges = std::vector<std::pair<uint64_t, uint64_t>>;  // from, end
  Ranges earlyWrites() const;
  bool locked(uint64_t from, uint64_t end, uint64_t before) const;
  // The page of some byte there, by a request that came before that one.
  uint64_t begun() const { return next_; }  // how many, and the number of the next one
  uint64_t endBefore(uint64_t size, uint64_t request) const;
  // Where the file ends for a program whose request that is: what earlier writes bring is in the kernel's pages, and perhaps in no map yet.
  static constexpr uint64_t kWriteExpectedMsMax = 1'000;
  void expectWrite(uint64_t withinMs) { writeDueMs_ = side_.clock.bootMs() + withinMs; }
  // A write(2) seems to have begun in the kernel. 0: not any more.

  // --- pages
  const DataVersion& version() const { return version_; }
  void are(const DataVersion& version) { version_ = version; }
  bool present() const { return present_; }
  bool mayBe() const { return present_ || !requests_.empty(); }  // what a READ under way brings lies there too
  bool mixed() const { return mixed_; }    // of more than one version, or put at a wrong place
  bool unsure() const { return unsure_; }  // the kernel was left to drop them itself, and may not have done so
  bool dropping() const { return dropping_ > 0; }
  bool rest() const { return !mixed_ && !unsure_ && !dropping(); }
  uint64_t drops() const { return drops_; }

  void read(const DataVersion& version);  // it is about to get some of that version
  void written() { present_ = true; }     // a WRITE leaves pages as a READ does, and of the version that is held here
  void mix() {
    mixed_ = true;
    changed();
  }
  void changed();
  // The contents, otherwise than by a WRITE.
  void leased(const DataVersion& version);
  void outdate() { ++drops_; }
  // What a READ under way brings belongs to a lease that is over.
  void mayBeWholeTo(uint64_t end) { wholeEnd_ = kj::max(wholeEnd_, end); }
  bool wereRead() const { return present_ && wholeEnd_ > 0; }  // small writes leave no whole pages
  void gone();  // with the inode

  struct Summary {
    // All that matters about the pages of a closed file while no request or drop is under way.
    DataVersion version;
    Time toldTimeMax;
    uint64_t wholeEnd = 0;
    bool mixed = false, unsure = false;
  };
  Summary summary() const { return {version_, toldTimeMax_, wholeEnd_, mixed_, unsure_}; }
  void restore(const Summary& summary);  // REQUIRES: this object is new

  kj::Promise<void> drop();
  // Resolves when what no request lies on is gone.
  void dropBefore(const Time& mtime, bool sizeUnsure);
  // Before attributes with that time are told.
  void toldTime(const Time& mtime) { toldTimeMax_ = kj::max(toldTimeMax_, mtime); }
  Task<void> dropped();  // no drop is under way
  Task<void> droppedAll(uint64_t patienceMs);
  // Nor does one wait for a request.
  Task<void> dropBeforeWriteReply(uint64_t patienceMs);
  // That WRITE may have a page locked, so the drop may go on afterwards.
  Task<void> dropAfterRacingWrite(uint64_t begunBefore);
  // After the size was raised: a write(2) that began earlier changes cached pages by the old size. `begunBefore`: begun() at the last drop.
  Task<void> dropTail(uint64_t end, uint64_t request);
  // Before a direct append.
  Task<void> store(uint64_t offset, kj::Array<kj::byte> bytes);
  kj::Promise<void> raiseSize(uint64_t size);
  Task<void> clearBehind(uint64_t end, uint64_t grownTo);
  // What was stored through a mapping behind the end is no part of a file that grows. REQUIRES: the lease, now or just now.

  kj::Promise<void> next() { return moves_.next(); }
  // Of requests and drops: something has begun or ended.

 private:
  struct Range {
    uint64_t from, end;
    uint64_t fileEnd;  // the file reaches at least there with it
    bool write;
    bool dropAfter = false;
    bool early = false;   // the kernel has its answer, and the storage daemons not yet all of it
    bool served = false;
    int32_t tid = 0;  // of an early one
  };
  struct Storing {
    uint64_t from, end;
    bool overwritten = false;  // perhaps: a program writes there meanwhile
  };

  static bool is(const Range& range, Which which);
  void dropRange(uint64_t from, uint64_t end);
  Task<void> dropNow(Ranges ranges, bool attributes);

  KernelSide& side_;
  const InodeId ino_;
  std::map<uint64_t, Range> requests_;
  uint64_t next_ = 1;
  std::list<Storing> storing_;
  DataVersion version_;
  bool present_ = false, mixed_ = false, unsure_ = false;
  uint64_t wholeEnd_ = 0;  // pages that begin before it may be whole there: read, or more than is left of them was written
  uint64_t readAtMs_ = 0;  // by the kernel, the last time
  Time toldTimeMax_;       // of all that the kernel was told since this was made
  uint64_t writeDueMs_ = 0;
  uint64_t writes_ = 0;
  uint64_t drops_ = 0;
  uint32_t dropping_ = 0;
  Signal moves_;
};

}  // namespace dfs
