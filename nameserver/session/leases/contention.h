#pragma once
// Inodes whose lease is not offered at once, because another session would probably recall it (D6): those that were recalled lately, and
// the root. One of them is offered only to a session that has had it to itself for a while.
// Also the sessions that are removing a tree which others have cached or recalled, and may take it from them (D7).
//
// Thread: the loop's. Owner: LeaseTable. Times are bootMs. All of this is policy: no answer is unsafe.

#include "common/base/ids.h"

#include <map>

namespace dfs {

class Contention {
 public:
  void recalled(InodeId ino, SessionId holder, uint64_t nowMs);
  void used(InodeId ino, SessionId session);
  void changed(InodeId ino,
               SessionId session);  // counts as a refusal: another client still caches it
  bool mayOffer(InodeId ino, SessionId session);  // counts the refusal
  bool isContended(InodeId ino, SessionId session) const;

  void removed(SessionId session, bool wasHindered, uint64_t nowMs);
  // A name. wasHindered: by another session's cache or recall.
  bool isRemovingTree(SessionId session) const;
  bool mayPreempt(InodeId ino, SessionId session) const;

  void expire(uint64_t nowMs);

 private:
  struct Contended {
    uint64_t recalledMs = 0;
    SessionId lastUser = {};
    uint32_t refusals = 0;  // since anybody else used it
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
