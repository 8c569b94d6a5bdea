#pragma once
// Remembers which sessions used an inode last, for one kind of use (writing or locking).
//
// Thread: the loop's. Owner: LeaseService, LockService. The record is in memory only, and bounded.
// It covers at least the kGeneration inodes that were used last.

#include "common/base/ids.h"

#include <algorithm>
#include <unordered_map>
#include <utility>
#include <vector>

namespace dfs {

class LastUsers {
 public:
  void note(InodeId ino, SessionId session, bool shared = false) {
    auto users = find(ino);
    if (users.last != session) users.before = std::exchange(users.last, session);
    auto& sharers = users.sharers;
    if (!shared) {
      users.exclusive = session;
      sharers.clear();
    } else if (session != users.exclusive && sharers.size() < kSharersMax &&
               !std::count(sharers.begin(), sharers.end(), session)) {
      sharers.push_back(session);
    }
    if (recent_.size() >= kGeneration) older_ = std::exchange(recent_, {});
    recent_[ino.value] = std::move(users);
  }
  SessionId lastExcept(InodeId ino, SessionId session) const {
    // Returns the inode's last user other than `session`, or 0 if that is not known.
    auto users = find(ino);
    return users.last == session ? users.before : users.last;
  }
  std::vector<SessionId> sharers(InodeId ino) const { return find(ino).sharers; }
  // Returns some of the sessions that have used the inode only in shared mode, with no exclusive
  // use since.

 private:
  static constexpr size_t kGeneration = 65536, kSharersMax = 32;
  struct Users {
    SessionId last, before;  // These are two different sessions.
    SessionId exclusive;
    std::vector<SessionId> sharers;
  };
  Users find(InodeId ino) const {
    for (auto* generation : {&recent_, &older_}) {
      if (auto found = generation->find(ino.value); found != generation->end())
        return found->second;
    }
    return {};
  }

  std::unordered_map<uint64_t, Users> recent_, older_;
};

}  // namespace dfs
