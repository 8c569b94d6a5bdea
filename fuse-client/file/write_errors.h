#pragma once
// Who has yet to hear that acknowledged writes to one file were lost (Y11).
//
// Thread: the loop's. Owner: File.
// Invariant: only an fsync clears the error of an open file. A close reports it too, but may be that of a child process.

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
    // Nothing is lost, but these must not go on writing.
    for (auto handle : open) ofHandles_[handle] = Errno::IO;
  }
  Errno of(FileHandle handle) const {
    // What a write through it fails with. One that was opened after the loss may write.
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
    // For other calls than fsync: the handle's own error, or one that nobody has heard of and no handle has.
    auto err = ofHandles_.empty() && !reported_ ? ofFile_ : of(handle);
    reported_ |= err != Errno::OK;
    return err;
  }
  Errno takeForSync(FileHandle handle) {
    // Handle 0 speaks for the file: it reports the errors of all handles, and leaves them.
    auto own = handle == 0 && !ofHandles_.empty() ? ofHandles_.begin()->second : of(handle);
    ofHandles_.erase(handle);
    auto shared = std::exchange(ofFile_, Errno::OK);
    return own != Errno::OK ? own : shared;
  }
  Errno takeForMount(bool isFsync) {
    // For an fsync of the root, or an unmount. The error stays for the file's own fsync.
    if (!(isFsync ? isDueToMount() : unreported())) return Errno::OK;
    reported_ = hasFailedMountSync_ = true;
    return ofHandles_.empty() ? ofFile_ : ofHandles_.begin()->second;
  }
  Errno reportForName() {
    // Before a link or rename (O3). Whoever else has heard of the error may be another program.
    reported_ = true;
    return ofFile_;
  }
  void released(FileHandle handle) { ofHandles_.erase(handle); }
  void discarded() {
    // The contents, by a truncation to 0 or a removal.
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
  Errno ofFile_ = Errno::OK;  // for the next fsync through any handle
  bool reported_ = false;
  bool hasFailedMountSync_ = false;  // the file's error does so once
};

}  // namespace dfs
