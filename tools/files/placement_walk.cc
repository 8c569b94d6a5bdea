#include "tools/files/placement_walk.h"

#include "common/text/size_text.h"

namespace dfs {
namespace {

constexpr size_t kLinkedFilesMax = 1U << 20;

}  // namespace

PlacementWalk::PlacementWalk(Job& job, Operand top)
    : job_(job), top_(kj::mv(top)), descent_(job.tree(), deaf_) {}

void PlacementWalk::failed(const std::string& path, Errno err) {
  if (!hasVanished(err)) skipped(top_.below(path), errorText(err));
}

Task<Errno> PlacementWalk::examine(HeldInode file, std::string path) {
  if (!file.isFile() || isStopped()) co_return Errno::OK;
  auto placement =
      co_await job_.remote().answered(job_.tree().vfs().policies().placement(file->ino));
  if (!placement.ok()) {
    failed(path, placement.err());
    co_return Errno::OK;
  }
  if (placement->misplacedBytes > 0 && file->nlink > 1) {
    if (linked_.contains(file->ino)) co_return Errno::OK;
    if (linked_.size() < kLinkedFilesMax) linked_.insert(file->ino);
  }
  co_await found(file, *placement, top_.below(path));
  co_return Errno::OK;
}

Task<void> PlacementWalk::descend(HeldInode directory, std::string path, uint32_t depth) {
  if (depth > kTreeDepthMax) co_return failed(path, Errno::NAME_TOO_LONG);
  Descent::Visit visit = [this](const TreeEntry& entry, const std::string& inner) {
    return kj::Promise<Errno>(examine(entry.inode, inner));
  };
  DirectoryReader reader(job_.tree(), directory, DirectoryReader::Entries::AS_SAVED);
  while (!isStopped()) {
    auto page = co_await job_.remote().answered<Outcome<std::vector<TreeEntry>>>(reader.next());
    if (!page.ok()) co_return failed(path, page.err());
    if (page->empty()) co_return;
    auto directories = co_await descent_.visitFiles(kj::mv(*page), path, visit);
    for (auto& inner : directories)
      co_await descend(inner.inode, std::string(path).append("/").append(inner.name), depth + 1);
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
