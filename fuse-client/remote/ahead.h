#pragma once
// Commands that are answered here before the name server has them (D): who makes a tree of files waits for no call. They are sent soon
// after, many in one call, in the order in which they were answered.
//
// Thread: the loop's. Owner: NameClient.
// Invariants:
//   1. What rests on them comes after them: every other question and command of this mount, and the release of a lease.
//   2. None is older than kAheadMs when it is sent, if the name server answers.
//   3. What a session leaves unanswered is replayed by the next. If some of it conflicts, who asks for durable names hears of it, once.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"
#include "fuse-client/remote/foresight.h"
#include "fuse-client/remote/metadata_replay.h"
#include "fuse-client/remote/owned.h"

#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace dfs {

class NameClient;
struct Applied;

class Ahead {
 public:
  Ahead(Env& env, NameClient& names);
  ~Ahead() noexcept(false);
  KJ_DISALLOW_COPY(Ahead);

  void began(bool possible);  // an attach was answered; possible: the name server takes such commands
  void room(bool there) { room_ = there; }
  void sessionEnded(kj::Maybe<WorkOrigin> origin);  // of what is queued; null: that is lost
  uint64_t oldestMs() const;  // bootMs of the first command that is queued; now if there is none

  bool isPossible() const { return possible_; }
  kj::Maybe<Applied> answer(kj::Own<capnp::MallocMessageBuilder>& command);
  // Takes the command if its outcome is known.
  bool empty() const { return queue_.empty() && !replaying_; }
  void hurry();  // what waits is sent at once
  kj::Promise<void> caughtUp();
  // The name server has applied all that was answered by now, or it is lost.
  bool isNew(InodeId ino) const { return made_.count(ino) != 0; }
  // The name server may not know it yet.
  bool takeLost() { return std::exchange(lost_, false); }

  std::vector<Owned::Lease> held() const;
  // On what the name server may not know yet.
  uint64_t answers() const { return answers_; }
  uint64_t contradicted() const { return contradicted_; }  // the name server knew better: never, if all is right

 private:
  struct Command;

  bool mayAnswer();
  Task<void> sendAll();
  Task<void> sendSome();
  void refused(size_t count, kj::StringPtr why);
  void answered(size_t count);  // the oldest ones
  Task<void> fetchNumbers();
  Task<void> replay(kj::Own<MetadataReplay> work);

  Env& env_;
  NameClient& names_;
  Foresight foresight_;
  bool possible_ = false;
  bool room_ = false;

  std::deque<kj::Own<Command>> queue_;  // those being sent too, until they are answered
  size_t bytes_ = 0;                    // of it
  bool sending_ = false;
  bool hurry_ = false;
  Signal hurried_;
  Signal moved_;
  uint64_t added_ = 0, done_ = 0;  // commands so far
  std::map<InodeId, uint32_t> made_;  // by commands in the queue
  bool lost_ = false;
  bool replaying_ = false;  // the queue stays empty meanwhile
  uint64_t answers_ = 0;
  uint64_t contradicted_ = 0;

  NewInode next_;
  uint32_t numbersLeft_ = 0;
  uint32_t numbersAsked_;
  bool fetching_ = false;
};

}  // namespace dfs
