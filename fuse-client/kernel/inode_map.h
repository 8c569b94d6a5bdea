#pragma once
// Which inodes the kernel knows, and which of them the name server keeps for us (G4).
//
// Thread: the loop's. Owner: KernelCache.
// Invariant: an inode is pinned here from the moment an answer said that it is used until the unpin
// after its last FORGET has been taken up.

#include "common/base/ids.h"
#include "fuse-client/kernel/inode_aliases.h"

#include <rpc-schema/types.capnp.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace dfs {

class InodeMap {
 public:
  void count(InodeId ino, schema::Kind kind, uint32_t blockBytes);
  bool forget(InodeId ino, uint64_t lookups);
  // True: that was the last one.
  bool inUse(InodeId ino) const { return inodes_.count(ino) != 0; }
  schema::Kind kind(InodeId ino) const;
  uint32_t blockBytes(InodeId ino) const {
    auto found = inodes_.find(ino);
    return found == inodes_.end() ? 0 : found->second.blockBytes;
  }  // 0: not known

  struct Name {
    InodeId directory;
    std::string name;
  };
  void named(InodeId ino, InodeId directory, const std::string& name);
  // By what the kernel knows it; the last one counts.
  kj::Maybe<const Name&> nameOf(InodeId ino) const;
  InodeAliases& aliases() { return aliases_; }  // the names before the last one

  void pin(InodeId ino) { pinned_.insert(ino); }
  bool unpin(InodeId ino) { return pinned_.erase(ino) != 0; }
  const std::set<InodeId>& pinned() const { return pinned_; }
  void sessionEnded() { pinned_.clear(); }
  size_t size() const { return inodes_.size(); }

 private:
  struct Known {
    uint64_t lookups = 0;
    schema::Kind kind = schema::Kind::NONE;
    uint32_t blockBytes = 0;
    Name name;
  };
  std::map<InodeId, Known> inodes_;
  InodeAliases aliases_;
  std::set<InodeId> pinned_;
};

inline void InodeMap::count(InodeId ino, schema::Kind kind, uint32_t blockBytes) {
  auto& known = inodes_[ino];
  ++known.lookups;
  known.kind = kind;
  known.blockBytes = blockBytes;
}

inline void InodeMap::named(InodeId ino, InodeId directory, const std::string& name) {
  aliases_.remove({directory, name});
  auto found = inodes_.find(ino);
  if (found == inodes_.end()) return;
  auto& last = found->second.name;
  if (last.directory == directory && last.name == name) return;
  if (found->second.kind == schema::Kind::FILE && !last.name.empty())
    aliases_.add(ino, {last.directory, last.name});
  last = {directory, name};
}

inline kj::Maybe<const InodeMap::Name&> InodeMap::nameOf(InodeId ino) const {
  auto found = inodes_.find(ino);
  if (found == inodes_.end() || found->second.name.name.empty()) return nullptr;
  return found->second.name;
}

inline bool InodeMap::forget(InodeId ino, uint64_t lookups) {
  auto found = inodes_.find(ino);
  if (found == inodes_.end()) return false;
  if (found->second.lookups > lookups) {
    found->second.lookups -= lookups;
    return false;
  }
  inodes_.erase(found);
  aliases_.take(ino);
  return true;
}

inline schema::Kind InodeMap::kind(InodeId ino) const {
  if (ino == kRootInode) return schema::Kind::DIRECTORY;
  auto found = inodes_.find(ino);
  return found == inodes_.end() ? schema::Kind::NONE : found->second.kind;
}

}  // namespace dfs
