#pragma once
// This mount's exclusive lease on one file (G): whether it is held, who uses it, who waits for it. It calls nobody; FileLeases talks to the
// name server.
//
//   none -> asked for -> held -> recalled -> none
//
// Thread: the loop's. Owner: LeaseRegistry, File, and each LeaseUse. Times are bootMs; an era counts the mount's sessions.
// Invariants:
//   1. It is asked for once at a time, and not while it is being given back.
//   2. A grant that was given up, or whose recall came first, is never taken (G1).
//   3. All who waited for a grant have their use before a recall can come (G5).

#include "common/async/waiting.h"
#include "common/base/outcome.h"
#include "fuse-client/meta/link_rule.h"

namespace dfs {

class LeaseUse;

class FileLease : public kj::Refcounted {
 public:
  bool held() const { return sequence_ != 0; }
  uint64_t sequence() const { return sequence_; }  // of the grant; 0: none
  uint64_t era() const { return era_; }
  uint64_t view() const { return view_; }  // no older view is used for its blocks (G3)
  bool recalled() const { return recalled_; }
  bool wasRecalled() const { return recalledAtMs_ != 0; }  // at any time
  uint64_t takenAtMs() const { return takenAtMs_; }
  uint64_t recalledAtMs() const { return recalledAtMs_; }
  bool leaving() const {
    return recalled_ && (telling_ == 0 || isSuspended_);
  }  // no new use begins
  bool used() const { return uses_ > 0; }
  bool busy() const { return used() || asking_ || recalled_; }
  bool awaited() const { return !waiters_.empty(); }
  uint64_t dropNumber() const { return dropNumber_; }
  bool droppedAfter(uint64_t drops) const { return !held() && dropNumber_ > drops; }
  kj::Promise<void> next() { return changed_.next(); }
  // Its last use has ended, it was dropped, or a recall is over.

  // --- whether the attributes that File has cached are still current
  void attributesCached() { attrSequence_ = sequence_; }
  void invalidateAttributes() { attrSequence_ = 0; }
  bool coversAttributes() const { return held() && !leaving() && attrSequence_ == sequence_; }

  std::optional<LinkRule>& linkRule() { return linkRule_; }  // of the last grant

  // --- getting it
  kj::Own<LeaseUse> use();                             // REQUIRES: held()
  kj::Promise<Outcome<kj::Own<LeaseUse>>> awaitUse();  // until endAsking()
  bool beginAsking();                                  // false: nobody waits, or invariant 1
  bool mayTake(uint64_t sequence) const { return sequence > givenUp_; }
  void take(uint64_t sequence, uint64_t era, uint64_t view, uint64_t nowMs);
  void endAsking(Errno err);

  // --- losing it
  void beginRecall(uint64_t nowMs);
  void endRecall();
  void giveUp(uint64_t sequence) { givenUp_ = kj::max(givenUp_, sequence); }
  void drop(uint64_t number);  // the mount's drops so far, with this one
  void suspend();              // no use is good any more, as after the end of a session (G17)
  bool isSuspended() const { return isSuspended_; }  // until drop()
  kj::Promise<void> whenSuspended() { return suspended_.next(); }
  uint64_t suspensions() const { return suspensions_; }
  void sessionEnded(uint64_t newEra);  // REQUIRES: drop() follows if it is held

 private:
  friend class LeaseUse;

  std::optional<LinkRule> linkRule_;
  uint64_t sequence_ = 0;
  uint64_t attrSequence_ = 0;  // of the grant under which attributes were cached
  uint64_t givenUp_ = 0;
  uint64_t era_ = 0;
  uint64_t suspensions_ = 0;
  uint64_t view_ = 0;
  uint64_t dropNumber_ = 0;
  uint64_t takenAtMs_ = 0;
  uint64_t recalledAtMs_ = 0;
  bool recalled_ = false;
  bool isSuspended_ = false;
  bool asking_ = false;
  uint32_t uses_ = 0;
  uint32_t telling_ = 0;  // of these
  std::list<kj::Own<kj::PromiseFulfiller<Outcome<kj::Own<LeaseUse>>>>> waiters_;
  Signal changed_, suspended_;
};

class LeaseUse {
  // Keeps the lease from being given back.
 public:
  explicit LeaseUse(FileLease& lease);
  ~LeaseUse() noexcept(false);
  KJ_DISALLOW_COPY(LeaseUse);

  bool good() const {
    // False: the session ended meanwhile, or the file's writes were suspended.
    return lease_->held() && lease_->era() == era_ && lease_->suspensions() == suspensions_;
  }
  void tells();
  // Once. Its owner tells the kernel attributes, and may wait for READs and WRITEs: those go on though the lease is recalled.

 private:
  kj::Own<FileLease> lease_;
  const uint64_t era_, suspensions_;
  bool tells_ = false;
};

}  // namespace dfs
