#include "nameserver/admin/set_aside_status.h"

#include "common/text/size_text.h"
#include "nameserver/meta/block_uses.h"

namespace dfs {
namespace {

constexpr size_t kAffectedFilesNamed = 10;
constexpr size_t kAffectedBlocksLookedUp = 256;

struct AffectedFiles {
  Kv& kv;
  Queries& queries;
  uint64_t blocks = 0;
  uint64_t blocksLookedUp = 0;
  std::set<std::string> paths = {};
  std::string stores = {};

  void add(const std::string& store, const BlockSample& sample) {
    if (sample.count == 0) return;
    blocks += sample.count;
    stores += (stores.empty() ? "" : ", ") + store;
    for (auto block : sample.first) {
      if (paths.size() > kAffectedFilesNamed || blocksLookedUp == kAffectedBlocksLookedUp) return;
      ++blocksLookedUp;
      for (auto& use : blockUses(kv, {block}, kAffectedFilesNamed + 1)) {
        if (use.block != block) break;
        auto found = queries.paths(use.ino);
        if (found.ok() && !found->empty()) paths.insert(found->front());
      }
    }
  }

  bool mayBeMore() const { return paths.size() > kAffectedFilesNamed || blocksLookedUp < blocks; }

  std::string text() const {
    return counted(blocks, "block", "blocks") + " on " + stores + pathsText();
  }

  std::string pathsText() const {
    std::string text;
    size_t named = 0;
    for (auto& path : paths) {
      if (named < kAffectedFilesNamed) text += (named++ == 0 ? ", of " : ", ") + path;
    }
    return text + (mayBeMore() && named != 0 ? " and perhaps others" : "");
  }
};

}  // namespace

void addSetAsideHealth(StoreAccess& cluster, Kv& kv, Queries& queries,
                       std::vector<HealthSentence>& all) {
  AffectedFiles setAside{kv, queries};
  AffectedFiles rolledBack{kv, queries};
  std::string absent;
  for (auto& node : cluster.nodes()) {
    auto& name = cluster.view().nodes.at(node.id).name;
    setAside.add(name, node.setAside);
    if (node.setAside.count != 0 && !node.beating) absent += (absent.empty() ? "" : ", ") + name;
    rolledBack.add(name, node.disk.rolledBack);
  }
  if (setAside.blocks != 0) {
    all.push_back({false, "VERSIONS_SET_ASIDE",
                   "stores that returned late after a power failure have other versions of " +
                       setAside.text(),
                   "these files may lack writes that were synced before the failure",
                   "the other versions take space on those stores until you drop them",
                   "`dfs set-aside ls` lists the files, `dfs set-aside extract DIR` writes out "
                   "their other contents, and `dfs set-aside drop` ends this warning",
                   0});
    all.back().hide(setAside.pathsText());
    if (!absent.empty()) {
      all.back().advice += "; these commands need " + absent +
                           " to be running, and `dfs give-up-disk NAME` declares a disk lost";
    }
  }
  if (!rolledBack.paths.empty() || rolledBack.mayBeMore()) {
    all.push_back({false, "FILES_ROLLED_BACK",
                   "after a power failure, the last write was unreadable and was undone in " +
                       rolledBack.text(),
                   "most likely it had not been synced, but damage looks the same", "",
                   "check the files that `dfs set-aside ls` lists; `dfs set-aside drop` ends this "
                   "notice",
                   0, true});
    all.back().hide(rolledBack.pathsText());
  }
}

}  // namespace dfs
