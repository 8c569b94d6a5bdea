#pragma once
// Tracks the earlier names under which the kernel may still cache a file: hard links, and names
// that other mounts have changed. Each such name keeps a deleted file pinned until the name is
// invalidated (G4).
//
// Thread: the loop's. Owner: InodeMap.
// Invariant: a name belongs to one inode, and an inode has at most kPerInodeMax names.

#include "common/base/checksum.h"
#include "fuse-client/vfs/wire_forms.h"

#include <map>
#include <set>
#include <string>

namespace dfs {

class InodeAliases {
 public:
  using Name = EntryName;
  static constexpr size_t kPerInodeMax = 1024;
  // Further names are not tracked, and last until the kernel evicts them.

  void add(InodeId ino, const Name& name) {
    remove(name);
    auto& names = names_[ino];
    if (names.size() == kPerInodeMax) return;
    names.insert(name);
    inodes_[name] = ino;
    recorder_.put<Saved>(RecordKind::ALIAS, keyOf(name), [&](auto to) { save(name, ino, to); });
  }

  void remove(const Name& name) {
    auto owner = inodes_.extract(name);
    if (!owner) return;
    recorder_.erase(RecordKind::ALIAS, keyOf(name));
    auto names = names_.find(owner.mapped());
    names->second.erase(name);
    if (names->second.empty()) names_.erase(names);
  }

  std::vector<Name> of(InodeId ino, size_t countMax) const {
    auto names = names_.find(ino);
    if (names == names_.end()) return {};
    auto first = names->second.begin();
    return {first, std::next(first, std::min(names->second.size(), countMax))};
  }

  InodeId at(const Name& name) const {
    // Returns 0 if no inode has this alias.
    auto owner = inodes_.find(name);
    return owner == inodes_.end() ? InodeId() : owner->second;
  }

  bool isFull(InodeId ino) const {
    auto names = names_.find(ino);
    return names != names_.end() && names->second.size() == kPerInodeMax;
  }

  std::set<Name> take(InodeId ino) {
    auto names = names_.extract(ino);
    if (!names) return {};
    for (const auto& name : names.mapped()) {
      inodes_.erase(name);
      recorder_.erase(RecordKind::ALIAS, keyOf(name));
    }
    return std::move(names.mapped());
  }

  void save(schema::ClientState::Builder to) const {
    fillList(to.initAliases(inodes_.size()), inodes_,
             [](auto saved, auto& alias) { save(alias.first, alias.second, saved); });
  }
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  using Saved = schema::ClientState::Alias;
  static uint64_t keyOf(const Name& name) {
    return checksum(dataOf(name.name), name.directory.value);
  }
  static void save(const Name& name, InodeId ino, Saved::Builder to) {
    to.setIno(ino.value);
    to.setDirectory(name.directory.value);
    to.setName(dataOf(name.name));
  }

  Recorder recorder_;
  std::map<InodeId, std::set<Name>> names_;
  std::map<Name, InodeId> inodes_;
};

}  // namespace dfs
