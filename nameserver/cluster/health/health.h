#pragma once
// What is not as it should be, and what the cluster is at, in sentences. Pure.

#include "nameserver/cluster/pool.h"
#include "nameserver/cluster/protection.h"
#include "nameserver/cluster/store_registry.h"
#include "nameserver/cluster/stripes/stripe_survey.h"

namespace dfs {

struct HealthFacts {
  const View& view;
  const StoreRegistry& registry;
  Pools pools;
  StoreSummaries summaries;
  const Moves& moves;
  const ClusterOptions& options;
  int64_t nowSec;  // of the clock on the wall
  StripeSurvey stripes = {};
  Protection agreedProtection = {};
};

void storeHealth(std::vector<HealthSentence>& all, const HealthFacts& facts);
// STORE_DOWN, STORE_EMPTY, STORE_DISK_OLDER, STORE_BROKEN, STORE_UNHEARD, STORE_SYNCING, STORE_FULL,
// BLOCKS_LOST, BLOCKS_BAD, FEW_STORES, PROTECTION_DEGRADED; and those of the next two.

void outageHealth(std::vector<HealthSentence>& all, const HealthFacts& facts);
// CHAINS_WAITING, STORE_UNCOMPARED.

void stripeHealth(std::vector<HealthSentence>& all, const HealthFacts& facts);
// STRIPES_UNAVAILABLE, COLD_BLOCKS_LOST, MANIFESTS_RECOVERING, STRIPES_DEGRADED, STRIPES_UNCHECKED,
// FRAGMENTS_TOGETHER, FRAGMENTS_BAD; and the notice CODE_LACKS_ZONES.

void upkeep(std::vector<HealthSentence>& all, const HealthFacts& facts);
// STORE_IMPAIRED, STORES_APART, REPLICAS_TOGETHER, STORE_SLOW, CHAINS_SHORT, SCRUB_LATE, STORE_UNVERIFIED; STORE_DRAINING, a notice while it gets on; and the notices STORE_DRAINED, STORE_FILLING,
// STORE_MAINTAINED, STORE_NEARLY_FULL, DATA_MOVING, REPAIR_TAKES_HISTORY, SCRUB_RUNNING, BLOCKS_MENDED.

void classHealth(std::vector<HealthSentence>& all, const HealthFacts& facts);
// The notices CLASSES_OFF, CLASS_MISMATCH and CLASS_FULL.

}  // namespace dfs
