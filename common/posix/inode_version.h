#pragma once
// The version of an inode, and the preconditions of commands that name one (X2).
//
// Thread: any; pure functions. Versions are in logs, so the way to compute them never changes.

#include "common/posix/inode_rules.h"

#include <vector>

namespace dfs {

uint64_t versionOf(const InodeState& inode);
uint64_t versionOf(schema::Attr::Reader attr);
// These return a hash of ctime, mtime, mode and owner, which is always odd. Every change except an
// access moves one of the two times (O4), whatever the clock says. Versions are only compared for
// equality.

inline constexpr uint64_t kImpossibleVersion = 2;

struct Precondition {
  struct Expected {
    InodeId ino = {};      // Zero matches anything.
    uint64_t version = 0;  // Zero matches any version.
    bool operator==(const Expected&) const = default;
  };
  Expected subject = {};   // The inode that the command removes, renames or changes.
  Expected replaced = {};  // The inode that a rename replaces.

  bool isEmpty() const { return !subject.ino && !replaced.ino; }
};
Precondition fromWire(schema::Precondition::Reader from);
void toWire(const Precondition& precondition, schema::Precondition::Builder to);

struct VersionChange {
  InodeId ino;
  uint64_t before = 0, after = 0;  // Zero means that the inode does not exist.
};
using VersionChanges = std::vector<VersionChange>;
VersionChanges fromWire(capnp::List<schema::VersionChange>::Reader from);
void toWire(const VersionChanges& changes, capnp::List<schema::VersionChange>::Builder to);
// REQUIRES: `changes` and `to` have the same size.

}  // namespace dfs
