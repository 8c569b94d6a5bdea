#pragma once
// Segment files, each sparse and full of slots of one size: a slot takes only the units that were written. `segments/NNNNNN` has slots
// of kBlockBytes, `segments/4k-NNNNNN` and its like the smaller ones, `sums/NNNNNN` those for sums. They are made when first used.
// Without hole punching a file is only as long as it was written, which tells the slots that have space from the others.
//
// A file that should have data and is missing or short is made anew; its units then fail their sums. One that cannot be opened, as with
// a bad inode, is *unusable*: reads fail, writes return CORRUPT, and nothing new may be placed there. Both call for a scrub (B15).
// Units that were deferred meanwhile are written and synced when it opens again, before any other use.
//
// Thread: the loop's. Owner: DiskBlockStore.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/base/unit_set.h"
#include "storaged/block/deferred_units.h"
#include "storaged/block/read_once.h"
#include "storaged/block/shared_sync.h"
#include "storaged/block/slots.h"
#include "storaged/block/store_health.h"

#include <map>
#include <set>
#include <vector>

namespace dfs::block {

inline constexpr uint32_t kLargeBytes = 256u << 10;  // worth a seek, and no place in the page cache

inline constexpr uint32_t kPlacementsMax =
    4;  // a write that meets so many unusable files in a row has a failed disk

class Segments {
 public:
  explicit Segments(Env& env, size_t openFilesMax = 16'384);  // or what the disk allows
  Segments(Env& env, StoreHealth& health) : Segments(env) { health_ = &health; }
  KJ_DISALLOW_COPY(Segments);

  Task<Errno> write(uint64_t slot, uint32_t offset, Bytes data);
  enum class From { ANYWHERE, DISK };
  Task<Errno> read(uint64_t slot, uint32_t offset, kj::ArrayPtr<kj::byte> into,
                   From source = From::ANYWHERE);
  // The page cache keeps what is read in small pieces, and large ones that are read a second time.
  Task<Errno> allocate(uint64_t slot, UnitSet units);  // so that writes there do not meet NO_SPACE
  enum class Space { FREED, KEPT };  // KEPT: the file system cannot punch, or needs room for it
  Task<Outcome<Space>> punch(uint64_t slot, BlockSpan span);
  // It may extend over the segment's following slots.
  Task<void> punchFrom(
      uint64_t slot);  // to the end of the last file of its kind, as far as that works
  bool punches() const { return punches_; }  // until the file system has refused to
  Task<void> probePunching();                // before the first use; changes no data
  bool takeFailedPunch() { return std::exchange(hasFailedPunch_, false); }  // for want of room
  Task<Errno> empty(uint64_t segment);
  struct Occupied {
    uint64_t bytes = 0;  // on the disk
    uint64_t slots = 0;  // from its first; no later one has any of them
  };
  Task<Outcome<Occupied>> occupied(uint64_t segment);
  void makeDoWithFewerFiles();  // for a minute: the process has run out of descriptors

  void expectFilesBelow(uint64_t slot);  // of its kind: the durable index says that they were used
  void expectFileOf(uint64_t slot) { expected_.insert(segmentOf(slot)); }
  Task<void> checkExpectedFiles();       // finds the damaged ones, which nobody may read for long
  bool isUnusable(uint64_t slot) const { return unusable_.contains(segmentOf(slot)); }
  bool isOpen(uint64_t slot) { return alreadyOpen(segmentOf(slot)).get() != nullptr; }
  Task<void> tryToOpen(uint64_t slot);  // afterwards isUnusable() is up to date

  Task<Errno> loadDeferred() { return deferred_.load(); }  // before a file is opened
  Task<Errno> discardDeferred() { return deferred_.removeAll(); }
  Task<Outcome<bool>> defer(uint64_t segment, LoggedUnits units);
  // Keeps them durably for an unusable file. False: it has become usable, so write them there.

  void markDirty(uint64_t slot) { dirty_.insert(segmentOf(slot)); }
  // At a start: a killed process has written there, and nobody knows whether it was synced.
  kj::Promise<Errno> sync() { return syncs_.next(); }
  // Everything whose write() or allocate() has resolved is on the disk.

 private:
  static constexpr size_t kPiecesRemembered = 65'536;  // each of kReadBytesMax

  struct File : kj::Refcounted {
    kj::Own<DiskFile> disk;
    FifoLock opening;
  };
  enum class WhenFull { SYNC_AND_CLOSE, EXCEED };
  Task<Outcome<kj::Own<File>>> open(uint64_t segment, WhenFull whenFull = WhenFull::SYNC_AND_CLOSE);
  Task<Outcome<kj::Own<DiskFile>>> openOrMake(uint64_t segment);  // CORRUPT: it is unusable
  Task<Errno> writeDeferred(uint64_t segment, DiskFile& file);
  Task<void> noteDamage(uint64_t segment, const char* what);
  kj::Own<File> entryOf(uint64_t segment);
  kj::Own<File> alreadyOpen(uint64_t segment);  // or null
  size_t openLimit();
  bool closeOne();
  Task<Errno> syncFile(uint64_t segment);
  Task<Errno> syncOnce();

  Env& env_;
  StoreHealth* health_ = nullptr;
  const size_t openMax_;  // more stay open while they are in use
  size_t fewerFiles_ = 0;
  uint64_t fewerUntilMs_ = 0;
  const bool separatesExtents_;
  ReadOnce readOnce_{kPiecesRemembered};
  DeferredUnits deferred_{env_.disk};
  std::map<uint64_t, kj::Own<File>> files_;
  uint64_t closeNext_ = 0;
  std::set<uint64_t> expected_;  // segments whose files must exist
  std::set<uint64_t> unusable_;  // until an open succeeds
  std::set<uint64_t> dirty_;  // segments written since their last sync began
  std::set<std::string> dirtyDirectories_{
      "segments", "sums"};  // a file may have been made there since their last sync
  bool punches_ = true;
  bool hasFailedPunch_ = false;
  Errno syncError_ = Errno::OK;  // stays: a second sync would lie
  SharedSync syncs_{[this]() -> kj::Promise<Errno> { return syncOnce(); }};
};

}  // namespace dfs::block
