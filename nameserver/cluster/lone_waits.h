#pragma once
// Tracks the chains in which one member has returned from a power failure and waits for a second
// member (C17). This is soft state, so the waits start over under a new leader.
//
// Thread: the loop's. Owner: StoreRegistry. Times are bootMs.

#include "nameserver/cluster/chain_rules.h"

namespace dfs {

class LoneWaits {
 public:
  struct Wait {
    NodeId member;
    uint64_t sinceMs = 0;
  };

  explicit LoneWaits(uint64_t limitMs) : limitMs_(limitMs) {}
  // With a limit of zero, a wait never times out.

  void note(const ChainInfo& chain, const ChainReports& reports, uint64_t nowMs) {
    // REQUIRES: the same as loneMember().
    auto member = loneMember(chain, reports);
    auto found = waits_.find(chain.id);
    if (found != waits_.end() && found->second.member == member) return;
    waits_.erase(chain.id);
    if (member && reports.at(member).presence != Presence::UNKNOWN)
      waits_[chain.id] = {member, nowMs};
  }

  bool isOver(ChainId chain, NodeId member, uint64_t nowMs) const {
    auto found = waits_.find(chain);
    return found != waits_.end() && found->second.member == member && limitMs_ != 0 &&
           nowMs - found->second.sinceMs >= limitMs_;
  }

  const std::map<ChainId, Wait>& all() const { return waits_; }

 private:
  const uint64_t limitMs_;
  std::map<ChainId, Wait> waits_;
};

}  // namespace dfs
