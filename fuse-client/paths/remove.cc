// Removing a tree, from the bottom. The directories in progress are on an explicit stack, so no depth overflows the thread's.

#include "fuse-client/paths/descent.h"

#include <deque>

namespace dfs {
namespace {

struct RemovalOptions {
  uint32_t depthMax = kAnyDepth;
  bool isStrict = false;  // as purgeTree()
  bool keepsTop = false;
};

class TreeRemover {
 public:
  TreeRemover(Tree& tree, TreeObserver& observer, RemovalOptions options)
      : tree_(tree),
        observer_(observer),
        options_(options),
        descent_(tree, observer, options.isStrict ? kStrictLanes : Descent::kLanes) {}

  Task<Errno> run(Spot top) {
    do {
      hasMovedUp_ = false;
      auto err = Errno::NO_ENT;
      if (top.inode) err = co_await enter(top, "");
      descent_.note("", err);
      while (!levels_.empty() && !hasGivenUp()) co_await step(levels_.back());
    } while (hasMovedUp_ && !hasGivenUp());
    co_return descent_.firstError();
  }

 private:
  static constexpr uint32_t kStrictLanes = 256;  // a page of entries

  struct Level {
    Spot spot;
    std::string path;
    DirectoryReader reader;
    uint64_t errorsBefore;
    std::vector<TreeEntry> subdirectories = {};  // of the current page, not entered yet
  };

  bool hasGivenUp() const {
    return descent_.ended() || (options_.isStrict && descent_.errors() > 0);
  }

  Task<Errno> enter(Spot spot, std::string path) {
    // Removes the entry, or pushes it if it must be emptied first.
    auto inode = *spot.inode;
    observer_.begins(path, *inode);
    if (!options_.isStrict || !inode.isDirectory()) {
      // First as it is: an empty directory need not be readable, and one that may not go stays whole.
      auto err = co_await tree_.remove(spot);
      if (err != Errno::NOT_EMPTY || !inode.isDirectory()) co_return finish(path, err);
    }
    if (levels_.size() >= options_.depthMax) co_return Errno::NAME_TOO_LONG;
    if (levels_.size() >= kTreeDepthMax) {
      if (!options_.isStrict) {
        auto err = co_await moveUp(spot);
        if (err != Errno::X_DEV) co_return err;  // else it lies behind a border, and is entered
      }
      path.clear();  // or memory would grow quadratically
    }
    levels_.push_back({kj::mv(spot), path, DirectoryReader(tree_, inode), descent_.errors()});
    co_return Errno::OK;
  }

  Task<Errno> moveUp(Spot directory) {
    // Into the top directory, where the next pass finds it. Nobody can have taken a random name.
    auto name = kj::str("removed-", kj::hex(tree_.host().env().random.next()));
    Spot to{*levels_.front().spot.inode, name.cStr(), {}};
    auto err = co_await tree_.move(directory, to, /*replace=*/false);
    hasMovedUp_ = hasMovedUp_ || err == Errno::OK;
    co_return err;
  }

  Task<void> step(Level& level) {
    // Enters a subdirectory, removes the files of the next page, or leaves the level.
    auto directory = *level.spot.inode;
    Descent::Visit visit = [this, &directory](const TreeEntry& entry, const std::string& path) {
      return enter({directory, entry.name, entry.inode}, path);
    };
    if (!level.subdirectories.empty()) {
      auto entry = kj::mv(level.subdirectories.back());
      level.subdirectories.pop_back();
      auto path = level.path + "/" + entry.name;
      auto err = co_await visit(entry, path);
      descent_.note(path, err);
      co_return;
    }
    auto page = co_await level.reader.next();
    if (page.ok() && !page->empty()) {
      level.subdirectories = co_await descent_.visitFiles(kj::mv(*page), level.path, visit);
      co_return;
    }
    auto err = page.err();
    bool stays = levels_.size() == 1 && (options_.keepsTop || hasMovedUp_);
    if (err == Errno::OK && descent_.errors() == level.errorsBefore && !stays) {
      auto removed = co_await tree_.remove(level.spot);
      err = finish(level.path, removed);
    }
    descent_.note(level.path, err);
    levels_.pop_back();
  }

  Errno finish(const std::string& path, Errno err) {
    if (err == Errno::OK) observer_.done(path);
    if (err == Errno::NO_ENT && !options_.isStrict) return Errno::OK;  // somebody else was faster
    return err;
  }

  Tree& tree_;
  TreeObserver& observer_;
  const RemovalOptions options_;
  Descent descent_;
  std::deque<Level> levels_;  // from the top down
  bool hasMovedUp_ = false;   // in this pass
};

Task<Errno> removeStrictly(Tree& tree, Spot spot, bool keepsTop) {
  TreeObserver nobody;
  TreeRemover remover(tree, nobody, {.isStrict = true, .keepsTop = keepsTop});
  co_return co_await remover.run(kj::mv(spot));
}

}  // namespace

Tree asNewProcess(const Tree& tree) {
  auto caller = tree.caller();
  caller.process = static_cast<uint32_t>(tree.host().env().random.next()) | 1;
  return {tree.host(), kj::mv(caller)};
}

Task<Errno> removeTree(Tree& tree, Spot spot, TreeObserver& observer, uint32_t depthMax) {
  auto process = asNewProcess(tree);
  TreeRemover remover(process, observer, {.depthMax = depthMax});
  co_return co_await remover.run(kj::mv(spot));
}

Task<Errno> purgeTree(Tree& tree, Spot spot) {
  if (spot.name.empty()) co_return Errno::BUSY;
  co_return co_await removeStrictly(tree, kj::mv(spot), /*keepsTop=*/false);
}

Task<Errno> emptyDirectory(Tree& tree, const HeldInode& directory) {
  return removeStrictly(tree, {directory, "", directory}, /*keepsTop=*/true);
}

}  // namespace dfs
