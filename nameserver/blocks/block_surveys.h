#pragma once
// The leader's background surveys of blocks, put together.
//
// Thread: the loop's. Owner: Leader, for one term; it outlives the sessions and the scan.

#include "nameserver/blocks/cold_selector.h"
#include "nameserver/blocks/damage_audit.h"
#include "nameserver/blocks/old_data_meter.h"
#include "nameserver/blocks/policy_audit.h"

namespace dfs {

struct BlockSurveys {
  BlockSurveys(Env& env, Kv& kv, Queries& queries, StripeControl& cluster,
               ColdSelector::Leases leases)
      : oldData(env.clock, queries,
                [&env, &cluster](std::vector<BlockId> blocks) -> kj::Promise<Sharers> {
                  return askSharers(env, cluster, kj::mv(blocks));
                }),
        policies(env.clock, queries, cluster),
        cold(env, queries, cluster, kj::mv(leases)),
        damage(env, kv, cluster) {}

  void beforeWrite(meta::Table table, Bytes key, const kj::Maybe<Bytes>& next) {
    policies.beforeWrite(table, key, next);
    cold.beforeWrite(table, key, next);
  }

  OldDataMeter oldData;
  PolicyAudit policies;
  ColdSelector cold;
  DamageAudit damage;
};

}  // namespace dfs
