#pragma once
// A position in the history of the replicated state, and the id ranges of recovery generations
// (N6). The code calls the position a Moment, and the recovery generation a leap.
//
// Every number that must never be reused (of inodes, blocks, chains, nodes, versions and epochs,
// and of leases by their terms) has the recovery generation in its upper 7 bits. So a number from a
// later generation exceeds all earlier ones, whichever server issued them.
//
// Thread: any; values only.

#include "common/base/ids.h"

namespace dfs {

struct Moment {
  uint32_t leap = 0;
  uint64_t term = 0;
  uint64_t name = 0;  // The term's random name. Zero means that no position was ever received.
  uint64_t index = 0;
  bool inGroup = false;
  // The client or store that reports this position knows the cluster to have several name servers.

  uint64_t activeMs = 0;
  // When the reporter last heard from a leader whose clients had changed something, in milliseconds
  // since 1970, or zero. It reveals a group that stayed active after it was replaced (N10).

  bool operator==(const Moment&) const = default;

  void moveTo(Moment told) {  // Adopts the position that a new leader has sent.
    if (told.leap == leap && told.activeMs == 0) told.activeMs = activeMs;
    *this = told;
  }
};
inline Moment fromWire(schema::Moment::Reader r) {
  return {r.getLeap(), r.getTerm(), r.getName(), r.getIndex(), r.getInGroup(), r.getActiveMs()};
}
inline void toWire(const Moment& m, schema::Moment::Builder b) {
  b.setLeap(m.leap);
  b.setTerm(m.term);
  b.setName(m.name);
  b.setIndex(m.index);
  b.setInGroup(m.inGroup);
  b.setActiveMs(m.activeMs);
}

inline constexpr unsigned kLeapBits = 7;
inline constexpr uint32_t kLeapsMax = (1u << kLeapBits) - 2;
// The generation above kLeapsMax is reserved. Clients use its inode numbers for the history that
// they show, and stores use its block ids for fragments.

// The total width of each kind of number. The bits below the recovery generation must suffice for
// the whole life of a cluster.
inline constexpr unsigned kInodeBits = 48;
inline constexpr unsigned kSequenceBits = 40;  // For a block's sequence number in its chain.
inline constexpr unsigned kChainBits = 24;
inline constexpr unsigned kNodeBits = 32;
inline constexpr unsigned kTermBits = 32;
inline constexpr unsigned kVersionBits = 53;
// For view versions and epochs. JSON is exact to 53 bits.

constexpr uint64_t firstAfter(uint32_t leap, unsigned bits) {
  // Returns the lowest number of generation `leap`, for numbers that are `bits` wide.
  return uint64_t(leap) << (bits - kLeapBits);
}
constexpr uint32_t leapOf(uint64_t number, unsigned bits) {
  return static_cast<uint32_t>(number >> (bits - kLeapBits));
}

}  // namespace dfs
