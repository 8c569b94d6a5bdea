#pragma once
// The stores that hold the fragments of a chain's cold blocks of one code, and what stores report of
// them (docs/design/cold-data.md).
//
// Thread: any; values.

#include "common/base/erasure_code.h"
#include "common/base/ids.h"

#include <rpc-schema/cluster.capnp.h>

#include <bitset>
#include <map>
#include <set>
#include <vector>

namespace dfs {

using Positions = std::bitset<kDataFragmentsMax + kParityFragmentsMax>;

struct StripeMember {
  NodeId node;
  uint8_t position = 0;
  bool isStale = false;  // it may have missed an unseal, so its seals do not count (Z9)
  bool operator==(const StripeMember&) const = default;
};

struct Stripe {
  // PERSISTED, in its chain, whose epoch rises with each change.
  ErasureCode code;
  std::vector<StripeMember> members = {};
  // The last one of a position is its target; the head moves the fragments of the others, its
  // sources, there. A position may have none. No store is listed twice for one position.
  bool isClosed = false;  // no further block is encoded
  uint64_t manifestsLostAt = 0;
  // The epoch in which the chain lost its last complete replica; 0 once Z9 has recovered from that.
  bool operator==(const Stripe&) const = default;

  bool isValid() const;
  NodeId target(uint8_t position) const;  // 0: none
  bool isTarget(const StripeMember& member) const { return target(member.position) == member.node; }
};

struct StripeId {
  ChainId chain;
  ErasureCode code;
  auto operator<=>(const StripeId&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct StripePosition {
  StripeId stripe;
  uint8_t position = 0;
  auto operator<=>(const StripePosition&) const = default;  // NOLINT(modernize-use-nullptr)
};

using FragmentBytes = std::map<StripePosition, uint64_t>;
// Every position of which a store has a fragment, even if that takes no space.

struct StripeReport {
  // By the chain's head. It may justify a change only while the chain is in that epoch.
  uint64_t epoch = 0;
  std::set<NodeId> blockers = {};  // a write waits until they answer or are marked stale (Z6)
  uint64_t lostBlocks = 0;         // known not to be decodable
  bool isChecked = false;
  // It has compared all manifests and fragments since a member last changed, came or went.
  // Otherwise the fields below are zero.
  Positions complete = {};    // the target has all that the position has, or could get back
  Positions degraded = {};    // some block has no good fragment of it within reach
  bool hasManifests = false;  // no further one can be recovered from fragments (Z9)
  bool isClean = false;       // no stale target of a complete position has an outdated seal
  bool isEmpty = false;       // it has no cold block, and no member that answered has a fragment
  bool operator==(const StripeReport&) const = default;
};

using StripeReports = std::map<StripeId, StripeReport>;

Stripe fromWire(schema::Stripe::Reader r);  // unchecked
void toWire(ChainId chain, const Stripe& stripe, schema::Stripe::Builder b);

// These readers leave out invalid entries. Each builder has the size of its map.
FragmentBytes fromWire(capnp::List<schema::HeldFragments>::Reader r);
void toWire(const FragmentBytes& held, capnp::List<schema::HeldFragments>::Builder b);
StripeReports fromWire(capnp::List<schema::StripeReport>::Reader r);
void toWire(const StripeReports& reports, capnp::List<schema::StripeReport>::Builder b);

}  // namespace dfs
