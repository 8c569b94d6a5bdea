#pragma once
// Inodes whose lease is not offered at once, because another session would probably recall it (D6): those that were recalled lately, and
// the root. One of them is offered only to a session that has had it to itself for a while.
//
// Thread: the loop's. Owner: LeaseTable. Times are bootMs.

#include "common/base/ids.h"

#include <map>

namespace dfs {

class Contention {
 public:
  void recalled(InodeId ino, uint64_t nowMs) { contended_[ino] = {.recalledMs = nowMs}; }
  void used(InodeId ino, SessionId session);
  void changed(InodeId ino,
               SessionId session);  // counts as a refusal: another client still caches it
  bool mayOffer(InodeId ino, SessionId session);  // counts the refusal
  bool contains(InodeId ino) const { return contended_.contains(ino); }
  void expire(uint64_t nowMs);

 private:
  struct Contended {
    uint64_t recalledMs = 0;
    SessionId lastUser = {};
    uint32_t refusals = 0;  // since anybody else used it
  };

  std::map<InodeId, Contended> contended_{{kRootInode, {}}};
};

}  // namespace dfs
