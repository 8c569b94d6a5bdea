#pragma once
// One file's contents as this mount has them under the lease: block list, size and times, and which
// of these are not yet synced or published (Y1 to Y4). To publish is to commit them at the name
// server.
//
// Thread: the loop's; a value. Owner: File. Times in ms are bootMs.
// Invariant: without the lease, the object is empty.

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
  // Copies the times and the allocated bytes into `attr`, but not the size.

  // --- from the name server
  void take(schema::Attr::Reader attr);
  // Takes the attributes that came with the lease. The block list comes separately.

  void takeTimes(schema::Attr::Reader attr);
  void changed(schema::Attr::Reader attr);
  // Takes the attributes after a command of this mount, which has published all that it changed.

  void resized(uint64_t size);  // Takes the size after such a command.
  void discardMtime() { mtimeDirty_ = false; }
  // Drops an unpublished mtime, which such a command has superseded.

  // --- writes
  void written(uint64_t nowMs);
  void modified(const Time& at, uint64_t nowMs, bool append = false);
  struct Author {
    uint32_t uid, gid;
    bool operator==(const Author&) const = default;
  };
  void writtenBy(std::optional<Author> author);  // Null: the writer is not known.
  std::optional<Author> soleAuthor() const { return author_; }
  // Returns the author of all writes under this lease, if they have the same one.

  Time nextMtime(const Time& now) const;
  uint64_t storeWrites() const { return storeWrites_; }
  // Returns how many writes the stores have answered so far.

  void addWritten(Written written, uint64_t storeWritesBefore);
  // Records an answered write. `storeWritesBefore` is storeWrites() from when it was sent.

  bool hasUnsyncedOutside(ChainId chain) const;
  void addReplaced(BlockId block) { replaced_.push_back(block); }
  // Records a block that has left the block map. Unless the block was published, it is deleted
  // after the next publish.

  std::vector<BlockId> unpublishedBlocks() const;
  InodeId quota() const { return quota_; }  // Returns the nearest directory with a quota, or 0.
  void setQuota(InodeId quota) { quota_ = quota; }
  StoragePolicy policy() const { return policy_; }  // Returns the policy for the file's new blocks.
  void setPolicy(StoragePolicy policy) { policy_ = policy; }
  void addCharge(QuotaCharge charge);
  // Keeps the quota charge of a finished write until the next publish.

  bool isCharged() const { return !charges_.empty(); }

  // --- the first block, while it may still move because the file grows (J3)
  void setProvisional(BlockId block) { provisional_ = block; }
  // The block stays provisional until a publish begins.

  bool isProvisional() const {
    return provisional_ != BlockId() && provisional_ == map_.blockOf(0);
  }
  void abandonProvisional(uint64_t epoch);
  // Call this before the block's copy enters the block map. The block was read in `epoch` of its
  // chain or an earlier one, so the copy has all writes of that epoch, and they need no sync.
  // REQUIRES: isProvisional()

  // --- sync and publish
  bool onlyOverwritten() const { return map_.dirty().empty() && map_.size() == publishedSize_; }
  bool dirty() const {
    return dataDirty_ || mtimeDirty_ || !onlyOverwritten() || !unsynced_.empty() ||
           !syncing_.empty();
  }
  uint64_t dirtySinceMs() const { return dirtySinceMs_; }
  void restartDirtyTimer(uint64_t nowMs) { dirtySinceMs_ = dirty() ? nowMs : 0; }
  std::set<ChainId> unsyncedChains() const;
  std::vector<ChainId> beginSync();
  // Begins a sync of the writes so far, and returns their chains. Only one sync runs at a time, and
  // it may be abandoned.

  bool endSync(const SyncStamps& synced);  // Returns false if some of the writes are lost (Y3).
  bool mayHaveLostWrites(const View& view, ChainId chain = {}) const;
  // Returns whether `chain`, or by default any chain, has changed its epoch since an unsynced write
  // to it.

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
    std::optional<uint64_t> changes = {};
    // The value of File::changes(), if no change was in progress.
  };
  Publish beginPublish();
  void sendingPart(uint64_t size, const Time& mtime);
  void publishedPart(uint64_t size) { publishedSize_ = size; }
  void failPublish(Publish& publish);
  bool endPublish(const Publish& publish, const Time& mtime);
  // `mtime` is the file's mtime at the name server after the publish. Returns true if the name
  // server has corrected this mount's mtime.

  bool metadataDurable() const { return metadataDurable_; }
  // Returns whether an fsync has put the name, block list and size on the name server's disk, and
  // only publishes have changed them since.

  void setMetadataDurable(bool durable) { metadataDurable_ = durable; }
  bool hasPublishedWrite() const { return hasPublishedWrite_; }
  // Returns whether the mtime of a write has been published under this lease.

  struct Baseline {
    // What this mount has last published or sent. A replay compares the file with it (S8).
    uint64_t size = 0, sentSize = 0;
    Time mtime, ctime, sentMtime;
    bool mtimeDirty = false;
    bool operator==(const Baseline&) const = default;
    bool matches(const Contents& now) const;  // Compares size and mtime.
  };
  Baseline baseline() const;
  void restore(const Baseline& baseline, uint32_t blockBytes);
  // Restores the state after a crash. The journal must be restored first. The block list stays
  // unknown.

 private:
  BlockMap map_;
  WriteJournal journal_;
  uint64_t allocatedBase_ = 0;  // The allocated bytes, without map_.allocatedDelta().
  uint64_t publishedSize_ = 0;
  Time publishedMtime_, knownCtime_;  // knownCtime_ is as of the last takeTimes().
  bool hasPublishedWrite_ = false;
  uint64_t sentSize_ = 0;
  // This and sentMtime_ are from the last publish, whose reply may not have come.

  Time sentMtime_;
  Time mtime_;
  bool mtimeDirty_ = false;
  bool mtimeSet_ = false;
  // A program has set the mtime, which lies after the ctime. So the next write's mtime may be
  // earlier.

  bool dataDirty_ = false;
  // The file was written since the last publish, even if its block list and size are unchanged.

  std::optional<bool> appendsOnly_;
  // Whether all changes under this lease were appends. It is unset if there was no change.

  std::optional<Author> author_;
  bool hasWrites_ = false;
  uint64_t dirtySinceMs_ = 0;
  std::map<WriteStamp, uint64_t> unsynced_, syncing_;
  // These map each stamp to the number of the last write with that stamp.

  uint64_t storeWrites_ = 0;
  std::vector<BlockId> replaced_;
  bool metadataDurable_ = false;
  InodeId quota_;
  StoragePolicy policy_;
  BlockId provisional_;
  std::vector<QuotaCharge> charges_;
};

}  // namespace dfs
