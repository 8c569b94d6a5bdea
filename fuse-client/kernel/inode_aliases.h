#pragma once
// Earlier names under which the kernel may still cache a file: hard links, and names that other mounts have changed. Each keeps a
// deleted file pinned until it is invalidated (G4).
//
// Thread: the loop's. Owner: InodeMap. Invariant: a name belongs to one inode, and an inode has at most kPerInodeMax.

#include "common/base/ids.h"

#include <map>
#include <set>
#include <string>

namespace dfs {

class InodeAliases {
 public:
  struct Name {
    InodeId directory;
    std::string name;
    auto operator<=>(const Name&) const = default;  // NOLINT(modernize-use-nullptr)
  };
  static constexpr size_t kPerInodeMax = 1024;   // further ones last until the kernel evicts them

  void add(InodeId ino, const Name& name) {
    remove(name);
    auto& names = names_[ino];
    if (names.size() == kPerInodeMax) return;
    names.insert(name);
    inodes_[name] = ino;
  }

  void remove(const Name& name) {
    auto owner = inodes_.extract(name);
    if (!owner) return;
    auto names = names_.find(owner.mapped());
    names->second.erase(name);
    if (names->second.empty()) names_.erase(names);
  }

  std::set<Name> take(InodeId ino) {
    auto names = names_.extract(ino);
    if (!names) return {};
    for (const auto& name : names.mapped()) inodes_.erase(name);
    return std::move(names.mapped());
  }

  const std::map<Name, InodeId>& all() const { return inodes_; }

 private:
  std::map<InodeId, std::set<Name>> names_;
  std::map<Name, InodeId> inodes_;
};

}  // namespace dfs
