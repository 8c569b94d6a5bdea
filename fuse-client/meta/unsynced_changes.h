#pragma once
// Tracks the inodes that this mount has changed in the part of the name server's log that may not
// be on disk (Y9), and those whose change was lost and has yet to be reported (Y14). It makes no
// RPCs.
//
// Thread: the loop's. Owner: OpLog.
// Invariant: a change is forgotten only when the name server has confirmed it, or an fsync of its
// inode has reported its loss.

#include "common/base/env.h"
#include "common/cluster/moment.h"
#include "fuse-client/vfs/recovery_table.h"

#include <rpc-schema/command.capnp.h>
#include <rpc-schema/mount_state.capnp.h>

#include <map>
#include <set>
#include <vector>

namespace dfs {

inline constexpr InodeId kWholeMount;  // This key is marked as lost whenever any inode is.

InodeId keyOfName(InodeId directory, Bytes name);
// Returns a key that stands for that directory entry here, and that is no inode's number.

InodeId keyOfNewName(schema::Command::Do::Reader what);
// Returns the key of the entry that a rename, a link or the creation of a file makes, and 0 for
// other commands.

class UnsyncedChanges {
 public:
  struct Span {
    // The log positions of one term's changes.
    uint64_t firstIndex;
    Moment last;
  };

  void add(const Moment& at, InodeId ino);
  size_t size() const;
  bool anyOutside(const Moment& term) const;
  bool hasTerm(const Moment& term) const { return terms_.contains(term.term); }
  std::vector<Span> spans() const;
  Moment oldestSpanEnd() const;  // Returns an empty position if there is no span.
  void confirm(const Moment& upTo);
  bool loseAfter(const Moment& kept);
  // Marks the changes after `kept` in its term as lost. Returns false if there were none.

  void markLost(InodeId ino);
  void markAtRisk(InodeId ino);  // The inode's change counts as lost if this process dies.
  void endRisk();
  bool takeLost(InodeId ino);
  void forget(InodeId key);  // Forgets the key of a name that is created again.

  void save(schema::ClientState::Builder to) const;  // Saves only the losses.
  void restore(schema::ClientState::Reader from);
  // A crashed process leaves only a log position, so all inodes that the kernel knows count as
  // changed at that position.
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Term {
    Moment last;
    std::map<InodeId, uint64_t> changes;  // The log index of each inode's last change. Never empty.
  };
  size_t remove(const Moment& border, bool above);

  std::map<uint64_t, Term> terms_;  // By term number.
  std::set<InodeId> lost_, atRisk_;
  Recorder recorder_;
};

}  // namespace dfs
