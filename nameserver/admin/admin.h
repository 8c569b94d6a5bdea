#pragma once
// What people and tools ask of a name server: the status object, metrics, and the Admin capability.
//
// Thread: the loop's. Owner: Server; lives as long as the Sessions and the Cluster that it shows.

#include "common/async/task.h"
#include "common/base/env.h"
#include "nameserver/admin/cluster_survey.h"
#include "nameserver/admin/group_status.h"
#include "nameserver/backup/backups.h"
#include "nameserver/blocks/block_scan.h"
#include "nameserver/blocks/findings_keeper.h"
#include "nameserver/cluster/cluster.h"
#include "nameserver/meta/queries.h"
#include "nameserver/raft/replicator.h"
#include "nameserver/session/sessions.h"

#include <rpc-schema/admin.capnp.h>

#include <kj/refcount.h>

#include <functional>
#include <string>
#include <vector>

namespace dfs {

struct AdminOptions {
  std::string id;  // of this name server
  std::function<GroupFacts()> group;
};

class Admin {
 public:
  Admin(Env& env, ScannedKv& kv, Queries& queries, Replicator& replicator, Cluster& cluster,
        Sessions& sessions, BlockScan& blocks, FindingsKeeper& findings, Backups& backups,
        AdminOptions options);
  ~Admin() noexcept(false);
  KJ_DISALLOW_COPY(Admin);

  schema::Admin::Client client(const RpcCaller& caller);
  std::string statusJson();
  std::string metrics();
  // The same, but a large cluster serves other calls meanwhile. These throw if this goes first.
  kj::Promise<std::string> statusInSteps();
  kj::Promise<std::string> metricsInSteps();

 private:
  class Server;
  class Dump;
  struct Link final : public kj::Refcounted {
    explicit Link(Admin& target) : admin(&target) {}
    Admin& get();  // throws once it is gone
    Admin* admin;
  };
  template <typename P, typename R> using Ctx = capnp::CallContext<P, R>;

  std::vector<HealthSentence> health(
      std::vector<HealthSentence> sentences);  // adds to the cluster's
  status::Cluster statusWith(ClusterSurvey::Result survey, std::vector<status::Store> stores);
  std::string metricsWith(const ClusterSurvey::Result& survey);
  kj::Promise<void> pause();             // lets the loop poll
  ClusterSurvey::Result surveyAtOnce();  // these two complete its health report
  Task<ClusterSurvey::Result> surveyInSteps();
  Task<std::string> statusOfLargeCluster();
  Task<std::string> metricsOfLargeCluster();
  Task<void> status(Ctx<schema::Admin::StatusParams, schema::Admin::StatusResults> context);
  Task<void> view(Ctx<schema::Admin::ViewParams, schema::Admin::ViewResults> context);
  Task<Outcome<InodeAttr>> resolvePath(Bytes path);
  Task<void> resolve(Ctx<schema::Admin::ResolveParams, schema::Admin::ResolveResults> context);
  Task<void> rows(Ctx<schema::Admin::RowsParams, schema::Admin::RowsResults> context);
  Task<void> check(Ctx<schema::Admin::CheckParams, schema::Admin::CheckResults> context);
  Task<void> namedBlocks(
      Ctx<schema::Admin::NamedBlocksParams, schema::Admin::NamedBlocksResults> context);
  Task<void> blockPaths(
      Ctx<schema::Admin::BlockPathsParams, schema::Admin::BlockPathsResults> context);
  Task<void> blockUses(
      Ctx<schema::Admin::BlockUsesParams, schema::Admin::BlockUsesResults> context);
  Task<void> paths(Ctx<schema::Admin::PathsParams, schema::Admin::PathsResults> context);
  Task<void> settle(Ctx<schema::Admin::SettleParams, schema::Admin::SettleResults> context);
  Task<void> locks(Ctx<schema::Admin::LocksParams, schema::Admin::LocksResults> context);
  Task<void> breakLocks(
      Ctx<schema::Admin::BreakLocksParams, schema::Admin::BreakLocksResults> context,
      std::string caller);
  Task<void> load(Ctx<schema::Admin::LoadParams, schema::Admin::LoadResults> context);
  Task<void> giveUpDisk(
      Ctx<schema::Admin::GiveUpDiskParams, schema::Admin::GiveUpDiskResults> context);
  Task<void> order(Ctx<schema::Admin::OrderParams, schema::Admin::OrderResults> context);
  Task<void> discard(Ctx<schema::Admin::DiscardParams, schema::Admin::DiscardResults> context);
  Task<void> stripes(Ctx<schema::Admin::StripesParams, schema::Admin::StripesResults> context);
  Task<void> purge(Ctx<schema::Admin::PurgeParams, schema::Admin::PurgeResults> context);
  Task<void> dump(Ctx<schema::Admin::DumpParams, schema::Admin::DumpResults> context);
  Task<void> backUp(Ctx<schema::Admin::BackUpParams, schema::Admin::BackUpResults> context);

  Env& env_;
  ScannedKv& kv_;
  Queries& queries_;
  Replicator& replicator_;
  Cluster& cluster_;
  Sessions& sessions_;
  BlockScan& blocks_;
  FindingsKeeper& findings_;
  Backups& backups_;
  const AdminOptions options_;
  const kj::TimePoint began_ = env_.clock.timer().now();
  FifoLock statusTurn_;
  std::map<std::string, uint64_t> firstSaidMs_;  // of the sentences that name no time of their own
  std::map<const Dump*, kj::Own<DumpWriter>> dumps_;
  kj::Own<Link> link_;
  kj::Canceler calls_;
};

}  // namespace dfs
