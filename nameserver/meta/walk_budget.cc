#include "nameserver/meta/walk_budget.h"

#include "common/posix/command_traits.h"

#include <algorithm>

namespace dfs::meta {

uint32_t WalkBudget::depthOf(Store& store, InodeId directory) {
  return depths_.of(store, directory, [](InodeId, uint32_t above) { return above + 1; });
}

void WalkBudget::spend(Store& store, InodeId directory) {
  steps_ += std::max(depthOf(store, directory), kFreeDepth) - kFreeDepth;
}

void CommandPacer::add(schema::Command::Reader command) {
  Store store(kv_);
  auto what = command.getDo();
  auto traits = traitsOf(what);
  for (const auto& entry : traits.entries) budget_.spend(store, entry.directory);
  if (traits.inode) {
    auto parent = store.firstParent(*traits.inode);
    budget_.spend(store, parent ? parent : *traits.inode);
  }
  if (what.isCreate() && what.getCreate().getIno() != 0) {
    auto create = what.getCreate();  // later commands use it before it is in the store
    budget_.depths_.set(InodeId(create.getIno()),
                        budget_.depthOf(store, InodeId(create.getParent())) + 1);
  }
}

}  // namespace dfs::meta
