#include "tools/restore/last_removal.h"

#include <algorithm>
#include <map>
#include <set>

namespace dfs {
namespace {

struct RemovedTree {
  uint32_t remover = 0;    // the process that removed its top
  bool recursive = false;  // that process removed files in it too
  Time began = {};         // its first deletion there
  Time lastCreation = {};

  void add(const PastEntry& entry) {  // newest first
    lastCreation = std::max(lastCreation, entry.since);
    if (remover == 0 || entry.process != remover) return;
    recursive = recursive || entry.attr.kind != schema::Kind::DIRECTORY;
    began = entry.until;
  }

  bool lostEarlier(const PastEntry& entry) const {
    if (recursive && entry.until < began) return true;
    bool isScratch = entry.process != 0 ? entry.temporary : entry.until.sec - entry.since.sec <= 1;
    return isScratch && entry.until < lastCreation;
  }
};

void dropEarlierFromTrees(std::vector<Trash::Item>& items) {
  std::map<std::string, RemovedTree> trees;  // the outermost ones
  auto treeOf = [&trees](const std::string& path) -> RemovedTree* {
    for (auto end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1)) {
      if (auto tree = trees.find(path.substr(0, end)); tree != trees.end()) return &tree->second;
    }
    return nullptr;
  };
  for (auto& [path, entry] : items) {
    if (auto tree = treeOf(path)) {
      tree->add(entry);
    } else if (entry.attr.kind == schema::Kind::DIRECTORY) {
      trees[path].remover = entry.process;
    }
  }
  std::erase_if(items, [&treeOf](auto& item) {
    auto tree = treeOf(item.path);
    return tree != nullptr && tree->lostEarlier(item.entry);
  });
}

void dropTemporaries(std::vector<Trash::Item>& items) {
  // Those of programs that deleted nothing else, unless they are all there is or what was asked for.
  std::set<uint32_t> removers;
  for (auto& [path, entry] : items) {
    if (!entry.temporary || path.empty()) removers.insert(entry.process);
  }
  if (removers.empty()) return;
  std::erase_if(items, [&removers](auto& item) { return !removers.contains(item.entry.process); });
}

void keepLastBurst(std::vector<Trash::Item>& items) {
  auto last = std::adjacent_find(items.begin(), items.end(), [](auto& a, auto& b) {
    return a.entry.until.sec - b.entry.until.sec > kBurstGapSec;
  });
  if (last != items.end()) items.erase(last + 1, items.end());
}

}  // namespace

void keepLastRemoval(std::vector<Trash::Item>& newestFirst) {
  dropEarlierFromTrees(newestFirst);
  dropTemporaries(newestFirst);
  keepLastBurst(newestFirst);
}

}  // namespace dfs
