#pragma once
// The condition of one stripe, according to the reports of its members and its chain's head (Z8).
//
// Thread: the loop's; values that point into the summaries from which they were made.

#include "nameserver/cluster/store_summary.h"

namespace dfs {

const StripeReport* findReport(const StripeReports* reports, StripeId id);
// `reports` and the result may be null.

bool isInStripes(const ChainInfo& chain, NodeId node);
bool hasStripes(const View& view);
size_t stripesDependingOn(const View& view, const StoreSummaries& stores, NodeId node);

enum class Maintained : uint8_t { AS_THEY_ARE, ARE_DOWN };
// Says whether stores in maintenance count as down.

struct StripeCondition {
  struct Member : StripeMember {
    const StoreSummary* store = nullptr;
    bool isTarget = false;
    bool holds = false;  // The store has reported fragments of its position.
    uint64_t bytes = 0;

    bool mayHold() const { return holds || store->fragments == nullptr; }
  };

  StripeCondition(const ChainInfo& chain, const Stripe& stripe, const StoreSummaries& stores);

  ErasureCode code;
  std::vector<Member> members;  // In the same order as in the stripe.
  const StripeReport* report = nullptr;
  // Set only if the head is alive and has reported in the chain's current epoch.

  uint64_t lostBlocks = 0;  // From the head's latest report, whatever its epoch.
  uint64_t bytes = 0;       // The size of one position.
  Positions listed, withSources, withGone;
  Positions reachable;  // The positions that have some reachable fragments, or need none.
  bool isEmpty = false;
  // The stripe is empty as far as anyone has reported. Only `report` proves that.

  bool isChecked() const { return report != nullptr && report->isChecked; }
  bool isComplete(uint8_t position) const { return isChecked() && report->complete[position]; }
  Positions degraded() const;
  // Returns the positions at which some block's fragment is missing or unreachable.

  bool isUnavailable() const;  // Returns whether the data cannot be decoded until members return.
  uint64_t bytesAt(NodeId node, uint8_t position) const;
  std::vector<NodeId> holders() const;
  // Returns one store for each listed position: its source until the target is complete, and then
  // the target.

  bool dependsOn(NodeId node, Maintained maintained = Maintained::AS_THEY_ARE) const;
  // Returns whether some block may not be decodable without that store.
};

}  // namespace dfs
