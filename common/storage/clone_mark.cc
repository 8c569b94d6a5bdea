#include "common/storage/clone_mark.h"

namespace dfs {
namespace {

[[noreturn]] void refuseClone() {
  KJ_FAIL_REQUIRE(
      "this data directory is a clone: another daemon was running with the same identity. If that "
      "one is lost for good, remove the file `cloned` to use this older copy");
}

}  // namespace

Task<void> markAsClone(Disk& disk) {
  auto file = co_await disk.open(kCloneMark, OpenMode::CREATE);
  if (file.ok()) (void)co_await disk.syncDirectory("");
  refuseClone();
}

Task<void> refuseIfMarked(Disk& disk) {
  auto file = co_await disk.open(kCloneMark, OpenMode::MUST_EXIST);
  if (file.ok()) refuseClone();
}

}  // namespace dfs
