#pragma once
// Wires the objects that serve clients at the leader, and routes each RPC to its handler.
// README.md lists them.
//
// Thread: the loop's. Owner: Leader, for one term; dropping it fails every call in flight.
// Invariant: a reply leaves only when the log lists what it grants (S9).

#include "nameserver/blocks/block_surveys.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/session/background_work.h"
#include "nameserver/session/base/fair_queue.h"
#include "nameserver/session/calls/block_maps.h"
#include "nameserver/session/calls/change_service.h"
#include "nameserver/session/calls/client_recovery.h"
#include "nameserver/session/calls/command_audit.h"
#include "nameserver/session/calls/history_service.h"
#include "nameserver/session/calls/integrity_service.h"
#include "nameserver/session/calls/limit_service.h"
#include "nameserver/session/calls/metadata_reads.h"
#include "nameserver/session/calls/policy_service.h"
#include "nameserver/session/calls/session_lifecycle.h"
#include "nameserver/session/calls/storage_calls.h"
#include "nameserver/session/commands/command_pipeline.h"
#include "nameserver/session/commands/ordered_commands.h"
#include "nameserver/session/reports.h"
#include "nameserver/session/snapshots/offsite_service.h"
#include "nameserver/session/snapshots/snapshot_service.h"
#include "nameserver/session/space/free_space.h"

namespace dfs {

class Sessions final : private kj::TaskSet::ErrorHandler {
 public:
  Sessions(Env& env, Queries& queries, Replicator& replicator, ChangeLog& changes, Cluster& cluster,
           BlockSurveys& surveys, uint64_t predecessorMs = 0);
  // predecessorMs: bootMs; no earlier leader has extended a right that began later (S10). 0: it may have just now.
  ~Sessions() noexcept(false);
  KJ_DISALLOW_COPY(Sessions);

  schema::NameServer::Client nameServer(uint64_t connection, const RpcCaller& caller = {});
  // For one connection. Numbers are the caller's, never used twice.
  void connectionGone(uint64_t connection) { table_.connectionGone(connection); }
  void evictRevoked() { table_.evictRevoked(); }
  kj::Promise<void> revokedEnded() { return table_.revokedEnded(); }
  using BlockRightsContext =
      capnp::CallContext<schema::Registry::BlockRightsParams, schema::Registry::BlockRightsResults>;
  kj::Promise<void> blockRights(BlockRightsContext context);
  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next);
  // To the metadata. next: null for an erasure.

  bool serving() { return grace_.isOver(); }
  kj::Promise<void> whenServing() { return grace_.whenOver(); }
  kj::Promise<void> failed() { return failed_.addBranch(); }
  // Throws if one of its tasks has failed; the process must end.

  // --- for administration
  kj::Promise<void> prepareHandover() { return caches_.prepareHandover(); }
  Task<void> recallLease(InodeId ino) { return leases_.recall(ino); }
  kj::Promise<void> recallAllLeases();
  Task<void> recallLockDelegations() { return locks_.recallDelegations(); }
  Task<Outcome<LockService::Broken>> breakLocks(SessionId id, FileLock holder, bool force) {
    return locks_.breakLocks(id, holder, force);
  }
  OrphanReaper& reaper() { return reaper_; }
  TailTrimmer& tails() { return tails_; }
  HoleAudit& holes() { return holes_; }
  bool isLeased(InodeId file) { return bool(leases_.table().holder(file)); }
  void askBack(InodeId file) { leases_.askBack(file); }
  BackgroundWork::Parts upkeep() {
    return {grace_, snapshotFence_, tails_, holes_, reaper_, freeSpace_, quotas_, snapshots_};
  }

  // --- for status and metrics
  struct Counters {
    uint64_t calls, commands, grants, recallsSent, ended, reaped;  // in this term
    size_t leases, awaitedSessions;                                // now
  };
  Counters counters();
  SessionReports& reports() { return reports_; }
  std::vector<HealthSentence> health();
  const LoadTotals& loadTotals() const { return loadTotals_; }
  std::vector<status::LimitRates> loadLimits() { return limits_.summary(); }
  uint64_t bytesReclaimable() { return freeSpace_.bytesReclaimable(); }
  const OldDataMeter& oldData() const { return oldData_; }
  QuotaSummary quotaSummary() { return quotas_.survey().summary(); }
  std::vector<QuotaReport> fullestQuotas() { return quotas_.survey().fullest(); }
  PolicySummary policySummary() { return policies_.summary(); }
  // The totals, and a bounded list with each policy's misplaced bytes. Cheap enough for each status.
  SnapshotSummary snapshotSummary() { return snapshots_.summary(); }
  OffsiteSummary offsiteSummary() { return offsite_.summary(); }
  std::vector<MirroredDirectory> mirrored() { return offsite_.mirrored(); }
  bool hasMirrors() {
    return !offsiteSummary().mirrors.empty() || !mirrored().empty();
  }  // at either end

 private:
  struct WeakRef;
  class NameServerRouter;
  class SessionRouter;

  void startTasks(uint64_t predecessorMs);
  Task<void> tickForever();
  void taskFailed(kj::Exception&& exception) override;

  Clock& clock_;
  Replicator& replicator_;
  Cluster& cluster_;
  kj::Own<WeakRef> self_;
  FairQueue fairQueue_{clock_.timer()};
  uint64_t callCount_ = 0;
  LoadTotals loadTotals_;
  CommandAudit audit_;

  // Each uses only those above it.
  Stamper stamper_;
  SessionTable table_;
  GracePeriod grace_;
  Holders holders_;
  OrphanPins pins_;
  TreeRequests treeRequests_;
  LeaseService leases_;
  ClientCaches caches_;
  LeaseBarrier barrier_;
  LockService locks_;
  QuotaLedger ledger_;
  QuotaAdmission quotaAdmission_;
  OldDataMeter& oldData_;
  QuotaService quotas_;
  SnapshotService snapshots_;
  OffsiteService offsite_;
  LimitService limits_;
  PolicyService policies_;
  SnapshotFence snapshotFence_;
  RestoredBlocks restoredBlocks_;
  IntegrityService integrity_;
  HoleAudit holes_;
  TailTrimmer tails_;
  OrphanReaper reaper_;
  FreeSpace freeSpace_;
  SessionLifecycle lifecycle_;
  ClientRecovery recovery_;
  StorageCalls storage_;
  LeaseGrants grants_;
  WriterReports writerReports_;
  MetadataReads reads_;
  BlockMaps blockMaps_;
  HistoryService history_;
  ChangeService changes_;
  CommandAdmission admission_;
  CommandProposer proposer_;
  CommandReplies replies_;
  UnsyncedCommands unsynced_;
  CommandPipeline commands_;
  OrderedCommands ordered_;
  SessionReports reports_;

  kj::PromiseFulfillerPair<void> failure_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> failed_ = failure_.promise.fork();
  kj::Canceler calls_;        // those that no session's end may cancel
  kj::TaskSet tasks_{*this};  // destroyed first, and not to be used by the constructors above
};

}  // namespace dfs
