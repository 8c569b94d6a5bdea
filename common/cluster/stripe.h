#pragma once
// The stores that hold the fragments of a chain's cold blocks of one code, and the reports that
// stores send about them (docs/design/cold-data.md).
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
  bool isStale = false;  // The store may have missed an unseal, so its seals do not count (Z9).
  bool operator==(const StripeMember&) const = default;
};

struct Stripe {
  // PERSISTED, in the chain's record. The chain's epoch rises with each change of the stripe.
  ErasureCode code;
  std::vector<StripeMember> members = {};
  // The last member listed for a position is its target. The others are sources, whose fragments
  // the chain's head moves to the target. A position may have no member. No store is listed twice
  // for one position.

  bool isClosed = false;  // No further block is encoded into this stripe.
  uint64_t manifestsLostAt = 0;
  // The epoch in which the chain lost its last complete replica. It returns to zero once the
  // manifests are recovered from the fragments (Z9).

  bool operator==(const Stripe&) const = default;

  bool isValid() const;
  NodeId target(uint8_t position) const;  // Returns zero if the position has no member.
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
// Lists every position of which a store has a fragment, even if the fragments take no space.

struct StripeReport {
  // The chain's head sends this. It may justify a change only while the chain is still in `epoch`.
  uint64_t epoch = 0;
  std::set<NodeId> blockers = {};  // A write waits until these answer or are marked stale (Z6).
  uint64_t lostBlocks = 0;         // The number of blocks known not to be decodable.
  bool isChecked = false;
  // The head has compared all manifests and fragments since a member last changed, came or went. If
  // it has not, the fields below are zero.

  Positions complete = {};    // The target has every fragment that exists or can be rebuilt.
  Positions degraded = {};    // Some block has no reachable good fragment in these positions.
  bool hasManifests = false;  // No further manifest can be recovered from fragments (Z9).
  bool isClean = false;       // No stale target of a complete position has an outdated seal.
  bool isEmpty = false;       // No cold block exists, and no member that answered has a fragment.
  bool operator==(const StripeReport&) const = default;
};

using StripeReports = std::map<StripeId, StripeReport>;

Stripe fromWire(schema::Stripe::Reader r);  // Does not validate the stripe.
void toWire(ChainId chain, const Stripe& stripe, schema::Stripe::Builder b);

// These fromWire() functions skip invalid entries. Each builder must have the size of its map.
FragmentBytes fromWire(capnp::List<schema::HeldFragments>::Reader r);
void toWire(const FragmentBytes& held, capnp::List<schema::HeldFragments>::Builder b);
StripeReports fromWire(capnp::List<schema::StripeReport>::Reader r);
void toWire(const StripeReports& reports, capnp::List<schema::StripeReport>::Builder b);

}  // namespace dfs
