#pragma once
// What work on a whole tree has in common: the order, how much is under way, and the errors.
//
// Thread: the loop's. Owner: the work; it outlives its promises, and tree and observer outlive it.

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
  // Visits each entry and notes how that ends: directories one by one, others several at a time.
  // The result is that of listing.

  Task<std::vector<TreeEntry>> visitFiles(std::vector<TreeEntry> page, std::string path,
                                          Visit& visit);
  // Visits the entries that are not directories, several at a time. Returns the directories.

  template <typename Item, typename Work>
  kj::Promise<void> forEach(std::vector<Item>& items, uint32_t lanes, Work work) {
    // From the last to the first, until the work has ended. `items` outlives the promise.
    return forEachIndex(items.size(), lanes,
                        [this, &items, work](size_t index) -> kj::Promise<void> {
                          if (ended_) return kj::READY_NOW;
                          return work(items[items.size() - 1 - index]);
                        });
  }
  kj::Promise<void> noteResult(std::string path, kj::Promise<Errno> step) {
    return step.then([this, path = kj::mv(path)](Errno err) { note(path, err); });
  }

  void note(const std::string& path, Errno err);  // an error of the whole cluster ends the work
  void skip(const std::string& path, Errno err);  // an error of this entry alone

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
