#pragma once
// The state of this mount's exclusive lease on one file (rules G): whether it is held, who uses it,
// and who waits for it. It makes no calls; FileLeases talks to the name server.
//
//   none -> asked for -> held -> recalled -> none
//
// Thread: the loop's. Owner: LeaseRegistry, File, and each LeaseUse. Times are bootMs, and an era
// is a session generation.
// Invariants:
//   1. Only one request for the lease is in flight at a time, and none while the lease is being
//      returned.
//   2. A grant that was given up, or whose recall came first, is never taken (G1).
//   3. All callers that waited for a grant get their LeaseUse before a recall can come (G5).

#include "common/async/waiting.h"
#include "common/base/outcome.h"
#include "fuse-client/meta/link_rule.h"

namespace dfs {

class LeaseUse;

class FileLease : public kj::Refcounted {
 public:
  bool held() const { return sequence_ != 0; }
  uint64_t sequence() const { return sequence_; }  // The grant's number, or 0 if there is none.
  uint64_t era() const { return era_; }
  uint64_t view() const { return view_; }
  // Returns the oldest cluster view by which the file's blocks may be located (G3).

  bool recalled() const { return recalled_; }
  bool wasRecalled() const { return recalledAtMs_ != 0; }  // At any time in the past.
  uint64_t takenAtMs() const { return takenAtMs_; }
  uint64_t recalledAtMs() const { return recalledAtMs_; }
  bool leaving() const { return recalled_ && (telling_ == 0 || isSuspended_); }
  // Returns whether the lease is being returned, so that no new use may begin.

  bool used() const { return uses_ > 0; }
  bool busy() const { return used() || asking_ || recalled_; }
  bool awaited() const { return !waiters_.empty(); }
  uint64_t dropNumber() const { return dropNumber_; }
  bool droppedAfter(uint64_t drops) const { return !held() && dropNumber_ > drops; }
  kj::Promise<void> next() { return changed_.next(); }
  // Resolves when the last use ends, the lease is dropped or suspended, a recall is over, or the
  // session ends.

  // --- whether the attributes that File has cached are still current
  void attributesCached() { attrSequence_ = sequence_; }
  void invalidateAttributes() { attrSequence_ = 0; }
  bool coversAttributes() const { return held() && !leaving() && attrSequence_ == sequence_; }

  std::optional<LinkRule>& linkRule() { return linkRule_; }  // As of the last grant.

  // --- getting it
  kj::Own<LeaseUse> use();                             // REQUIRES: held()
  kj::Promise<Outcome<kj::Own<LeaseUse>>> awaitUse();  // Resolves at endAsking().
  bool beginAsking();  // Returns false if no caller waits, or if invariant 1 forbids a request.
  bool mayTake(uint64_t sequence) const { return sequence > givenUp_; }
  void take(uint64_t sequence, uint64_t era, uint64_t view, uint64_t nowMs);
  void endAsking(Errno err);

  // --- losing it
  void beginRecall(uint64_t nowMs);
  void endRecall();
  void giveUp(uint64_t sequence) { givenUp_ = kj::max(givenUp_, sequence); }
  void drop(uint64_t number);  // `number` is the FileTable::ticket() of this drop.
  void suspend();              // Invalidates all current uses, as the end of a session does (G17).
  bool isSuspended() const { return isSuspended_; }  // True until drop().
  kj::Promise<void> whenSuspended() { return suspended_.next(); }
  uint64_t suspensions() const { return suspensions_; }
  void sessionEnded(uint64_t newEra);  // REQUIRES: drop() follows if the lease is held.

 private:
  friend class LeaseUse;

  std::optional<LinkRule> linkRule_;
  uint64_t sequence_ = 0;
  uint64_t attrSequence_ = 0;  // The grant under which the attributes were cached.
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
  uint32_t telling_ = 0;  // The number of uses that have called tells().
  std::list<kj::Own<kj::PromiseFulfiller<Outcome<kj::Own<LeaseUse>>>>> waiters_;
  Signal changed_, suspended_;
};

class LeaseUse {
  // Keeps the lease from being returned.
 public:
  explicit LeaseUse(FileLease& lease);
  ~LeaseUse() noexcept(false);
  KJ_DISALLOW_COPY(LeaseUse);

  bool good() const {
    // Returns false if the session has ended or the file's writes were suspended since this use
    // began.
    return lease_->held() && lease_->era() == era_ && lease_->suspensions() == suspensions_;
  }
  void tells();
  // Declares that this use's owner tells the kernel attributes, and may wait for READs and WRITEs
  // to do so. These may then start new uses even if the lease is recalled. Call this at most once.

 private:
  kj::Own<FileLease> lease_;
  const uint64_t era_, suspensions_;
  bool tells_ = false;
};

}  // namespace dfs
