#pragma once
// What operations on a whole tree share: the order of the walk, its concurrency, and the handling
// of errors.
//
// Thread: the loop's. Owner: the operation. A Descent outlives its promises, and the tree and the
// observer outlive it.

#include "common/async/parallel.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/recursive.h"

namespace dfs {

class Descent {
 public:
  static constexpr uint32_t kLanes = 32;
  using Visit = kj::Function<kj::Promise<Errno>(const TreeEntry& entry, const std::string& path)>;

  Descent(Tree& tree, TreeObserver& observer, uint32_t lanes = kLanes)
      : tree_(tree), observer_(observer), lanes_(lanes) {}

  Task<Errno> through(HeldInode directory, std::string path, Visit visit);
  // Visits each entry and notes the result of the visit. Directories are visited one by one, other
  // entries several at a time. Returns the result of listing the directory, or the first error if
  // the operation has ended early.

  Task<std::vector<TreeEntry>> visitFiles(std::vector<TreeEntry> page, std::string path,
                                          Visit& visit);
  // Visits the entries that are not directories, several at a time. Returns the directories.

  template <typename Item, typename Work>
  kj::Promise<void> forEach(std::vector<Item>& items, uint32_t lanes, Work work) {
    // Works on the items from the last to the first, and stops once ended(). `items` must outlive
    // the promise.
    return forEachIndex(items.size(), lanes,
                        [this, &items, work](size_t index) -> kj::Promise<void> {
                          if (ended_) return kj::READY_NOW;
                          return work(items[items.size() - 1 - index]);
                        });
  }
  kj::Promise<void> noteResult(std::string path, kj::Promise<Errno> step) {
    return step.then([this, path = kj::mv(path)](Errno err) { note(path, err); });
  }

  void note(const std::string& path, Errno err);
  // Records an error. IO, NO_SPACE and QUOTA concern the whole cluster, and end the operation.
  void skip(const std::string& path, Errno err);  // Records an error that concerns only this entry.

  Errno firstError() const { return first_; }
  bool ended() const { return ended_; }
  uint64_t errors() const { return errors_; }

 private:
  Task<void> visitEntry(TreeEntry entry, std::string directory, Visit& visit);

  Tree& tree_;
  TreeObserver& observer_;
  const uint32_t lanes_;
  Errno first_ = Errno::OK;
  uint64_t errors_ = 0;
  bool ended_ = false;
};

}  // namespace dfs
