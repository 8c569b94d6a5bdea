#pragma once
// A disk on which the first open of each file discards the pages that an earlier process has failed
// to write (Y12).
//
// A start relies on what it reads, so the files that it opens are reloaded. Files that are first
// opened later hold nothing unsynced that the index names, and need no sync. Their pages are
// evicted all the same, because ext4 may treat a failed page's extent as written, and lose the next
// write there too.
//
// Thread: the loop's. Owner: StoreParts. It keeps the name of each file that was opened.

#include "common/async/task.h"
#include "common/storage/forwarding_disk.h"

#include <set>
#include <string>

namespace dfs::block {

class ReloadingDisk final : public ForwardingDisk {
 public:
  using ForwardingDisk::ForwardingDisk;

  void endStart() { isStarting_ = false; }

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    if (opened_.contains(name.cStr())) return ForwardingDisk::open(name, mode);
    return openFirst(name.cStr(), mode);
  }
  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    opened_.erase(from.cStr());
    opened_.erase(to.cStr());
    return ForwardingDisk::rename(from, to);
  }

 private:
  Task<Outcome<kj::Own<DiskFile>>> openFirst(std::string name, OpenMode mode);

  bool isStarting_ = true;
  std::set<std::string> opened_;
};

}  // namespace dfs::block
