#include "storaged/tree/node_cache.h"

namespace dfs::block {

NodePtr NodeCache::find(PageRef ref) {
  auto found = byPage_.find(ref.page);
  if (found == byPage_.end() || (*found->second)->pages().front() != ref) return nullptr;
  recent_.splice(recent_.begin(), recent_, found->second);
  return recent_.front();
}

Task<NodePtr> NodeCache::load(PageRef ref) {
  if (auto node = find(ref)) co_return node;
  auto blob = co_await pages_.read(ref);
  if (!blob) co_return nullptr;
  co_return add(kj::mv(*blob));
}

NodePtr NodeCache::loadNow(PageRef ref) {
  if (auto node = find(ref)) return node;
  auto blob = pages_.readNow(ref);
  return blob ? add(kj::mv(*blob)) : nullptr;
}

NodePtr NodeCache::add(Blob blob) {
  auto node = std::make_shared<const TreeNode>(kj::mv(blob));
  auto page = node->pages().front().page;
  if (auto old = byPage_.find(page); old != byPage_.end()) remove(old->second);
  bytes_ += node->memoryBytes();
  while (bytes_ > bytesMax_ && !recent_.empty()) remove(std::prev(recent_.end()));
  byPage_[page] = recent_.insert(recent_.begin(), node);
  return node;
}

void NodeCache::remove(std::list<NodePtr>::iterator node) {
  bytes_ -= (*node)->memoryBytes();
  byPage_.erase((*node)->pages().front().page);
  recent_.erase(node);
}

}  // namespace dfs::block
