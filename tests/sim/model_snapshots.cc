// The model workload's snapshots and directory totals.

#include "fuse-client/vfs/quotas.h"
#include "tests/sim/model_workload.h"
#include "tests/sim/tree_digest.h"

namespace dfs {
namespace {

constexpr size_t kModelSnapshotsMax = 3;

}  // namespace

Task<void> ModelWorkload::onSnapshots(uint32_t client) {
  auto& c = cluster_.client(client);
  if (snapshots_.size() > random_.below(kModelSnapshotsMax)) {
    auto victim = snapshots_.begin() + random_.below(snapshots_.size());
    co_await compareSnapshot(&c, *victim);
    now_ = c.machine + " remove snapshot " + victim->first.name;
    auto err = co_await c.call(c.vfs->snapshots().remove(victim->first.id, {}));
    expect(now_, err, Errno::OK);
    snapshots_.erase(victim);
    co_return;
  }
  auto path = directory();
  auto label = "s" + std::to_string(random_.next());
  now_ = c.machine + " snapshot " + label + " of " + text(path);
  auto top = co_await walk(&c, path);
  if (!expect(now_, top, Errno::OK)) co_return;
  auto made = co_await c.call(c.vfs->snapshots().create(top->ino, label, {}));
  // BUSY: the holders of its leases wait for stores that are down.
  if (made.err() != Errno::BUSY && expect(now_, made, Errno::OK))
    snapshots_.emplace_back(*made, digestOf(*nodeAt(path)));
}

Task<void> ModelWorkload::compareSnapshot(SimClient* c, Taken taken) {
  now_ = c->machine + " read snapshot " + taken.first.name;
  auto found = co_await c->call<Outcome<std::string>>(digestOfSnapshot(*c->vfs, taken.first));
  if (expect(now_, found, Errno::OK) && *found != taken.second)
    journal_.fail(now_ + ": " + *found + ", and not " + taken.second);
}

Task<void> ModelWorkload::compareTotals(SimClient* c) {
  now_ = c->machine + " du";
  auto told = co_await c->call(c->vfs->quotas().usage(kRootInode, Quotas::Freshness::CURRENT));
  if (!expect(now_, told, Errno::OK)) co_return;
  auto other = co_await walk(c, with({}, kDurabilityDirectory));
  if (!expect(now_, other, Errno::OK)) co_return;
  auto below = co_await c->call(c->vfs->quotas().usage(other->ino, Quotas::Freshness::CURRENT));
  if (!expect(now_, below, Errno::OK)) co_return;
  auto found = below->used + Usage{other->allocated, 1};
  std::set<ModelRef> seen;
  for (auto& path : model_.directories()) {
    for (auto& [n, node] : nodeAt(path)->entries) {
      if (!seen.insert(node).second) continue;
      auto attr = co_await walk(c, with(path, n));
      if (expect(now_, attr, Errno::OK)) found = found + Usage{attr->allocated, 1};
    }
  }
  if (told->used == found) co_return;
  // The leader may have corrected holes during the walk (Q9).
  auto again = co_await c->call(c->vfs->quotas().usage(kRootInode, Quotas::Freshness::CURRENT));
  if (again.ok() && again->used.bytes != told->used.bytes) co_return co_await compareTotals(c);
  journal_.fail(kj::str("the totals are ", told->used.bytes, " bytes and ", told->used.inodes,
                        " inodes, and not ", found.bytes, " and ", found.inodes)
                    .cStr());
}

}  // namespace dfs
