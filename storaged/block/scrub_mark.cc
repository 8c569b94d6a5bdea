#include "storaged/block/scrub_mark.h"

namespace dfs {
namespace {

constexpr const char* kScrubMarkFile = "unverified";

}  // namespace

Task<bool> hasScrubMark(Disk& disk) {
  auto file = co_await disk.open(kScrubMarkFile, OpenMode::MUST_EXIST);
  co_return file.err() != Errno::NO_ENT;
}

Task<Errno> setScrubMark(Disk& disk) {
  auto file = co_await disk.open(kScrubMarkFile, OpenMode::CREATE);
  if (!file.ok()) co_return file.err();
  co_return co_await disk.syncDirectory("");
}

Task<void> clearScrubMark(Disk& disk) {
  (void)co_await disk.remove(kScrubMarkFile);
}

}  // namespace dfs
