#pragma once
// The totals of each directory tree (Q1, Q2). PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone. A change costs one write for each ancestor.
// Invariants:
//   1. A directory's totals are the sum of shareOfName() over its entries.
//   2. An inode counts itself once the scan has passed its number, at its first name in LINK.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

inline constexpr uint64_t kNameCostBytes = 256;  // of a name or an inode, on the name server (Q7)
inline constexpr uint64_t kXattrCostBytes = 32;  // besides its name and value
inline constexpr uint64_t kRowCostBytes = 128;

struct Totals {
  // Sums wrap around, so a difference is one too.
  Usage usage = {};
  uint64_t hardLinks = 0;  // names of inodes that have several
  uint64_t extraBytes = 0;  // as extraBytesOf(); version 2

  uint64_t metadataBytes() const {
    return (usage.inodes + hardLinks) * kNameCostBytes + extraBytes;
  }
  bool operator==(const Totals&) const = default;
  Totals operator+(const Totals& other) const {
    return {usage + other.usage, hardLinks + other.hardLinks, extraBytes + other.extraBytes};
  }
  Totals operator-() const { return {{-usage.bytes, -usage.inodes}, -hardLinks, -extraBytes}; }
  RecordBytes encode() const;
  static Totals decode(Bytes value);
};

enum class UsageState { OFF, COUNTING, COMPLETE };
UsageState usageState(Store& store);
bool isCounting(Store& store);  // also if only the extra bytes are incomplete
void countUsage(Store& store);  // one bounded step of the scan; the first begins it

Totals totalsOf(Store& store, InodeId directory);
Totals shareOfName(Store& store, InodeId ino, InodeId parent, uint64_t cookie);
InodeId countedIn(Store& store, InodeId ino);  // the directory; 0: it has no name
uint64_t extraBytesOf(Store& store, InodeId ino);
// Its extended attributes, long link target, and rows of very few bytes. 0 before format 8.

// For Store.
void countName(Store& store, InodeId ino, InodeId parent, bool added);
// REQUIRES: that name is not in LINK, not yet or no longer, and the stored link count includes it.
void countGrowth(Store& store, const Inode& inode);  // before it is written
void countAttributes(Store& store, InodeId ino);     // after they, or its target, are written
void countRow(Store& store, InodeId ino, uint64_t index, uint32_t end);
// Before it is written; end 0: before it is erased.

}  // namespace dfs::meta
