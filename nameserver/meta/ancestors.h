#pragma once
// The shared walk up the tree, by which a directory inherits settings: quotas, retention rules,
// mirrors, snapshots and subtrees.
//
// Thread: the loop's. The store outlives the walk, and no directory moves during it.

#include "nameserver/meta/store.h"

#include <iterator>
#include <map>
#include <utility>
#include <vector>

namespace dfs::meta {

class Ancestors {
  // A range that yields the directory itself, then its parent, and so on up to the root. It ends
  // early after a directory that has no inode.
 public:
  enum class Removed {
    FOLLOW,  // A directory in the trash inherits from its former parent.
    STOP,    // A directory in the trash inherits nothing.
  };

  Ancestors(Store& store, InodeId directory, Removed removed = Removed::FOLLOW)
      : store_(store), at_(directory), removed_(removed) {}
  // The range is empty if `directory` is zero.

  Ancestors begin() const { return *this; }
  static std::default_sentinel_t end() { return {}; }
  bool operator==(std::default_sentinel_t) const { return !at_; }
  InodeId operator*() const { return at_; }
  void operator++() {
    auto child = std::exchange(at_, {});
    if (child == kRootInode) return;
    auto inode = removed_ == Removed::FOLLOW ? store_.anyInode(child) : store_.inode(child);
    KJ_IF_MAYBE(found, inode) at_ = found->parent;
  }

 private:
  Store& store_;
  InodeId at_;
  Removed removed_;
};

template <typename T> class Inherited {
  // Caches a value that follows from a directory and its parent's value, so that each ancestor is
  // visited only once for many directories. The cache does not notice changes of the store.
 public:
  template <typename Derive> T of(Store& store, InodeId directory, Derive derive) {
    // Calls derive(directory, value of its parent). The value above the root is T().
    std::vector<InodeId> unknown;
    T value{};
    for (auto at : Ancestors(store, directory)) {
      if (auto found = known_.find(at); found != known_.end()) {
        value = found->second;
        break;
      }
      unknown.push_back(at);
    }
    for (auto i = unknown.size(); i-- > 0;) known_[unknown[i]] = value = derive(unknown[i], value);
    return value;
  }
  void set(InodeId directory, T value) { known_[directory] = value; }
  size_t size() const { return known_.size(); }

 private:
  std::map<InodeId, T> known_;
};

}  // namespace dfs::meta
