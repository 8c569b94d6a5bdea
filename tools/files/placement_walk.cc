#include "tools/files/placement_walk.h"

#include "common/text/size_text.h"
#include "fuse-client/paths/descent.h"
#include "fuse-client/paths/tree_iterator.h"

namespace dfs {
namespace {

constexpr size_t kLinkedFilesMax = 1U << 20;

}  // namespace

PlacementWalk::PlacementWalk(Job& job, Operand top) : job_(job), top_(kj::mv(top)) {}

void PlacementWalk::failed(const std::string& path, Errno err) {
  if (!hasVanished(err)) skipped(top_.below(path), errorText(err));
}

Task<void> PlacementWalk::examine(HeldInode file, std::string path) {
  if (isStopped()) co_return;
  auto placement =
      co_await job_.remote().answered(job_.tree().vfs().policies().placement(file->ino));
  if (!placement.ok()) co_return failed(path, placement.err());
  if (placement->misplacedBytes > 0 && file->nlink > 1) {
    if (linked_.contains(file->ino)) co_return;
    if (linked_.size() < kLinkedFilesMax) linked_.insert(file->ino);
  }
  co_await found(file, *placement, top_.below(path));
}

Task<void> PlacementWalk::through(HeldInode top) {
  constexpr size_t kBatchFiles = 256;
  using Next = Outcome<std::optional<TreeIterator::Entry>>;
  TreeIterator entries(job_.tree(), top, DirectoryReader::Entries::AS_SAVED);
  for (bool more = true; more && !isStopped();) {
    std::vector<TreeIterator::Entry> files;
    while (more && files.size() < kBatchFiles) {
      auto next = co_await job_.remote().answered<Next>(entries.next());
      if (!next.ok()) failed(entries.failedPath(), next.err());
      more = !next.ok() || next->has_value();
      if (next.ok() && more && (*next)->spot.inode->isFile()) files.push_back(kj::mv(**next));
    }
    auto each = [this, &files](size_t index) -> kj::Promise<void> {
      return examine(*files[index].spot.inode, files[index].path);
    };
    co_await forEachIndex(files.size(), Descent::kLanes, each);
  }
}

kj::Promise<void> PlacementSurvey::found(HeldInode, FilePlacement placement, Operand) {
  if (placement.bytes > 0) inUse.insert(placement.policy);
  if (placement.misplacedBytes == 0) return kj::READY_NOW;
  ++files;
  bytes += placement.misplacedBytes;
  underReplicatedBytes += placement.underReplicatedBytes;
  unmet.insert(placement.policy);
  return kj::READY_NOW;
}

void PlacementSurvey::skipped(const Operand& name, const std::string& reason) {
  if (unseen++ == 0) firstUnseen_ = name.given + ": " + reason;
}

std::string PlacementSurvey::unseenText() const {
  return entriesText(unseen) + " could not be examined; " + firstUnseen_;
}

std::string PlacementSurvey::misplacedText() const {
  return counted(files, "file", "files") + " (" + sizeText(static_cast<double>(bytes)) + ")";
}

}  // namespace dfs
