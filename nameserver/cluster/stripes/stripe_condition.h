#pragma once
// How one stripe stands, by what its members and the head of its chain have reported (Z8).
//
// Thread: the loop's; values that point into the summaries from which they were made.

#include "nameserver/cluster/store_summary.h"

namespace dfs {

const StripeReport* findReport(const StripeReports* reports, StripeId id);  // either may be null
bool isInStripes(const ChainInfo& chain, NodeId node);
bool hasStripes(const View& view);
size_t stripesDependingOn(const View& view, const StoreSummaries& stores, NodeId node);

enum class Maintained : uint8_t { AS_THEY_ARE, ARE_DOWN };  // how stores in maintenance count

struct StripeCondition {
  struct Member : StripeMember {
    const StoreSummary* store = nullptr;
    bool isTarget = false;
    bool holds = false;  // it has reported fragments of its position
    uint64_t bytes = 0;

    bool mayHold() const { return holds || store->fragments == nullptr; }
  };

  StripeCondition(const ChainInfo& chain, const Stripe& stripe, const StoreSummaries& stores);

  ErasureCode code;
  std::vector<Member> members;           // as in the stripe
  const StripeReport* report = nullptr;  // of a live head, in the chain's current epoch
  uint64_t lostBlocks = 0;               // of any epoch
  uint64_t bytes = 0;                    // of one position
  Positions listed, withSources, withGone;
  Positions reachable;   // some of its fragments are, or it needs none
  bool isEmpty = false;  // as far as anyone has told; only `report` proves it

  bool isChecked() const { return report != nullptr && report->isChecked; }
  bool isComplete(uint8_t position) const { return isChecked() && report->complete[position]; }
  Positions degraded() const;  // some block lacks its fragment, or cannot reach it
  bool isUnavailable() const;  // until members return
  uint64_t bytesAt(NodeId node, uint8_t position) const;
  std::vector<NodeId> holders()
      const;  // of each listed position: its source, until the target is complete
  bool dependsOn(NodeId node, Maintained maintained = Maintained::AS_THEY_ARE) const;
  // Without that store, some block may not be decodable.
};

}  // namespace dfs
