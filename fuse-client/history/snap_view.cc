#include "fuse-client/history/snap_view.h"

#include "common/posix/xattr.h"
#include "common/text/time_text.h"
#include "fuse-client/history/snapshot_client.h"
#include "fuse-client/vfs/permits.h"

#include <unistd.h>

#include <algorithm>
#include <set>

namespace dfs {

kj::Promise<Errno> SnapView::mayEnter(InodeId directory, Caller caller) {
  return soft_(tree_.mayAccess(directory, PastTree::Access::ENTER, kj::mv(caller)));
}

kj::Promise<Errno> SnapView::mayList(InodeId directory, Caller caller) {
  return soft_(tree_.mayAccess(directory, PastTree::Access::LIST, kj::mv(caller)));
}

// --- processes that walk the tree ---

void SnapView::listedSnap(InodeId parent, const Caller& caller) {
  constexpr size_t kWalksMax = 16'384;
  Walker walker{parent, caller.uid, caller.process};
  if (walks_.insert_or_assign(walker, Walk::FOUND).second) walkOrder_.push_back(walker);
  if (walkOrder_.size() <= kWalksMax) return;
  walks_.erase(walkOrder_.front());
  walkOrder_.pop_front();
}

SnapView::Walk SnapView::walkOf(InodeId parent, const Caller& caller) const {
  auto found = walks_.find({parent, caller.uid, caller.process});
  return found == walks_.end() ? Walk::NONE : found->second;
}

bool SnapView::listsAsWalker(InodeId parent, const Caller& caller, uint64_t cookie) {
  auto found = walks_.find({parent, caller.uid, caller.process});
  if (found == walks_.end() || found->second == Walk::NONE) return false;
  if (cookie == 0) found->second = found->second == Walk::LISTED ? Walk::NONE : Walk::LISTING;
  return found->second >= Walk::LISTING;
}

void SnapView::endListing(InodeId parent, const Caller& caller) {
  // A partial listing does not count: rm(1) first looks whether a directory is empty.
  if (walkOf(parent, caller) == Walk::LISTING)
    walks_[{parent, caller.uid, caller.process}] = Walk::LISTED;
}

// --- lookups ---

kj::Promise<Outcome<Attr>> SnapView::lookup(InodeId parent, std::string name, bool saved,
                                            Caller caller) {
  auto directory = snaps_.resolve(parent);
  if (PastTree::has(directory) || name == "." || name == ".." || parseTime(name))
    return router_.lookup(parent, kj::mv(name), saved);
  if (snaps_.isName(name)) return soft_(lookupSnap(directory, kj::mv(name), saved, kj::mv(caller)));
  return soft_(lookupInStored(directory, kj::mv(name), saved, kj::mv(caller)));
}

Task<bool> SnapView::hidesSnapshots(InodeId parent, Attr stored, Caller caller) {
  // Its owner must be able to change or remove it.
  if (PastTree::has(snaps_.resolve(stored.ino)) || stored.uid == caller.uid) co_return false;
  if (stored.kind == schema::Kind::DIRECTORY) {
    Outcome<Acl> acl = Acl();
    if (stored.xattrs) {
      auto value = co_await router_.getxattr(stored.ino, std::string(kAccessAclName));
      if (value.ok()) acl = Acl::parse(*value);
    }
    if (acl.ok() && permits(stored, *acl, caller, R_OK | X_OK)) co_return false;
  } else if (walkOf(parent, caller) != Walk::NONE) {
    co_return false;
  }
  auto snapshots = co_await askSnapshots(metadata_, parent, std::nullopt);
  co_return snapshots.ok() && !snapshots->empty();
}

Task<Outcome<Attr>> SnapView::lookupSnap(InodeId parent, std::string name, bool saved,
                                         Caller caller) {
  auto found = co_await router_.lookup(parent, name, saved);
  if (!found.ok()) co_return found.err();
  bool isReturned = false;
  KJ_DEFER(if (!isReturned) router_.forget(found->ino, 1));
  bool hides = co_await hidesSnapshots(parent, *found, caller);
  if (hides) co_return co_await tree_.substituteSnapOf(parent);
  isReturned = true;
  co_return *found;
}

Task<Outcome<Attr>> SnapView::lookupInStored(InodeId stored, std::string name, bool saved,
                                             Caller caller) {
  auto parent = co_await snaps_.parentOf(stored);
  if (parent.ok() && walkOf(*parent, caller) < Walk::LISTING) {
    auto snapshot = co_await tree_.directoryAt(*parent, name, stored);
    if (snapshot.err() != Errno::NO_ENT) co_return kj::mv(snapshot);
  }
  co_return co_await router_.lookup(stored, name, saved);
}

// --- listings ---

kj::Promise<SnapView::Page> SnapView::readdir(InodeId directory, uint64_t cookie,
                                              uint32_t entriesMax, bool attrs, Caller caller) {
  directory = snaps_.resolve(directory);
  if (!PastTree::has(directory))
    return soft_(listStored(directory, cookie, entriesMax, attrs, kj::mv(caller)));
  if (tree_.isSubstitute(directory) && listsAsWalker(tree_.origin(directory), caller, cookie)) {
    endListing(tree_.origin(directory), caller);
    return Page(Errno::ACCESS);  // as the stored one would answer
  }
  return soft_(tree_.readdir(directory, cookie, entriesMax, attrs));
}

Task<SnapView::Page> SnapView::listStored(InodeId stored, uint64_t cookie, uint32_t entriesMax,
                                          bool attrs, Caller caller) {
  auto parent = co_await snaps_.parentOf(stored);
  if (parent.ok() && !listsAsWalker(*parent, caller, cookie)) {
    auto snapshots = co_await askSnapshots(metadata_, *parent, std::nullopt);
    if (!snapshots.ok()) co_return snapshots.err();
    if (!snapshots->empty())
      co_return co_await listMerged(stored, *parent, kj::mv(*snapshots), cookie, entriesMax);
  }
  auto page = co_await snaps_.readdir(stored, cookie, entriesMax, attrs);
  if (parent.ok() && page.ok() && page->empty()) endListing(*parent, caller);
  co_return kj::mv(page);
}

Task<SnapView::Page> SnapView::listMerged(InodeId stored, InodeId parent,
                                          std::vector<SnapshotInfo> snapshots, uint64_t cookie,
                                          uint32_t entriesMax) {
  // In the order of cookies, so that a listing can continue anywhere.
  std::set<std::string> names;
  for (auto& snapshot : snapshots) names.insert(snapshot.name);
  std::vector<Listing> list;
  for (auto after = cookie; list.size() < entriesMax;) {
    auto page = co_await snaps_.readdir(stored, after, entriesMax, false);
    if (!page.ok()) co_return page.err();
    if (page->empty()) break;
    after = page->back().cookie;
    for (auto& entry : *page) {
      if (!names.contains(entry.name)) list.push_back(kj::mv(entry));
    }
  }
  for (auto& snapshot : snapshots) {
    auto entry = tree_.listingOf(snapshot, stored, parent);
    if (entry.cookie > cookie) list.push_back(kj::mv(entry));
  }
  std::sort(list.begin(), list.end(), [](auto& a, auto& b) { return a.cookie < b.cookie; });
  if (list.size() > entriesMax) list.resize(entriesMax);
  co_return kj::mv(list);
}

void SnapView::save(schema::ClientState::Builder to) const {
  fillList(to.initSnapWalks(walkOrder_.size()), walkOrder_, [this](auto saved, auto& walker) {
    auto [parent, uid, process] = walker;
    saved.setParent(parent.value);
    saved.setUid(uid);
    saved.setProcess(process);
    saved.setStage(walks_.at(walker));
  });
}

void SnapView::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getSnapWalks()) {
    walkOrder_.emplace_back(InodeId(saved.getParent()), saved.getUid(), saved.getProcess());
    walks_[walkOrder_.back()] = saved.getStage();
  }
}

}  // namespace dfs
