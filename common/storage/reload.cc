#include "common/storage/reload.h"

#include <kj/debug.h>

namespace dfs {

Task<Errno> reload(DiskFile& file) {
  auto err = co_await file.sync();
  if (err != Errno::OK) {
    KJ_LOG(WARNING, "the disk has failed a write: what it has not stored is discarded");
    err = co_await file.sync();
  }
  co_await file.evictCleanPages();
  co_return err;
}

Task<Outcome<kj::Own<DiskFile>>> openReloaded(Disk& disk, kj::StringPtr name) {
  auto file = co_await disk.open(name, OpenMode::MUST_EXIST);
  if (file.ok()) (void)co_await reload(**file);
  co_return kj::mv(file);
}

}  // namespace dfs
