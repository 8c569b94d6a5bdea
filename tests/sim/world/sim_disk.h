#pragma once
// The disk of one simulated machine: what a process has written lies in the page cache until it is
// synced. A killed process loses nothing of it; a power cut keeps, drops or tears (by 512 byte
// sectors) each write that was not synced, and keeps a random prefix of the names that were made,
// moved or removed since the last sync of a directory.
//
// Thread: the simulator's. Owner: SimMachine; outlives the processes on it.

#include "common/base/env.h"
#include "tests/sim/world/flush_faults.h"
#include "tests/sim/world/sim_random.h"
#include "tests/sim/world/virtual_time.h"

#include <kj/refcount.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

class SimFile;  // the inode; sim_disk.cc

struct MemoryKvState;  // memory_kv.h: what a store keeps on this disk

class SimDisk {
 public:
  SimDisk(VirtualTime& time, SimRandom& random);
  ~SimDisk() noexcept(false);
  KJ_DISALLOW_COPY(SimDisk);

  kj::Own<Disk> open(std::string directory);
  // As a process sees it whose data directory that is. To be dropped with the process.

  void powerCut();
  // REQUIRES: the machine's processes are gone. What a crash keeps is drawn from the world's random
  // numbers.

  void dropCaches();
  // A clean reboot: dirty pages are written, and the machine's memory is lost. REQUIRES: as powerCut().
  void evictCleanPages();  // at any time: pages whose write-back has failed show their old bytes

  struct Since {
    uint64_t since;
    uint64_t sequence;
    SinceCell::Synced synced = {};
  };
  struct Copy {
    std::map<std::string, std::shared_ptr<SimFile>> files;  // by path; directories end in '/'
    std::map<std::string, std::shared_ptr<MemoryKvState>> kvs;
    std::optional<std::map<Uuid, Since>> memory;
  };
  Copy copy();
  // What a power cut would leave now: a snapshot. Processes may run.
  Copy copyAfterFailedFlush();
  // What a kill would leave if write-back failed now, with page cache and memory. Each file's error is used up or not, by chance.
  void putBack(const Copy& copy);
  // The disk is as it was then; unless the copy has it, the machine's memory stays (Y8). REQUIRES: as powerCut().
  void putBack(const std::string& path, const SimFile& file);  // only that file of a copy

  void onStep(std::function<void()> hook) { onStep_ = kj::mv(hook); }
  // Called when any read, write, sync or change of a name begins.

  // Faults.
  void setCapacity(uint64_t bytes) { capacity_ = bytes; }
  void setBallast(uint64_t bytes) { ballast_ = bytes; }  // as used by other programs' files
  void setCopiesOnWrite(bool on) { copiesOnWrite_ = on; }
  // A write over bytes that are there needs room too, if only for a moment.
  void setPunches(bool on) { punches_ = on; }     // else: NOT_SUP, as on some file systems
  void hideAllocation() { hidesSpace_ = true; }   // allocatedBytes() is always 0, as on others
  void refuseCommits(bool on);                    // of its stores: NO_SPACE
  void loseStores() { kvs_.clear(); }             // REQUIRES: nobody has one open
  void failSyncs(bool on) { failSyncs_ = on; }    // EIO
  void failNextFlushes(uint32_t count) { faults_->failuresLeft = count; }
  // As on Linux: the sync of a file returns EIO once, and all or some of its dirty pages count as clean without having been written.
  // They stay readable, and no later sync writes them. A directory's sync returns EIO; a Kv's commit throws, and may or may not count.
  void failWriteBack(std::string_view pathPart = {});
  // The same, now, for the dirty files whose path contains it. The next sync of each reports it.
  uint64_t failedFlushes() const { return faults_->failed; }
  void setLiesAboutFlushes(bool on);
  // Flushes of files, names and Kvs are confirmed but stay in the drive's cache; a Kv loses whole commits, the last ones first.
  // A power cut switches it off. Switching it off by hand makes the confirmed flushes durable.
  bool liesAboutFlushes() const { return faults_->lies; }
  void failOpens(std::string path) {
    badInode_ = kj::mv(path);
  }  // IO, as with a bad inode; one file at a time
  void setDelayUs(uint64_t low, uint64_t high, uint64_t syncLow, uint64_t syncHigh);
  bool flipBit(const std::string& path, uint64_t offset,
               uint8_t bit);         // on the platter; false: no such byte
  enum class Damage { FLIPPED_BIT, ZEROED, UNREADABLE, STALE, TRUNCATED, DELETED };
  static constexpr Damage kDamages[] = {Damage::FLIPPED_BIT, Damage::ZEROED,    Damage::UNREADABLE,
                                        Damage::STALE,       Damage::TRUNCATED, Damage::DELETED};
  bool damage(const std::string& path, uint64_t offset, Damage kind);
  // To that byte, to its sector of 4 KiB, or to the file. An unreadable sector heals when it is written whole or punched, and a write
  // to a part of it fails. A stale one is as before its last write. False: no such byte.
  std::vector<uint64_t> writtenSectors(
      const std::string& path);  // the offsets of those that hold more than zeros
  MemoryKvState& kvState(const std::string& path) { return *kvs_.at(path); }
  void setOpenFilesMax(size_t told, size_t allowed) { openFilesMax_ = {told, allowed}; }
  uint64_t blockingReads() const { return blockingReads_; }
  uint64_t readCount() const { return reads_; }
  uint64_t punchCount() const { return punchCount_; }
  std::vector<std::string> files();  // all paths
  kj::Array<kj::byte> contents(const std::string& path);
  uint64_t syncCount() const { return syncs_; }
  uint64_t bytesRead() const { return bytesRead_; }
  uint64_t bytesWritten() const { return bytesWritten_; }
  uint64_t usedBytes(std::string_view pathPart = {});  // by the files whose path contains it

 private:
  friend class SimFile;
  friend class SimDiskFile;
  friend class SimDirectory;
  friend class SimSinceCell;

  struct Op;  // an operation under way: applied in part if its process is killed meanwhile
  using Names = std::map<std::string, std::shared_ptr<SimFile>>;

  kj::Promise<void> delay();
  kj::Promise<void> syncDelay();
  void rename(std::function<void(Names&)> change);
  // Changes names_ now, and remembers the step for a power cut.
  void flushNames(size_t steps);  // the first ones

  VirtualTime& time_;
  SimRandom& random_;
  uint64_t capacity_ = uint64_t(1) << 40, ballast_ = 0;
  bool copiesOnWrite_ = false;
  bool punches_ = true;
  bool hidesSpace_ = false;
  bool failSyncs_ = false;
  std::string badInode_;
  std::shared_ptr<FlushFaults> faults_ = std::make_shared<FlushFaults>();
  size_t confirmedSteps_ = 0;  // of unsyncedSteps_, by a drive that lies
  uint64_t delayUs_[2] = {5, 60};
  uint64_t syncDelayUs_[2] = {100, 3000};
  uint64_t syncs_ = 0;
  std::function<void()> onStep_;
  uint64_t bytesWritten_ = 0;
  uint64_t bytesRead_ = 0, reads_ = 0, blockingReads_ = 0, punchCount_ = 0;
  std::pair<size_t, size_t> openFilesMax_{SIZE_MAX, SIZE_MAX};
  std::shared_ptr<char> openFiles_ = std::make_shared<char>();  // each open file has a reference
  Names names_;
  Names durableNames_;
  std::vector<std::function<void(Names&)>> unsyncedSteps_;
  std::map<Uuid, Since> memory_;
  std::map<std::string, std::shared_ptr<MemoryKvState>> kvs_;
};

}  // namespace dfs
