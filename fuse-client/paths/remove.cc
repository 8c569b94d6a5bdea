// Removing a tree, from the bottom. The directories in progress are on an explicit stack, so no depth overflows the thread's.

#include "fuse-client/paths/descent.h"

#include <deque>

namespace dfs {
namespace {

class TreeRemover {
 public:
  enum class Mode { BEST_EFFORT, STRICT };  // as removeTree(), as purgeTree()

  TreeRemover(Tree& tree, TreeObserver& observer, Mode mode, uint32_t depthMax)
      : tree_(tree),
        observer_(observer),
        isStrict_(mode == Mode::STRICT),
        depthMax_(depthMax),
        descent_(tree, observer, isStrict_ ? kStrictLanes : Descent::kLanes) {}

  Task<Errno> run(Spot top) {
    auto err = Errno::NO_ENT;
    if (top.inode) err = co_await enter(kj::mv(top), "");
    descent_.note("", err);
    while (!levels_.empty() && !descent_.ended() && !(isStrict_ && descent_.errors() > 0))
      co_await step(levels_.back());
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

  Task<Errno> enter(Spot spot, std::string path) {
    // Removes the entry, or pushes it if it must be emptied first.
    auto inode = *spot.inode;
    observer_.begins(path, *inode);
    if (!isStrict_ || !inode.isDirectory()) {
      // First as it is: an empty directory need not be readable, and one that may not go stays whole.
      auto err = co_await tree_.remove(spot);
      if (err != Errno::NOT_EMPTY || !inode.isDirectory()) co_return finish(path, err);
    }
    if (levels_.size() >= depthMax_) co_return Errno::NAME_TOO_LONG;
    if (levels_.size() >= kTreeDepthMax) path.clear();  // or memory would grow quadratically
    levels_.push_back({kj::mv(spot), path, DirectoryReader(tree_, inode), descent_.errors()});
    co_return Errno::OK;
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
    if (err == Errno::OK && descent_.errors() == level.errorsBefore && !level.spot.name.empty()) {
      auto removed = co_await tree_.remove(level.spot);
      err = finish(level.path, removed);
    }
    descent_.note(level.path, err);
    levels_.pop_back();
  }

  Errno finish(const std::string& path, Errno err) {
    if (err == Errno::OK) observer_.done(path);
    return err == Errno::NO_ENT && !isStrict_ ? Errno::OK : err;  // somebody else was faster
  }

  Tree& tree_;
  TreeObserver& observer_;
  const bool isStrict_;
  const uint32_t depthMax_;
  Descent descent_;
  std::deque<Level> levels_;  // from the top down
};

}  // namespace

Tree asNewProcess(const Tree& tree) {
  auto caller = tree.caller();
  caller.process = static_cast<uint32_t>(tree.host().env().random.next()) | 1;
  return {tree.host(), kj::mv(caller)};
}

Task<Errno> removeTree(Tree& tree, Spot spot, TreeObserver& observer, uint32_t depthMax) {
  auto process = asNewProcess(tree);
  TreeRemover remover(process, observer, TreeRemover::Mode::BEST_EFFORT, depthMax);
  co_return co_await remover.run(kj::mv(spot));
}

Task<Errno> purgeTree(Tree& tree, Spot spot) {
  TreeObserver nobody;
  TreeRemover remover(tree, nobody, TreeRemover::Mode::STRICT, kAnyDepth);
  co_return co_await remover.run(kj::mv(spot));
}

Task<Errno> emptyDirectory(Tree& tree, const HeldInode& directory) {
  return purgeTree(tree, {directory, "", directory});
}

}  // namespace dfs
