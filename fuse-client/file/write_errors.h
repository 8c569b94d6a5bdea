#pragma once
// Tracks which callers must still be told that acknowledged writes to one file were lost (Y11).
//
// Thread: the loop's. Owner: File.
// Invariant: only an fsync clears the error of an open file. A close reports the error too, but
// does not clear it, because the close may come from a child process.

#include "fuse-client/vfs/vfs.h"

#include <map>
#include <set>
#include <utility>

namespace dfs {

class WriteErrors {
 public:
  void record(Errno err, const std::set<FileHandle>& open) {
    for (auto handle : open) ofHandles_[handle] = err;
    ofFile_ = err;
    reported_ = hasFailedMountSync_ = false;
  }
  void fence(const std::set<FileHandle>& open) {
    // Makes further writes through these handles fail, although no data was lost.
    for (auto handle : open) ofHandles_[handle] = Errno::IO;
  }
  Errno of(FileHandle handle) const {
    // Returns the error with which writes through the handle fail. A handle that was opened after
    // the loss may write.
    auto found = ofHandles_.find(handle);
    return found == ofHandles_.end() ? Errno::OK : found->second;
  }
  bool any() const { return ofFile_ != Errno::OK || !ofHandles_.empty(); }
  bool anyOfHandles() const { return !ofHandles_.empty(); }
  bool isDueToMount() const {
    return !ofHandles_.empty() || (ofFile_ != Errno::OK && !hasFailedMountSync_);
  }
  bool unreported() const { return ofFile_ != Errno::OK && !reported_; }

  Errno report(FileHandle handle) {
    // Returns the error for a call other than fsync. That is the handle's own error, or the file's
    // if it is unreported and no handle has an error.
    auto err = ofHandles_.empty() && !reported_ ? ofFile_ : of(handle);
    reported_ |= err != Errno::OK;
    return err;
  }
  Errno takeForSync(FileHandle handle) {
    // Handle 0 stands for the file: it reports the error of any handle, without clearing it.
    auto own = handle == 0 && !ofHandles_.empty() ? ofHandles_.begin()->second : of(handle);
    ofHandles_.erase(handle);
    auto shared = std::exchange(ofFile_, Errno::OK);
    return own != Errno::OK ? own : shared;
  }
  Errno takeForMount(bool isFsync) {
    // Returns the error for an fsync of the root or an unmount. The error stays for the file's own
    // fsync.
    if (!(isFsync ? isDueToMount() : unreported())) return Errno::OK;
    reported_ = hasFailedMountSync_ = true;
    return ofHandles_.empty() ? ofFile_ : ofHandles_.begin()->second;
  }
  Errno reportForName() {
    // Returns the error for a link or rename (O3), even if it has been reported, since that report
    // may have gone to another program.
    reported_ = true;
    return ofFile_;
  }
  void released(FileHandle handle) { ofHandles_.erase(handle); }
  void discarded() {
    // Call this when a truncation to 0 or a removal has discarded the contents.
    ofFile_ = Errno::OK;
  }

  void save(schema::ClientState::File::Builder to) const {
    to.setError(ofFile_);
    to.setErrorWasReported(reported_);
    to.setErrorHasFailedMountSync(hasFailedMountSync_);
    fillList(to.initHandleErrors(ofHandles_.size()), ofHandles_, [](auto saved, auto& entry) {
      saved.setHandle(entry.first);
      saved.setError(entry.second);
    });
  }
  void restore(schema::ClientState::File::Reader from) {
    ofFile_ = from.getError();
    reported_ = from.getErrorWasReported();
    hasFailedMountSync_ = from.getErrorHasFailedMountSync();
    for (auto saved : from.getHandleErrors()) ofHandles_[saved.getHandle()] = saved.getError();
  }

 private:
  std::map<FileHandle, Errno> ofHandles_;
  Errno ofFile_ = Errno::OK;  // The next fsync through any handle reports it.
  bool reported_ = false;
  bool hasFailedMountSync_ = false;  // The file's error fails only one sync of the whole mount.
};

}  // namespace dfs
