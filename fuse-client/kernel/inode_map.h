#pragma once
// Which inodes the kernel knows, and which of them the name server keeps for us (G4).
//
// Thread: the loop's. Owner: KernelCache.
// Invariant: an inode is pinned here from the moment an answer said that it is used until the unpin
// after its last FORGET has been taken up.

#include "common/base/ids.h"
#include "fuse-client/kernel/inode_aliases.h"
#include "fuse-client/kernel/kernel_view.h"

#include <rpc-schema/types.capnp.h>

#include <map>
#include <set>
#include <string>
#include <vector>

namespace dfs {

class InodeMap {
 public:
  InodeMap() = default;
  KJ_DISALLOW_COPY(InodeMap);

  void count(InodeId ino, schema::Kind kind, uint32_t blockBytes);
  bool forget(InodeId ino, uint64_t lookups);
  // True: that was the last one.
  bool inUse(InodeId ino) const { return inodes_.count(ino) != 0; }
  schema::Kind kind(InodeId ino) const;
  uint32_t blockBytes(InodeId ino) const {
    auto found = inodes_.find(ino);
    return found == inodes_.end() ? 0 : found->second.blockBytes;
  }  // 0: not known
  KernelView::Summary* view(InodeId ino) {
    // Of a file that has no KernelFile. Null: it is not in use.
    auto found = inodes_.find(ino);
    return found == inodes_.end() ? nullptr : &found->second.view;
  }

  using Name = InodeAliases::Name;
  void named(InodeId ino, InodeId directory, const std::string& name);
  // By what the kernel knows it; the last one counts.
  kj::Maybe<const Name&> nameOf(InodeId ino) const;
  std::vector<Name> otherNames(InodeId ino, const Name& than, size_t countMax) const;
  InodeId at(const Name& name) const;  // what the kernel may have under that name; 0: nothing
  bool mayHaveUnknownNames(InodeId ino) const { return aliases_.isFull(ino); }
  void moved(InodeId ino, const Name& from,
             const Name& to);  // in the kernel alone; `to` may be outdated
  void removeAlias(const Name& name) { aliases_.remove(name); }
  void unlinked(const Name& name);  // by this kernel, which so no longer has that name
  std::set<Name> takeNames(InodeId ino);
  // Those that the kernel may cache for it, and that no other inode has had since. Its aliases are forgotten.

  void pin(InodeId ino) { pinned_.insert(ino); }
  bool unpin(InodeId ino) { return pinned_.erase(ino) != 0; }
  const std::set<InodeId>& pinned() const { return pinned_; }
  void sessionEnded() { pinned_.clear(); }
  size_t size() const { return inodes_.size(); }

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder);
  void callBegins(InodeId ino);              // one that sets the kernel's size without a handle
  bool mayBeOvercounted(InodeId ino) const;  // by a reply or a FORGET that a crash has cut off

 private:
  struct Known {
    uint64_t lookups = 0;
    schema::Kind kind = schema::Kind::NONE;
    uint32_t blockBytes = 0;
    Name name;
    KernelView::Summary view;
    bool ownsName = false;  // it is in lastNames_
    bool hadCall = false;
    bool mayBeOvercounted = false;
  };
  struct ByValue {
    bool operator()(const Name* a, const Name* b) const { return *a < *b; }
  };
  static void save(InodeId ino, const Known& known, schema::ClientState::Inode::Builder to);
  void record(InodeId ino, const Known& known);

  Recorder recorder_;
  std::map<InodeId, Known> inodes_;
  std::map<const Name*, InodeId, ByValue> lastNames_;  // into inodes_; of equal names, the latest
  InodeAliases aliases_;
  std::set<InodeId> pinned_;
};

inline void InodeMap::count(InodeId ino, schema::Kind kind, uint32_t blockBytes) {
  auto& known = inodes_[ino];
  ++known.lookups;
  known.kind = kind;
  known.blockBytes = blockBytes;
  record(ino, known);
}

inline std::set<InodeMap::Name> InodeMap::takeNames(InodeId ino) {
  auto names = aliases_.take(ino);
  auto found = inodes_.find(ino);
  if (found != inodes_.end() && found->second.ownsName) names.insert(found->second.name);
  return names;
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
    record(ino, found->second);
    return false;
  }
  if (found->second.ownsName) lastNames_.erase(&found->second.name);
  inodes_.erase(found);
  aliases_.take(ino);
  recorder_.erase(RecordKind::INODE, ino.value);
  return true;
}

inline schema::Kind InodeMap::kind(InodeId ino) const {
  if (ino == kRootInode) return schema::Kind::DIRECTORY;
  auto found = inodes_.find(ino);
  return found == inodes_.end() ? schema::Kind::NONE : found->second.kind;
}

}  // namespace dfs
