#pragma once
// Tracks the writes and closes of one file that have not yet been reported to the change feed (I4).
//
// Thread: the loop's; a value. Owner: File. `changes` and `losses` are the File's counters, and
// times are bootMs.
// Invariant: a close stays pending until it is reported, unless a write before it was lost.

#include <cstdint>
#include <optional>

namespace dfs {

class WriteReport {
 public:
  struct Close {
    bool followsChange;
    uint64_t atMs;
    uint64_t number;
  };

  void changed(uint32_t losses, uint64_t nowMs) {
    // Records that a program has created, written or truncated the file.
    if (!lossesAtChange_) lossesAtChange_ = losses;
    isChangedSinceClose_ = true;
    lastMs_ = nowMs;
  }
  void closed(uint64_t nowMs) {
    // Records that the file's last writer has closed it.
    close_ = {lossesAtChange_.has_value(), nowMs, ++closes_};
    isChangedSinceClose_ = false;
    lastMs_ = nowMs;
  }
  void discard() {
    close_.reset();
    lossesAtChange_.reset();
  }

  std::optional<Close> pendingClose(uint32_t losses, bool isOpenForWrite) {
    // Returns the close to report. There is none while the file is being written again.
    if (close_ && lossesAtChange_.value_or(losses) != losses && !isChangedSinceClose_) discard();
    if (isChangedSinceClose_ && (isOpenForWrite || lossesAtChange_ != losses)) return std::nullopt;
    return close_;
  }
  void closeReported(const Close& close) {
    if (close.number != closes_) return;
    close_.reset();
    if (!isChangedSinceClose_) lossesAtChange_.reset();
  }

  void noted(uint64_t changes) { notedChanges_ = changes; }
  // Records that a FileNote reports all writes so far.

  bool isNoted(uint64_t changes) const { return notedChanges_ == changes; }
  uint64_t lastMs() const { return lastMs_; }
  // Returns the time of the last change or close, or 0 if it is unknown.

  struct Watched {
    uint64_t version = 0;  // Session::watchedVersion() when `isWatched` was determined.
    bool isWatched = false;
  };
  Watched& watched() { return watched_; }

 private:
  std::optional<uint32_t> lossesAtChange_;
  // `losses` at the first change that no reported close covers.

  bool isChangedSinceClose_ = false;
  std::optional<Close> close_;
  uint64_t closes_ = 0;
  std::optional<uint64_t> notedChanges_;
  uint64_t lastMs_ = 0;
  Watched watched_;
};

}  // namespace dfs
