#pragma once
// A moment in the history of the replicated state, and the numbers that a leap of it reaches (N6).
//
// Every number that must never name two things (inodes, blocks, chains, nodes; versions and epochs; leases by their terms) has the leap
// in its upper 7 bits: one that was given after a leap is above all that were given before, whoever gave them.
//
// Thread: any; values only.

#include "common/base/ids.h"

namespace dfs {

struct Moment {
  uint32_t leap = 0;
  uint64_t term = 0;
  uint64_t name = 0;  // of the term; 0: none was ever told
  uint64_t index = 0;
  bool inGroup = false;  // as in schema::Moment
  uint64_t activeMs = 0;  // likewise
  bool operator==(const Moment&) const = default;

  void moveTo(Moment told) {  // by a new leader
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
// The inode numbers of the one above are a client's own, for what it shows of the past; its block ids are a store's, for fragments.

// How many bits a number has in all. Without the leap's there must be room for what one cluster uses in its life.
inline constexpr unsigned kInodeBits = 48;
inline constexpr unsigned kSequenceBits = 40;  // of a block in its chain
inline constexpr unsigned kChainBits = 24;
inline constexpr unsigned kNodeBits = 32;
inline constexpr unsigned kTermBits = 32;
inline constexpr unsigned kVersionBits = 53;  // of the view and of epochs; JSON carries so many

constexpr uint64_t firstAfter(uint32_t leap, unsigned bits) {
  return uint64_t(leap) << (bits - kLeapBits);
}
constexpr uint32_t leapOf(uint64_t number, unsigned bits) {
  return static_cast<uint32_t>(number >> (bits - kLeapBits));
}

}  // namespace dfs
