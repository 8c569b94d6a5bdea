#include "nameserver/session/leases/durable_versions.h"

#include "nameserver/meta/stored_versions.h"

#include <kj/debug.h>

#include <utility>

namespace dfs {
namespace {

// Clients order the counts of one `term`, and a command's count is above a leader's later ones.
constexpr uint64_t kTermOfCommands = uint64_t(1) << 62;

uint64_t dataEpochOf(Queries& queries, const Holders& holders) {
  if (!holders.active()) return 0;
  auto store = queries.store();
  return meta::dataEpoch(store);
}

}  // namespace

DurableVersions::DurableVersions(Queries& queries, Holders& holders, LeaseTable& leases,
                                 DataVersions& versions)
    : queries_(queries),
      holders_(holders),
      leases_(leases),
      versions_(versions),
      epoch_(dataEpochOf(queries, holders)) {
  holders.setVersionSource([&versions](InodeId ino) { return versions.countOf(ino); });
  for (auto& holder : holders.inherited()) {
    if (!holder.lock) olderLeases_.insert(holder.ino);
  }
}

void DurableVersions::toWire(InodeId ino, schema::DataVersion::Builder to) {
  versions_.toWire(ino, to);
  auto epoch = dataEpochOf(queries_, holders_);
  if (epoch == 0) return;
  auto store = queries_.store();
  if (!holders_.mayHaveWriter(ino)) to.setCount(meta::storedDataVersion(store, ino));
  bool isFromCommand = (to.getCount() & meta::kFromStateMachine) != 0;
  to.setTerm(isFromCommand ? epoch | kTermOfCommands : epoch);
}

void DurableVersions::leaseEnded(InodeId ino) {
  followEpoch();
  if (olderLeases_.erase(ino) != 0) versions_.moved(ino);
  versions_.leaseEnded(ino);
}

void DurableVersions::tick() {
  KJ_REQUIRE(!versions_.runsOutOfCounts(), "this term has used up its data versions");
  followEpoch();
}

void DurableVersions::followEpoch() {
  auto epoch = dataEpochOf(queries_, holders_);
  if (std::exchange(epoch_, epoch) == epoch) return;
  for (auto ino : leases_.allHeld(InodeId(), leases_.size())) olderLeases_.insert(ino);
}

}  // namespace dfs
