#include "nameserver/session/leases/directory_watches.h"

#include <utility>

namespace dfs {

void DirectoryWatches::add(SessionId id, InodeId directory) {
  if (directories_[id].insert(directory.value).second) watchers_[directory.value].push_back(id);
}

void DirectoryWatches::removeAll(SessionId id) {
  auto own = directories_.extract(id);
  if (own.empty()) return;
  for (auto directory : own.mapped()) {
    auto found = watchers_.find(directory);
    std::erase(found->second, id);
    if (found->second.empty()) watchers_.erase(found);
  }
}

size_t DirectoryWatches::countOf(SessionId id) const {
  auto own = directories_.find(id);
  return own == directories_.end() ? 0 : own->second.size();
}

InodeId DirectoryWatches::watchedThrough(SessionId id, InodeId file, InodeId directory) {
  auto own = directories_.find(id);
  if (own == directories_.end() || isExcluded(file)) return {};
  if (!directory) directory = directoryOf_(file);
  return own->second.contains(directory.value) ? directory : InodeId();
}

std::vector<SessionId> DirectoryWatches::watchersOf(InodeId file) {
  if (watchers_.empty() || isExcluded(file)) return {};
  auto found = watchers_.find(directoryOf_(file).value);
  return found == watchers_.end() ? std::vector<SessionId>() : found->second;
}

void DirectoryWatches::exclude(InodeId file) {
  if (excluded_.size() >= kExcludedMin) excludedBefore_ = std::exchange(excluded_, {});
  excluded_.insert(file.value);
}

bool DirectoryWatches::isExcluded(InodeId file) const {
  return excluded_.contains(file.value) || excludedBefore_.contains(file.value);
}

}  // namespace dfs
