#include "fuse-client/fuse/store_sources.h"

#include <kj/debug.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace dfs {

StoreSources::StoreSources() : file_(memfd_create("dfs-stores", MFD_CLOEXEC)) {
  if (file_ == nullptr) KJ_FAIL_SYSCALL("memfd_create", errno);
}

std::shared_ptr<void> StoreSources::copyToOwnPage(kj::ArrayPtr<const kj::byte> data) {
  KJ_REQUIRE(data.size() <= static_cast<size_t>(getpagesize()));
  auto unused = std::ranges::find_if(pages_, [](auto& page) { return page.expired(); });
  if (unused == pages_.end()) unused = pages_.emplace(unused);
  off_t offset = (unused - pages_.begin()) * getpagesize();
  KJ_SYSCALL(pwrite(file_, data.begin(), data.size(), offset));
  void* start = mmap(nullptr, data.size(), PROT_READ, MAP_SHARED | MAP_POPULATE, file_, offset);
  if (start == MAP_FAILED) KJ_FAIL_SYSCALL("mmap", errno);
  std::shared_ptr<void> page(start, [bytes = data.size()](void* own) { munmap(own, bytes); });
  *unused = page;
  return page;
}

}  // namespace dfs
