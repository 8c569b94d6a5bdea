#pragma once
// The memory from which NOTIFY_STORE copies. A store can wait for its page indefinitely, and cannot
// be cancelled, but it changes nothing if its source has become unreadable: by mprotect(2), or when
// the successor of a crashed process truncates fd() (U9).
//
// Thread: the loop's; any may drop a page. Owner: Invalidator.

#include <kj/io.h>

#include <memory>
#include <vector>

namespace dfs {

class StoreSources {
 public:
  StoreSources();

  int fd() const { return file_; }
  std::shared_ptr<void> copyToOwnPage(kj::ArrayPtr<const kj::byte> data);  // of at most a page

 private:
  kj::AutoCloseFd file_;
  std::vector<std::weak_ptr<void>> pages_;  // in the file's order
};

}  // namespace dfs
