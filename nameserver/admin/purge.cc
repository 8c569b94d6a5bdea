// Admin.purge: drops damaged files from history, and leaves their intact versions (J9).

#include "common/base/limits.h"
#include "nameserver/admin/admin.h"
#include "nameserver/cluster/proposer.h"
#include "nameserver/meta/history/past.h"

namespace dfs {
namespace {

struct Purgeable {
  std::vector<meta::PastItem> items;
  uint32_t kept = 0;
};

Purgeable findPurgeable(meta::Store store, capnp::List<schema::Admin::BlockUse>::Reader uses) {
  Purgeable found;
  for (auto use : uses) {
    InodeId ino(use.getIno());
    auto item = meta::holderOf(store, ino);
    if (!item || meta::heldInode(store, ino).nlink != 0 ||
        store.row(ino, use.getIndex()).orDefault(meta::RowRecord()).block.value != use.getBlock())
      continue;
    if (meta::firstPast(store, ino)) {
      ++found.kept;
      continue;
    }
    for (; item && found.items.size() < kPastPerCommandMax;
         item = meta::holderOf(store, ino, item->until - 1))
      found.items.push_back(*item);
  }
  return found;
}

}  // namespace

Task<void> Admin::purge(Ctx<schema::Admin::PurgeParams, schema::Admin::PurgeResults> context) {
  auto uses = context.getParams().getUses();
  KJ_REQUIRE(uses.size() <= kPastPerCommandMax, "too many files in one call");
  co_await sessions_.whenServing();
  co_await replicator_.confirm();
  auto found = findPurgeable(queries_.store(), uses);
  context.getResults().setKept(found.kept);
  if (found.items.empty()) co_return;
  Proposer proposer(env_, replicator_);
  auto command = proposer.command();
  auto ids = command->getRoot<schema::Command>().getDo().initPurge(
      static_cast<unsigned>(found.items.size()));
  for (unsigned i = 0; i < ids.size(); ++i) {
    ids[i].setIno(found.items[i].ino.value);
    ids[i].setUntil(found.items[i].until);
  }
  auto outcome = co_await proposer.propose(kj::mv(command));
  auto answer = outcome->getRoot<schema::Outcome>();
  context.getResults().setErr(answer.getErr());
  context.getResults().setPurged(static_cast<uint32_t>(answer.getCount()));
}

}  // namespace dfs
