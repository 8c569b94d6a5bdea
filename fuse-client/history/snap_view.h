#pragma once
// Keeps snapshots visible where a real `.snap` is stored, and checks who may enter old directories.
//
// - A stored `.snap` directory also lists the snapshots, which hide entries of the same name.
// - A user who cannot list another user's stored `.snap` gets a read-only substitute that has only
//   the snapshots.
// - A process that has found `.snap` by listing the parent is walking the tree, as rm -r, du and
//   backups do, and must not descend into snapshots. It sees only what is stored, until it has
//   listed all of `.snap` and starts again. No permission depends on this.
//
// Thread: the loop's. Owner: HistoryView; the arguments outlive it.

#include "fuse-client/history/inode_router.h"
#include "fuse-client/history/stored_snaps.h"
#include "fuse-client/vfs/soft_timeout.h"

#include <deque>

namespace dfs {

class SnapView final : public UserView {
 public:
  SnapView(MetadataClient& metadata, PastTree& tree, StoredSnaps& snaps, InodeRouter& router,
           SoftTimeout soft)
      : metadata_(metadata), tree_(tree), snaps_(snaps), router_(router), soft_(soft) {}
  KJ_DISALLOW_COPY(SnapView);

  kj::Promise<Errno> mayEnter(InodeId directory, Caller caller) override;
  kj::Promise<Errno> mayList(InodeId directory, Caller caller) override;
  kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved,
                                    Caller caller) override;
  kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId directory, uint64_t cookie,
                                                     uint32_t entriesMax, bool attrs,
                                                     Caller caller) override;
  void listedSnap(InodeId parent, const Caller& caller) override;

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);

 private:
  using Page = Outcome<std::vector<Listing>>;
  using Walker = std::tuple<InodeId, uint32_t, uint32_t>;  // Parent, uid and process.
  using Walk = schema::ClientState::SnapWalk::Stage;

  Task<Outcome<Attr>> lookupSnap(InodeId parent, std::string name, bool saved, Caller caller);
  Task<Outcome<Attr>> lookupInStored(InodeId stored, std::string name, bool saved, Caller caller);
  Task<bool> hidesSnapshots(InodeId parent, Attr stored, Caller caller);
  Task<Page> listStored(InodeId stored, uint64_t cookie, uint32_t entriesMax, bool attrs,
                        Caller caller);
  Task<Page> listMerged(InodeId stored, InodeId parent, std::vector<SnapshotInfo> snapshots,
                        uint64_t cookie, uint32_t entriesMax);
  Walk walkOf(InodeId parent, const Caller& caller) const;
  bool listsAsWalker(InodeId parent, const Caller& caller, uint64_t cookie);
  void endListing(InodeId parent, const Caller& caller);

  MetadataClient& metadata_;
  PastTree& tree_;
  StoredSnaps& snaps_;
  InodeRouter& router_;
  const SoftTimeout soft_;
  std::map<Walker, Walk> walks_;
  std::deque<Walker> walkOrder_;  // The keys of `walks_`, oldest first. Their number is bounded.
};

}  // namespace dfs
