#include "storaged/block/reloading_disk.h"

#include "common/storage/reload.h"

#include <kj/debug.h>

namespace dfs::block {

Task<Outcome<kj::Own<DiskFile>>> ReloadingDisk::openFirst(std::string name, OpenMode mode) {
  auto file = co_await ForwardingDisk::open(name.c_str(), mode);
  if (!file.ok()) co_return kj::mv(file);
  bool hasPages = (*file)->size() > 0;
  if (hasPages && isStarting_) {
    auto err = co_await reload(**file);
    KJ_REQUIRE(err == Errno::OK, "the store cannot be synced", name.c_str());
  } else if (hasPages) {
    co_await (*file)->evictCleanPages();
  }
  opened_.insert(kj::mv(name));
  co_return kj::mv(file);
}

}  // namespace dfs::block
