#include "storaged/tree/tree_update.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr size_t kNodeBytes = kPagePayloadBytes - 1;  // for entries; a single one may take more
constexpr size_t kUnderfullBytes = kNodeBytes / 4;
constexpr size_t kStagedPagesMax = 256;
constexpr size_t kEntriesPerSlice = 16'384;

size_t storedBytesOf(const std::vector<TreeEntry>& entries) {
  size_t bytes = 0;
  for (const auto& entry : entries) bytes += entry.storedBytes();
  return bytes;
}

std::vector<TreeEntry> mergeChanges(std::vector<TreeEntry> old,
                                    std::span<const TreeChange> changes) {
  std::vector<TreeEntry> merged;
  auto next = old.begin();
  for (const auto& change : changes) {
    for (; next != old.end() && next->key <= change.key; ++next) {
      if (next->key != change.key) merged.push_back(kj::mv(*next));
    }
    if (*change.value) merged.push_back({change.key, **change.value});
  }
  std::move(next, old.end(), std::back_inserter(merged));
  return merged;
}

size_t countBelow(std::span<const TreeChange> changes, std::string_view key) {
  auto isBelow = [key](const TreeChange& change) { return change.key < key; };
  return std::partition_point(changes.begin(), changes.end(), isBelow) - changes.begin();
}

}  // namespace

TreeUpdate::TreeUpdate(kj::Timer& timer, MirroredPages& pages, NodeCache& cache, UsedPages& used)
    : pages_(pages), cache_(cache), used_(used), budget_(timer, kEntriesPerSlice) {}

void TreeUpdate::Run::append(Entries more) {
  bytes += storedBytesOf(more);
  std::move(more.begin(), more.end(), std::back_inserter(entries));
}

Task<Outcome<PageRef>> TreeUpdate::apply(PageRef root, std::span<const TreeChange> changes) {
  uint8_t level = 0;
  Entries entries;
  if (root.page == 0) {
    entries = mergeChanges({}, changes);
  } else {
    auto node = co_await cache_.load(root);
    if (node != nullptr) level = node->level();
    entries = co_await takeApart(root, changes);
  }
  if (err_ != Errno::OK) co_return err_;
  if (entries.empty()) co_return PageRef();
  while (level == 0 || entries.size() > 1) {
    Run run;
    run.append(std::exchange(entries, {}));
    pack(run, level++, 0, entries);
  }
  co_return decodeChild(entries[0].value).first;
}

Task<TreeUpdate::Entries> TreeUpdate::takeApart(PageRef ref, std::span<const TreeChange> changes) {
  auto node = co_await cache_.load(ref);
  if (node == nullptr) err_ = Errno::CORRUPT;
  if (err_ != Errno::OK) co_return Entries();
  for (auto page : node->pages()) replaced.push_back(page.page);
  if (node->level() > 0 && !changes.empty()) co_return co_await rewriteChildren(node, changes);
  if (budget_.exhausts(node->size() + changes.size())) co_await budget_.pause();
  co_return mergeChanges(node->entries(), changes);
}

Task<TreeUpdate::Entries> TreeUpdate::rewriteChildren(NodePtr branch,
                                                      std::span<const TreeChange> changes) {
  auto level = static_cast<uint8_t>(branch->level() - 1);
  Entries children;
  Run run;
  for (size_t i = 0; i < branch->size() && err_ == Errno::OK; ++i) {
    auto own =
        i + 1 == branch->size() ? changes : changes.first(countBelow(changes, branch->key(i + 1)));
    changes = changes.subspan(own.size());
    if (own.empty() && (run.bytes == 0 || run.bytes >= kUnderfullBytes)) {
      pack(run, level, 0, children);
      children.push_back({std::string(branch->key(i)), std::string(branch->value(i))});
      continue;
    }
    auto entries = co_await takeApart(branch->child(i), own);
    auto bytes = storedBytesOf(entries);
    // While the run is empty, the last child is one that has stayed as it was.
    if (run.bytes == 0 && !children.empty() && bytes > 0 &&
        (bytes > kNodeBytes || bytes < kUnderfullBytes)) {
      auto left = decodeChild(children.back().value);
      if (left.bytes < kNodeBytes - kUnderfullBytes) {
        children.pop_back();
        auto more = co_await takeApart(left.first, {});
        run.append(kj::mv(more));
      }
    }
    run.append(kj::mv(entries));
    pack(run, level, 2 * kNodeBytes, children);
    if (err_ == Errno::OK && pages_.stagedPages() >= kStagedPagesMax)
      err_ = co_await pages_.flush();
  }
  pack(run, level, 0, children);
  co_return kj::mv(children);
}

void TreeUpdate::pack(Run& run, uint8_t level, size_t bytesLeftMax, Entries& parent) {
  // Full nodes, but the last two share their entries if one would be less than half full. Unless all is packed, an entry is left.
  while (run.bytes > bytesLeftMax && (bytesLeftMax == 0 || run.entries.size() > 1)) {
    bool balances = run.bytes > kNodeBytes && run.bytes < kNodeBytes * 3 / 2;
    auto goal = balances ? run.bytes / 2 : kNodeBytes;
    Entries entries;
    size_t bytes = 0;
    do {
      bytes += run.entries.front().storedBytes();
      entries.push_back(kj::mv(run.entries.front()));
      run.entries.pop_front();
    } while (!run.entries.empty() && bytes < goal &&
             bytes + run.entries.front().storedBytes() <= kNodeBytes);
    run.bytes -= bytes;
    parent.push_back(write(level, entries));
  }
}

TreeEntry TreeUpdate::write(uint8_t level, const Entries& entries) {
  Blob blob{TreeNode::encode(level, kj::arrayPtr(entries.data(), entries.size())), {}};
  std::vector<uint32_t> numbers((blob.bytes.size() + kPagePayloadBytes - 1) / kPagePayloadBytes);
  for (auto& number : numbers) taken.push_back(number = used_.take());
  blob.pages = pages_.stage(blob.bytes, numbers);
  ChildRef ref{blob.pages.front(),
               static_cast<uint16_t>(std::min<size_t>(blob.bytes.size(), kPageBytes))};
  cache_.add(kj::mv(blob));
  return {entries.front().key, encode(ref)};
}

}  // namespace dfs::block
