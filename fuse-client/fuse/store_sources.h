#pragma once
// The memory from which NOTIFY_STORE copies. That notification can wait for its page indefinitely,
// and cannot be cancelled. But it changes nothing if its source has become unreadable, either by
// mprotect(2) or because the successor of a crashed process has truncated fd() (U9).
//
// Thread: the loop's; any thread may drop a page. Owner: Invalidator.

#include <kj/io.h>

#include <memory>
#include <vector>

namespace dfs {

class StoreSources {
 public:
  StoreSources();

  int fd() const { return file_; }
  std::shared_ptr<void> copyToOwnPage(kj::ArrayPtr<const kj::byte> data);
  // REQUIRES: `data` is no longer than a page.

 private:
  kj::AutoCloseFd file_;
  std::vector<std::weak_ptr<void>> pages_;  // In the order of their offsets in `file_`.
};

}  // namespace dfs
