#pragma once
// The scanner and its visitors, put together.
//
// Thread: the loop's. Owner: Leader, for one term; the constructor's arguments outlive it.

#include "nameserver/blocks/block_scanner.h"
#include "nameserver/blocks/damage_audit.h"
#include "nameserver/blocks/orphan_finder.h"
#include "nameserver/cluster/cluster.h"

namespace dfs {

struct BlockScan {
  BlockScan(Env& env, Kv& kv, Cluster& cluster, DamageAudit& audit, BlockVisitor& tails,
            BlockVisitor& holes, BlockVisitor& policies, BlockVisitor& cold)
      : damage(audit),
        orphans(env.clock, cluster),
        scanner(env, kv, cluster, {&damage, &orphans, &tails, &holes, &policies, &cold}) {}

  DamageAudit& damage;
  OrphanFinder orphans;
  BlockScanner scanner;
};

}  // namespace dfs
