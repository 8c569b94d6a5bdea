#pragma once
// Which sessions used an inode last, in one respect (writing, locking).
//
// Thread: the loop's. Owner: Sessions. Memory only and bounded: it knows at least the kGeneration inodes that were used last.

#include "common/ids.h"

#include <unordered_map>
#include <utility>

namespace dfs {

class LastUsers {
 public:
  void note(InodeId ino, SessionId session) {
    Users users{session, lastExcept(ino, session)};
    if (recent_.size() >= kGeneration) older_ = std::exchange(recent_, {});
    recent_[ino.value] = users;
  }

  SessionId lastExcept(InodeId ino, SessionId session) const {
    // 0: not known.
    for (auto* generation : {&recent_, &older_}) {
      auto found = generation->find(ino.value);
      if (found == generation->end()) continue;
      return found->second.last == session ? found->second.before : found->second.last;
    }
    return SessionId();
  }

 private:
  static constexpr size_t kGeneration = 65536;
  struct Users {
    SessionId last, before;  // they differ
  };
  std::unordered_map<uint64_t, Users> recent_, older_;
};

}  // namespace dfs
