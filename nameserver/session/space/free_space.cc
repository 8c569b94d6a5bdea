#include "nameserver/session/space/free_space.h"

#include "nameserver/meta/policy_records.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs {

FreeSpace::FreeSpace(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
                     GracePeriod& grace, QuotaService& quotas, TailTrimmer& tails,
                     OrphanReaper& reaper, const OldDataMeter& meter)
    : queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      grace_(grace),
      quotas_(quotas),
      tails_(tails),
      reaper_(reaper),
      meter_(meter),
      expiry_(env, queries, replicator, cluster, [this]() { return bytesOfRemoved(); }) {}

Task<void> FreeSpace::expireHistory() {
  co_await grace_.whenOver();
  co_await expiry_.run();
}

uint64_t FreeSpace::bytesOfRemoved() {
  auto store = queries_.store();
  if (!queries_.trims(InodeId(), 1).empty() || meta::uncollectedSnapshot(store) != 0)
    return cluster_.space(StoragePolicy()).bytes;
  return queries_.counts().reclaimBlocks * kBlockBytes + tails_.bytesExpected() +
         reaper_.bytesExpected();
}

uint64_t FreeSpace::bytesReclaimable() {
  auto space = cluster_.space(StoragePolicy());
  return std::min(meter_.reclaimable(expiry_.bytesThatGiveWay()),
                  space.bytes - std::min(space.bytes, space.bytesFree));
}

Task<Errno> FreeSpace::statfs(CallOrigin caller, Rpc::StatfsParams::Reader params,
                              Rpc::StatfsResults::Builder results) {
  constexpr uint64_t kInodesMax = uint64_t(1) << 40;
  co_await grace_.admit(caller);
  co_await replicator_.confirm();
  auto store = queries_.store();
  auto policy = fromWire(params.getPolicy());
  if (!policy.isValid()) co_return Errno::INVAL;
  if (policy.isDefault()) policy = meta::policyOf(store, InodeId(params.getIno()));
  auto space = cluster_.space(policy);
  if (!space.settled) co_return Errno::AGAIN;
  auto counts = queries_.counts();
  auto stat = results.initStat();
  if (!policy.isDefault()) toWire(policy, stat.initPolicy());
  stat.setBytes(space.bytes);
  stat.setBytesFree(space.bytesFree);
  stat.setBytesPast(expiry_.bytesThatGiveWay(policy.storageClass) + bytesOfRemoved() +
                    space.bytesJustDeleted);
  stat.setInodes(kInodesMax);
  stat.setInodesFree(kInodesMax - std::min(kInodesMax, counts.inodes));
  stat.setNameBytesMax(kNameBytesMax);
  KJ_IF_MAYBE(cluster, queries_.cluster()) {
    stat.setBlockBytes(cluster->blockBytes);
  }
  quotas_.narrow(InodeId(params.getIno()), stat);
  co_return Errno::OK;
}

}  // namespace dfs
