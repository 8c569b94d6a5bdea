#include "nameserver/session/commands/policy_changes.h"

#include "common/posix/command_traits.h"
#include "nameserver/meta/policy.h"

namespace dfs {

std::vector<InodeId> movedAcrossPolicies(Queries& queries, schema::Command::Reader command) {
  auto store = queries.store();
  if (!command.getDo().isRename() || meta::policyCount(store) == 0 ||
      queries.isAnswered(fromWire(command.getRequest())))
    return {};
  std::vector<InodeId> moved;
  auto add = [&](InodeId from, Bytes name, InodeId to) {
    KJ_IF_MAYBE(found, store.findName(from, name)) {
      if (meta::isInMirror(store, to) && meta::changesPolicy(store, found->entry.ino, from, to))
        moved.push_back(found->entry.ino);
    }
  };
  auto r = command.getDo().getRename();
  InodeId from(r.getFromParent()), to(r.getToParent());
  add(from, r.getFromName(), to);
  if (r.getExchange()) add(to, r.getToName(), from);
  return moved;
}

void RelinkedFiles::add(Queries& queries, schema::Command::Reader command) {
  auto what = command.getDo();
  if (!what.isLink() && !what.isUnlink() && !what.isRename()) return;
  auto store = queries.store();
  if (!meta::hasHadPolicies(store)) return;
  auto remember = [&](InodeId ino) { files_.emplace_back(ino, meta::policyOf(store, ino)); };
  auto traits = traitsOf(what);
  if (traits.inode) return remember(*traits.inode);
  for (auto& entry : traits.entries) {
    KJ_IF_MAYBE(found, store.findName(entry.directory, entry.name)) {
      auto inode = store.inode(found->entry.ino).orDefault({});
      if (inode.kind == schema::Kind::FILE && inode.nlink > 1) remember(inode.ino);
    }
  }
}

void RelinkedFiles::recallChanged(Queries& queries, LeaseService& leases) {
  auto store = queries.store();
  for (auto& [ino, before] : std::exchange(files_, {})) {
    if (leases.table().holder(ino) && meta::policyOf(store, ino) != before) leases.startRecall(ino);
  }
}

}  // namespace dfs
