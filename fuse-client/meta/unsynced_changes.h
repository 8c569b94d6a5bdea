#pragma once
// The inodes that this mount has changed in the part of the name server's log that may not be on disk (Y9), and those whose change
// was lost and has yet to be reported (Y14). It makes no RPCs.
//
// Thread: the loop's. Owner: OpLog.
// Invariant: a change is forgotten only when the name server has confirmed it, or an fsync of its inode has reported its loss.

#include "common/base/env.h"
#include "common/cluster/moment.h"
#include "fuse-client/vfs/recovery_table.h"

#include <rpc-schema/command.capnp.h>
#include <rpc-schema/mount_state.capnp.h>

#include <map>
#include <set>
#include <vector>

namespace dfs {

inline constexpr InodeId kWholeMount;  // counts as lost with any inode

InodeId keyOfName(InodeId directory, Bytes name);  // stands for that entry here; no inode has it
InodeId keyOfNewName(schema::Command::Do::Reader what);
// Of the entry that a rename or the creation of a file makes; 0 for other commands.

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
  Moment oldestSpanEnd() const;  // empty if there is none
  void confirm(const Moment& upTo);
  bool loseAfter(const Moment& kept);  // the rest of its term. False: there was nothing

  void markLost(InodeId ino);
  void markAtRisk(InodeId ino);  // it is lost if this process dies
  void endRisk();
  bool takeLost(InodeId ino);
  void forget(InodeId key);  // of a name that is made anew

  void save(schema::ClientState::Builder to) const;  // only the losses
  void restore(schema::ClientState::Reader from);
  // A crashed process leaves only a log position. All inodes that the kernel knows count as changed there.
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Term {
    Moment last;
    std::map<InodeId, uint64_t> changes;  // the index of each one's last; not empty
  };
  size_t remove(const Moment& border, bool above);

  std::map<uint64_t, Term> terms_;  // by number
  std::set<InodeId> lost_, atRisk_;
  Recorder recorder_;
};

}  // namespace dfs
