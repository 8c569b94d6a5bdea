#pragma once
// Removes lost files, and purges them from history (J9).
//
// Thread: main's, which has no event loop yet.
// Owner: the command. The constructor's arguments outlive the object.
// Invariant: a name is removed only if the file has stayed unchanged from before the last check of
// its loss until the removal.
// Errors: those of one file are printed and counted; those of the cluster are thrown.

#include "tools/fsck/lost_finder.h"
#include "tools/transfer/remote.h"

namespace dfs {

struct LostScope {
  // The tree that `dfs lost` looks at. Both paths lack the "/" at their end.
  std::vector<std::string> nameservers;
  std::string top = {};    // From the cluster's root.
  std::string given = {};  // As the user typed it.

  bool contains(const std::string& path) const {
    return top.empty() || path.starts_with(top + "/");
  }
  std::string called(const std::string& path) const {
    return contains(path) ? given + path.substr(top.size()) : path;
  }
};

class LostRemover {
 public:
  struct Totals {
    uint64_t names = 0;   // The number of names removed.
    uint64_t spared = 0;  // The files that have changed, or can be read again.
    uint64_t purged = 0;  // The entries purged from history.
    uint64_t kept = 0;
    // The files that stay in history because older versions are found through them.

    int failureCode = 0;  // The exit code of the first failure.
  };
  using Observer = std::function<void(const fsck::Loss& loss, const std::string& path)>;

  LostRemover(const LostScope& scope, Observer removed, Totals& totals);
  KJ_DISALLOW_COPY(LostRemover);

  void run(const std::vector<fsck::Loss>& losses);
  // Handles the losses of live files and of history. Call it only once.

 private:
  using Losses = std::vector<fsck::Loss>;
  struct Target {
    fsck::Loss loss;
    std::string path;
    std::optional<Spot> spot = {};
  };

  Losses removeOneNameEach(const Losses& losses);  // Returns the files with further names.
  Task<void> locate(Target& target);
  Task<void> remove(Target& target, Losses& withMoreNames);
  uint64_t purge(const Losses& losses);  // This and purgeBatch() return how many files stay.
  uint64_t purgeBatch(Losses losses);
  void fail(const std::string& path, Errno err);
  void awaitAll(kj::Vector<kj::Promise<void>> calls);

  const LostScope& scope_;
  const Observer removed_;
  Totals& totals_;
  Remote remote_;
  ClusterClient cluster_;
  LostFinder finder_{cluster_};
};

}  // namespace dfs
