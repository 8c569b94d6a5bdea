#pragma once
// The latest changes that this name server has applied, in memory (I1). It is no part of the replicated state.
//
// Thread: the loop's. Owner: Member; the state machine appends, and the leader's sessions read.
// Invariants:
//   1. It has every change at or after start(), in order. Every server gives a change the same position.
//   2. For each of these it can tell where a directory was and who could list it: formerly(), or else the store.
//   3. It stays within its size, and drops the oldest changes for that.

#include "common/async/waiting.h"
#include "common/cluster/change.h"
#include "common/posix/acl.h"

#include <kj/timer.h>

#include <deque>
#include <map>

namespace dfs {

inline constexpr size_t kChangeLogBytes = 32U << 20;

struct DirectoryState {
  InodeId parent;  // 0: it is the root
  std::string name;
  Guarded guard{};
  Acl acl;
};

class ChangeLog {
 public:
  struct Record {
    // A Change, packed.
    uint64_t index = 0;
    uint32_t ordinal = 0;
    Change::Kind kind{};
    Change::Detail detail{};
    InodeId ino, other, directory, fromDirectory;
    schema::Kind type{}, otherType{};
    bool isGone = false, isOtherGone = false;
    uint8_t nameBytes = 0;
    SessionId sender;
    kj::TimePoint at = kj::origin<kj::TimePoint>();  // no earlier than it happened
    std::string names;                               // the new one, then the old one

    ChangePosition position() const { return {index, ordinal}; }
    Change unpack(kj::TimePoint now) const;
  };

  explicit ChangeLog(kj::Timer& timer, size_t bytesMax = kChangeLogBytes)
      : timer_(timer), bytesMax_(bytesMax) {}
  KJ_DISALLOW_COPY(ChangeLog);

  // --- for the state machine
  void startAfter(uint64_t appliedIndex) { start_ = end_ = {appliedIndex + 1, 0}; }  // once, first
  void beginEntry(uint64_t index) { end_ = {index, 0}; }
  void endEntry(uint64_t index);
  void keepFormer(InodeId directory, DirectoryState state);  // before the change that ends it
  void add(const Change& change, SessionId sender);          // `next` is ignored

  // --- for readers. Records are numbered in this process; any append may drop some.
  ChangePosition start() const { return start_; }
  ChangePosition end() const { return end_; }
  uint64_t numberAt(ChangePosition position) const;  // of the first record at or after it
  uint64_t endNumber() const { return firstNumber_ + records_.size(); }
  const Record& at(uint64_t number) const { return records_[number - firstNumber_]; }
  const DirectoryState* formerly(InodeId directory, uint64_t number) const;
  // As it was just before that record. Null: as the store has it.
  kj::Promise<void> grown() { return grown_.next(); }
  kj::TimePoint now() const { return timer_.now(); }

 private:
  using FormerKey = std::pair<InodeId, uint64_t>;  // the number of the first record after its end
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
