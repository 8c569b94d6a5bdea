#pragma once
// Serves a session's calls about storage policies, which namespace.capnp describes, and reports on
// the policies for status (J4, J6, Z3).
//
// Thread: the loop's. Owner: Sessions, for one term.
// REQUIRES for calls: the session is admitted, and leadership was confirmed (S4).

#include "nameserver/blocks/cold_selector.h"
#include "nameserver/blocks/policy_audit.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/leases/lease_barrier.h"

namespace dfs {

struct PolicyReport {
  std::string path;  // "/a/b"
  StoragePolicy policy;
  Misplaced misplaced;
  bool isDefault = false;
  // This report covers all files under no policy. It is listed only if some of them are misplaced
  // or cold.

  ColdRule cold = {};
  ColdProgress coldProgress = {};
};

struct PolicySummary {
  static constexpr size_t kListedMax = 100;

  uint64_t count = 0;     // The number of directories with a policy.
  Misplaced misplaced;    // The total over all policies.
  bool isScanned = true;  // If false, the byte counts may be too low.
  std::optional<ColdProgress> cold;
  // The total over all policies. Unset if there is no cold rule and no live file is cold.

  std::vector<PolicyReport> policies;
  // The policies with the most misplaced data come first, then those with cold data, then those of
  // the oldest directories. The list ends early if very deep directories use up a WalkBudget (L8).
};

class PolicyService {
 public:
  PolicyService(Queries& queries, Placement& cluster, StripeControl& stripes, Stamper& stamper,
                LeaseBarrier& barrier, TreeRequests& requests, PolicyAudit& audit,
                ColdSelector& cold)
      : queries_(queries),
        cluster_(cluster),
        stripes_(stripes),
        stamper_(stamper),
        barrier_(barrier),
        requests_(requests),
        audit_(audit),
        cold_(cold) {}
  KJ_DISALLOW_COPY(PolicyService);

  using Rpc = schema::Session;
  Task<Errno> serve(TreeClient client, Rpc::NearestPolicyParams::Reader params,
                    Rpc::NearestPolicyResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::PoliciesParams::Reader params,
                    Rpc::PoliciesResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::PlanPolicyParams::Reader params,
                    Rpc::PlanPolicyResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::SetPolicyParams::Reader params,
                    Rpc::SetPolicyResults::Builder results);

  PolicySummary summary(size_t listedMax = PolicySummary::kListedMax);
  void addHealth(std::vector<HealthSentence>& all);

 private:
  struct Scanned {
    PolicyAudit::Tick upTo;
    uint64_t coldAgoMs;
  };

  Scanned scanState() { return {audit_.scannedUpTo(), cold_.countedAgoMs()}; }
  ColdOutlook coldOutlook(ColdRule rule, uint8_t replicas);
  bool canMeet(InodeId directory, StoragePolicy policy, ColdRule cold);
  std::vector<InodeId> mostNotable(size_t max);
  void describe(meta::NearestPolicy policy, Scanned scanned, schema::DirectoryPolicy::Builder to);

  Queries& queries_;
  Placement& cluster_;
  StripeControl& stripes_;
  Stamper& stamper_;
  LeaseBarrier& barrier_;
  TreeRequests& requests_;
  PolicyAudit& audit_;
  ColdSelector& cold_;
};

}  // namespace dfs
