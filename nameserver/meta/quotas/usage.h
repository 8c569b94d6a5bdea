#pragma once
// The totals of each directory tree (Q1, Q2). PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone. A change costs one write for each ancestor.
// Invariants:
//   1. A directory's totals are the sum of shareOfName() over its entries.
//   2. An inode counts once the scan has passed its number. It counts under its first name in LINK.

#include "common/base/usage.h"
#include "nameserver/meta/store.h"

namespace dfs::meta {

inline constexpr uint64_t kNameCostBytes = 256;
// The metadata that is charged for a name or an inode on the name server (Q7).

inline constexpr uint64_t kXattrCostBytes = 32;  // Charged in addition to the name and value.
inline constexpr uint64_t kRowCostBytes = 128;

struct Totals {
  // The arithmetic wraps around, so a Totals can also hold a difference.
  Usage usage = {};
  uint64_t hardLinks = 0;   // Counts the names of inodes that have several names.
  uint64_t extraBytes = 0;  // The sum of extraBytesOf(). It is stored in version 2 of the record.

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
bool isCounting(Store& store);  // Also true if only the extra bytes are incomplete.
void countUsage(Store& store);
// Runs one bounded step of the scan. The first call begins the scan.

Totals totalsOf(Store& store, InodeId directory);
Totals shareOfName(Store& store, InodeId ino, InodeId parent, uint64_t cookie);
InodeId countedIn(Store& store, InodeId ino);
// Returns the directory in whose totals the inode counts, or 0 if the inode has no name.

uint64_t extraBytesOf(Store& store, InodeId ino);
// Returns the metadata that is charged for the inode's extended attributes, a long link target, and
// block map entries of very few bytes. It is 0 before format 8.

// Store calls the following functions.
void countName(Store& store, InodeId ino, InodeId parent, bool added);
// REQUIRES: the name is not in LINK, because it is about to be added or has just been removed, and
// the stored link count includes the name.

void countGrowth(Store& store, const Inode& inode);  // Call this before the inode is written.
void countAttributes(Store& store, InodeId ino);
// Call this after the inode's extended attributes or link target are written.

void countRow(Store& store, InodeId ino, uint64_t index, uint32_t end);
// Call this before the block map entry is written, or with `end` 0 before it is erased.

}  // namespace dfs::meta
