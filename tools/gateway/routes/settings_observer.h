#pragma once
// Watches a restore or a move by copying, and gives new directories the settings of the old ones.
//
// Thread: the loop's.
// Owner: the route. The observer outlives its promises, and the tree outlives the observer.

#include "tools/gateway/routes/tree_failures.h"
#include "tools/restore/settings_restorer.h"

namespace dfs::gateway {

class SettingsObserver final : public TreeFailures {
 public:
  SettingsObserver(Tree& tree, const Names& source, const Names& target)
      : TreeFailures(source, target), top_(target.empty() ? "" : pathOf(target)), settings_(tree) {}

  void replacesDirectory(const Successor& directory) override { settings_.add(directory); }
  void ownerNotRestored(uint32_t) override { ++entriesWithNewOwner_; }
  kj::Promise<void> beforeFilling(const Successor& directory) override {
    return settings_.prepare(directory);
  }

  Task<void> restoreSettings();  // Call it after the restore or move.
  void addWarning(Response& response) const;
  // Adds the header DFS-Warning if some settings or owners could not be restored.

 private:
  const std::string top_;
  SettingsRestorer settings_;
  std::string lost_;
  uint64_t entriesWithNewOwner_ = 0;
};

}  // namespace dfs::gateway
