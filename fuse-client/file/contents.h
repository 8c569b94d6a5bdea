#pragma once
// One file's contents as this mount has them under the lease: block list, size and times, and which of that is not synced or not
// published yet (Y1 to Y4).
//
// Thread: the loop's; a value. Owner: File. Times in ms are bootMs.
// Invariant: without the lease it is empty.

#include "fuse-client/file/block_map.h"
#include "fuse-client/file/write_journal.h"
#include "fuse-client/meta/quota_credits.h"
#include "fuse-client/remote/write_stamps.h"
#include "fuse-client/vfs/vfs.h"

#include <map>
#include <optional>
#include <set>

namespace dfs {

class Contents {
 public:
  BlockMap& map() { return map_; }
  const BlockMap& map() const { return map_; }
  WriteJournal& journal() { return journal_; }
  const WriteJournal& journal() const { return journal_; }
  uint64_t publishedSize() const { return publishedSize_; }
  const Time& mtime() const { return mtime_; }
  bool mtimeDirty() const { return mtimeDirty_; }
  void putInto(Attr& attr) const;
  // All but the size.

  // --- from the name server
  void take(schema::Attr::Reader attr);
  // With the lease. The block list comes separately.
  void takeTimes(schema::Attr::Reader attr);
  void changed(schema::Attr::Reader attr);
  // By a command of this mount, which has published all that it changed.
  void resized(uint64_t size);                  // by such a command
  void discardMtime() { mtimeDirty_ = false; }  // likewise

  // --- writes
  void written(uint64_t nowMs);
  void modified(const Time& at, uint64_t nowMs, bool append = false);
  struct Author {
    uint32_t uid, gid;
    bool operator==(const Author&) const = default;
  };
  void writtenBy(std::optional<Author> author);                 // Null: the writer is not known.
  std::optional<Author> soleAuthor() const { return author_; }  // of all writes under this lease
  Time nextMtime(const Time& now) const;
  uint64_t storeWrites() const { return storeWrites_; }          // answered so far
  void addWritten(Written written, uint64_t storeWritesBefore);  // as counted when it was sent
  bool hasUnsyncedOutside(ChainId chain) const;
  void addReplaced(BlockId block) { replaced_.push_back(block); }
  // A block that has left its row. Unless it was published, it is deleted after the next publish.
  std::vector<BlockId> unpublishedBlocks() const;
  InodeId quota() const { return quota_; }  // the nearest; 0: none
  void setQuota(InodeId quota) { quota_ = quota; }
  StoragePolicy policy() const { return policy_; }  // of its new blocks
  void setPolicy(StoragePolicy policy) { policy_ = policy; }
  void addCharge(QuotaCharge charge);  // of a write that is done; it ends with the next publish
  bool isCharged() const { return !charges_.empty(); }

  // --- the first block, while it may still move because the file grows (J3)
  void setProvisional(BlockId block) { provisional_ = block; }  // until a publish begins
  bool isProvisional() const {
    return provisional_ != BlockId() && provisional_ == map_.blockOf(0);
  }
  void abandonProvisional(uint64_t epoch);
  // Before its copy enters the row. It was read in that epoch of its chain or an earlier one, so the
  // copy has all writes of that epoch, and they need no sync. REQUIRES: isProvisional()

  // --- sync and publish
  bool onlyOverwritten() const { return map_.dirty().empty() && map_.size() == publishedSize_; }
  bool dirty() const {
    return dataDirty_ || mtimeDirty_ || !onlyOverwritten() || !unsynced_.empty() ||
           !syncing_.empty();
  }
  uint64_t dirtySinceMs() const { return dirtySinceMs_; }
  void restartDirtyTimer(uint64_t nowMs) { dirtySinceMs_ = dirty() ? nowMs : 0; }
  std::set<ChainId> unsyncedChains() const;
  std::vector<ChainId> beginSync();  // of the writes so far. One at a time; it may be abandoned
  bool endSync(const SyncStamps& synced);  // false: some of them are lost (Y3)
  bool mayHaveLostWrites(const View& view, ChainId chain = {}) const;
  // That chain, or by default any, has changed since a write to it that is not synced.

  struct Publish {
    // The state when a publish began. Later writes belong to the next one.
    struct Row {
      uint64_t index;
      FileRow row;
    };
    std::vector<Row> rows;
    std::vector<BlockId> replaced;
    uint64_t journalMark;
    uint64_t size;
    Time mtime;
    bool setMtime, appendsOnly, dataDirty;
    std::vector<QuotaCharge> charges;
    std::optional<uint64_t> changes = {};  // File::changes(), if none was in progress
  };
  Publish beginPublish();
  void sendingPart(uint64_t size, const Time& mtime);
  void publishedPart(uint64_t size) { publishedSize_ = size; }
  void failPublish(Publish& publish);
  bool endPublish(const Publish& publish, const Time& mtime);
  // mtime: as the name server has it now. True: it has corrected ours.

  bool metadataDurable() const { return metadataDurable_; }
  // An fsync has put name, block list and size on the name server's disk, and only publishing has changed them since.
  void setMetadataDurable(bool durable) { metadataDurable_ = durable; }
  bool hasPublishedWrite() const { return hasPublishedWrite_; }  // its mtime, under this lease

  struct Baseline {
    // What this mount has last published or sent. A replay compares the file with it (S8).
    uint64_t size = 0, sentSize = 0;
    Time mtime, ctime, sentMtime;
    bool mtimeDirty = false;
    bool operator==(const Baseline&) const = default;
    bool matches(const Contents& now) const;  // by size and mtime
  };
  Baseline baseline() const;
  void restore(const Baseline& baseline, uint32_t blockBytes);
  // After a crash, and after the journal. The block list stays unknown.

 private:
  BlockMap map_;
  WriteJournal journal_;
  uint64_t allocatedBase_ = 0;  // before what map_.allocatedDelta() says
  uint64_t publishedSize_ = 0;
  Time publishedMtime_, knownCtime_;  // the latter as of the last takeTimes()
  bool hasPublishedWrite_ = false;
  uint64_t sentSize_ = 0;  // with sentMtime_: of the last publish, whose reply may not have come
  Time sentMtime_;
  Time mtime_;
  bool mtimeDirty_ = false;
  bool mtimeSet_ =
      false;  // by a program (it lies after the ctime): the next write's may be earlier
  bool dataDirty_ = false;  // written since the last publish, rows and size perhaps unchanged
  std::optional<bool> appendsOnly_;  // of the changes under this lease; none: there was none
  std::optional<Author> author_;
  bool hasWrites_ = false;
  uint64_t dirtySinceMs_ = 0;
  std::map<WriteStamp, uint64_t> unsynced_, syncing_;  // to the number of its last write
  uint64_t storeWrites_ = 0;
  std::vector<BlockId> replaced_;
  bool metadataDurable_ = false;
  InodeId quota_;
  StoragePolicy policy_;
  BlockId provisional_;
  std::vector<QuotaCharge> charges_;
};

}  // namespace dfs
