#pragma once
// Records what each session has said about orphans, the inodes that are unlinked but not yet freed
// (G4). A session *pins* an orphan that it still uses, and *disclaims* one that it does not.
//
// Thread: the loop's. Owner: Sessions, for one term. REQUIRES: sessions are in the table.

#include "nameserver/session/base/session_table.h"

namespace dfs {

class OrphanPins final : private SessionObserver {
 public:
  using Rpc = schema::Session;

  explicit OrphanPins(SessionTable& sessions) : sessions_(sessions) { sessions.observe(*this); }
  KJ_DISALLOW_COPY(OrphanPins);

  void pin(SessionId id, InodeId ino) { pins_[id].insert(ino); }
  void replace(SessionId id, std::set<InodeId> pins) { pins_[id] = kj::mv(pins); }
  Errno unpin(CallOrigin caller, Rpc::UnpinParams::Reader params, Rpc::UnpinResults::Builder);
  bool isPinned(InodeId ino) const;
  std::set<InodeId> all() const;
  size_t countOf(SessionId id) const;

  void disclaim(SessionId id, InodeId ino) { disclaimed_[id].insert(ino); }
  bool isStaleFor(CallOrigin caller, InodeId ino);
  // Returns whether the caller has disclaimed the inode. Throws as SessionTable::current() does.
  void freed(const std::vector<InodeId>& inos);

 private:
  void sessionFenced(SessionId id, bool) override;

  SessionTable& sessions_;
  std::map<SessionId, std::set<InodeId>> pins_, disclaimed_;
};

}  // namespace dfs
