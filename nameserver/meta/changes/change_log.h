#pragma once
// An in-memory log of the latest changes that this name server has applied (I1). It is not part of
// the replicated state.
//
// Thread: the loop's. Owner: Member; the state machine appends, and the leader's sessions read.
// Invariants:
//   1. The log has every change at or after start(), in order. Every server gives a change the same
//      position.
//   2. For each of these changes, formerly() or else the store tells where a directory was at that
//      time and who could list it.
//   3. The log stays within its size by dropping the oldest changes.

#include "common/async/waiting.h"
#include "common/cluster/change.h"
#include "common/posix/acl.h"

#include <kj/timer.h>

#include <deque>
#include <map>

namespace dfs {

inline constexpr size_t kChangeLogBytes = 32U << 20;

struct DirectoryState {
  InodeId parent;  // Zero for the root.
  std::string name;
  Guarded guard{};
  Acl acl;
};

class ChangeLog {
 public:
  struct Record {
    // A Change in compact form.
    uint64_t index = 0;
    uint32_t ordinal = 0;
    Change::Kind kind{};
    Change::Detail detail{};
    InodeId ino, other, directory, fromDirectory;
    schema::Kind type{}, otherType{};
    bool isGone = false, isOtherGone = false;
    uint8_t nameBytes = 0;
    SessionId sender;
    kj::TimePoint at = kj::origin<kj::TimePoint>();  // Never earlier than the change happened.
    std::string names;                               // The new name, followed by the old name.

    ChangePosition position() const { return {index, ordinal}; }
    Change unpack(kj::TimePoint now) const;
  };

  explicit ChangeLog(kj::Timer& timer, size_t bytesMax = kChangeLogBytes)
      : timer_(timer), bytesMax_(bytesMax) {}
  KJ_DISALLOW_COPY(ChangeLog);

  // --- for the state machine
  void startAfter(uint64_t appliedIndex) { start_ = end_ = {appliedIndex + 1, 0}; }
  // Call this once, before anything else.

  void beginEntry(uint64_t index) { end_ = {index, 0}; }
  void endEntry(uint64_t index);
  void keepFormer(InodeId directory, DirectoryState state);
  // Saves the directory's state. Call this before adding the change that ends that state.

  void add(const Change& change, SessionId sender);  // Ignores `change.next`.

  // --- for readers. Record numbers are local to this process, and any append may drop old records.
  ChangePosition start() const { return start_; }
  ChangePosition end() const { return end_; }
  uint64_t numberAt(ChangePosition position) const;
  // Returns the number of the first record at or after that position.

  uint64_t endNumber() const { return firstNumber_ + records_.size(); }
  const Record& at(uint64_t number) const { return records_[number - firstNumber_]; }
  const DirectoryState* formerly(InodeId directory, uint64_t number) const;
  // Returns the directory's state just before the record `number`, or null if the directory has not
  // changed since, so that the store has its state.

  kj::Promise<void> grown() { return grown_.next(); }
  kj::TimePoint now() const { return timer_.now(); }

 private:
  using FormerKey = std::pair<InodeId, uint64_t>;
  // A directory, and the number of the record that ended the saved state.

  using Formers = std::map<FormerKey, DirectoryState>;

  void dropOldest();

  kj::Timer& timer_;
  const size_t bytesMax_;
  size_t bytes_ = 0;
  ChangePosition start_, end_;
  uint64_t firstNumber_ = 0;
  std::deque<Record> records_;
  Formers formers_;
  std::deque<Formers::iterator> formersByAge_;
  Signal grown_;
};

}  // namespace dfs
