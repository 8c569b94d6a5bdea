#pragma once
// Tracks the inodes whose lease is not offered at once, because another session would probably
// recall it (D6): those that were recalled lately, and the root. Such an inode is offered only to a
// session that has been its sole user for a while.
// Also tracks the sessions that are removing a tree which others have cached or recalled. Such a
// session may take the tree from the others (D7).
//
// Thread: the loop's. Owner: LeaseTable. Times are bootMs. All of this is policy, so no answer can
// harm correctness.

#include "common/base/ids.h"

#include <map>

namespace dfs {

class Contention {
 public:
  void recalled(InodeId ino, SessionId holder, uint64_t nowMs);
  void used(InodeId ino, SessionId session);
  void changed(InodeId ino, SessionId session);
  // Notes that the session changed an inode which another client still caches. This counts as a
  // refused offer.
  bool mayOffer(InodeId ino, SessionId session);  // If it returns false, it counts the refusal.
  bool isContended(InodeId ino, SessionId session) const;

  void removed(SessionId session, bool wasHindered, uint64_t nowMs);
  // Notes that the session has removed a name. `wasHindered` says whether another session's cache
  // or recall was in the way.
  bool isRemovingTree(SessionId session) const;
  bool mayPreempt(InodeId ino, SessionId session) const;

  void expire(uint64_t nowMs);

 private:
  struct Contended {
    uint64_t recalledMs = 0;
    SessionId lastUser = {};
    uint32_t refusals = 0;  // Counted since any other session used the inode.
    uint64_t lastUse = 0;   // a value of uses_
    uint64_t lastUseByOther = 0;
  };
  struct Removal {
    uint64_t began = 0;  // a value of uses_
    uint32_t hindered = 0;
    uint64_t lastMs = 0;
  };

  std::map<InodeId, Contended> contended_{{kRootInode, {}}};
  std::map<SessionId, Removal> removals_;
  uint64_t uses_ = 0;
};

}  // namespace dfs
