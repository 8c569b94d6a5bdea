#include "fuse-client/meta/net_effect.h"

#include <algorithm>
#include <map>

namespace dfs {

NetEffect netEffectOf(std::vector<LoggedCommand> queue) {
  struct NewInode {
    size_t creation;
    size_t position;  // of its creation, or of its last move into another directory
    bool isRemoved = false;
  };
  std::map<InodeId, NewInode> made;
  std::vector<size_t> kept;
  NetEffect net;
  for (size_t i = 0; i < queue.size(); ++i) {
    auto& step = queue[i];
    auto what = step.root().getDo();
    if (what.isCreate()) made.emplace(step.subject, NewInode{i, i});
    if (auto replaced = made.find(step.replaced); replaced != made.end())
      replaced->second.isRemoved = true;
    auto subject = made.find(step.subject);
    if (!what.isUnlink() && !what.isRename()) {
      kept.push_back(i);
    } else if (subject == made.end()) {
      net.dropped.push_back(kj::mv(step));
    } else if (what.isUnlink()) {
      subject->second.isRemoved = true;
    } else {
      auto create = queue[subject->second.creation].root().getDo().getCreate();
      auto rename = what.getRename().asReader();
      if (create.getParent() != rename.getToParent()) subject->second.position = i;
      create.setParent(rename.getToParent());
      create.setName(rename.getToName());
    }
  }
  auto inodeOf = [&](size_t i) {
    auto found = made.find(queue[i].subject);
    return found == made.end() ? NewInode{i, i} : found->second;
  };
  std::erase_if(kept, [&](size_t i) { return inodeOf(i).isRemoved; });
  std::ranges::stable_sort(kept, {}, [&](size_t i) { return std::max(i, inodeOf(i).position); });
  for (auto i : kept) net.steps.push_back(kj::mv(queue[i]));
  return net;
}

}  // namespace dfs
