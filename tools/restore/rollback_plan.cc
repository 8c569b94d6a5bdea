#include "tools/restore/rollback_plan.h"

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/policy_border.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/restore/restore_target.h"
#include "tools/restore/snapshot_fit.h"
#include "tools/restore/snapshot_match.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <set>

namespace dfs {
namespace {

class RollbackPlanner {
 public:
  using Present = std::optional<HeldInode>;

  RollbackPlanner(Tree& tree, std::optional<Time> taken, Descent& descent, TreeObserver& observer)
      : tree_(tree),
        vfs_(tree.vfs()),
        uid_(tree.caller().uid),
        taken_(taken),
        descent_(descent),
        observer_(observer) {}

  Task<Outcome<RollbackPlan>> run(HeldInode from, Present to);

 private:
  struct Parent {
    bool writable = true;
    bool protectsOthers = false;  // by its sticky bit
    bool certain = true;          // dropUnsafe() will not drop its step
    InodeId quota = {};
    StoragePolicy policy = {};
  };
  using Entries = std::map<std::string, Present>;

  Task<Errno> checkTarget(HeldInode from, HeldInode to);
  Task<Errno> checkQuotas(HeldInode from, HeldInode to);
  Task<Errno> readPolicies(InodeId top);
  Task<Errno> compare(RollbackStep& into, Parent parent, TreeEntry from, Present today,
                      std::string path);
  Task<Errno> compareDirectory(RollbackStep& into, Parent parent, RollbackStep step, HeldInode from,
                               Present today, std::string path);
  Task<Errno> compareEntries(RollbackStep& step, Parent self, HeldInode from, Entries today,
                             std::string path);
  Task<Errno> mayCopy(HeldInode from);
  Task<Removal> removalOf(Parent parent, TreeEntry entry, std::string path);
  Task<Outcome<Entries>> list(HeldInode directory);
  Task<Parent> asParent(HeldInode directory, Parent above);
  bool mayReuse(const Attr& old, const Attr& today) const;
  bool isRedirected(const Attr& old, const Attr& today) const;  // of the top, after the comparison
  bool claim(const LinkGroup& group, const Attr& from, const Attr& today);

  bool keepMovedIn(Removal& removal);  // true: it is or contains such a directory
  void keepMovedIn(RollbackStep& step);
  bool mayBeUnrestored(const Removal& removal) const;
  bool dropUnsafe(Removal& removal, const std::string& path);  // true: nothing of it is left to do
  bool dropUnsafe(RollbackStep& step, const std::string& path);

  bool owns(const Attr& attr) const { return uid_ == 0 || uid_ == attr.uid; }
  HeldInode opened(const HeldInode& directory) const {  // as the rollback will make it
    auto attr = *directory;
    if (owns(attr)) attr.mode |= S_IRWXU;
    return directory.with(attr);
  }

  Tree& tree_;
  Vfs& vfs_;
  const uint32_t uid_;
  const std::optional<Time> taken_;
  Descent& descent_;
  TreeObserver& observer_;
  LossCheck losses_{vfs_};
  RollbackPlan plan_;
  OwnPolicies policies_;         // in the target; if there are any, also the top's inherited one
  std::set<InodeId> quotas_;     // in the target
  bool hasLimits_ = false;       // these, or default quotas
  std::set<InodeId> claimed_;    // matching files that have several names today
  std::set<InodeId> comesBack_;  // inodes of the snapshot that will have a copy
  std::set<uint32_t> affectedUsers_;  // owners of what is removed or replaced
  uint64_t kept_ = 0;                 // entries that dropUnsafe() has left in place

  uint32_t treeOwner_ = 0;
  std::set<InodeId> foreign_;    // directories to remove: of other owners, older than the snapshot
  std::set<InodeId> misplaced_;  // directories of the snapshot that are not under their name
  bool creates_ = false;
  bool leavesGaps_ = false;  // a name that cannot be restored is missing from the tree
};

Task<Outcome<RollbackPlanner::Entries>> RollbackPlanner::list(HeldInode directory) {
  auto all = co_await listDirectory(tree_, opened(directory));
  if (!all.ok()) co_return all.err();
  Entries entries;
  for (auto& entry : *all) entries.emplace(kj::mv(entry.name), kj::mv(entry.inode));
  co_return kj::mv(entries);
}

Task<RollbackPlanner::Parent> RollbackPlanner::asParent(HeldInode directory, Parent above) {
  auto err = co_await tree_.may(*opened(directory), kToWrite | kToSearch);
  auto own = policies_.find(directory->ino);
  co_return Parent{err == Errno::OK, !owns(*directory) && (directory->mode & S_ISVTX) != 0,
                   above.certain, quotas_.contains(directory->ino) ? directory->ino : above.quota,
                   own == policies_.end() ? above.policy : own->second};
}

Task<Removal> RollbackPlanner::removalOf(Parent parent, TreeEntry entry, std::string path) {
  auto& inode = entry.inode;
  observer_.begins(path, *inode);
  if (!isPartName(entry.name)) affectedUsers_.insert(inode->uid);
  Removal removal{entry.name, inode->ino, inode.isDirectory(), !owns(*inode),
                  !taken_ || inode->btime <= *taken_};
  removal.stays = !parent.writable || (parent.protectsOthers && removal.isOthers);
  auto err = Errno::OK;
  if (inode.isDirectory()) {
    if (uid_ == 0 && taken_ && removal.predatesSnapshot && inode->uid != treeOwner_)
      foreign_.insert(inode->ino);
    auto self = co_await asParent(inode, parent);
    auto visit = [this, self, &removal](const TreeEntry& child, const std::string& inner) {
      return kj::Promise<Removal>(removalOf(self, child, inner)).then([&removal](Removal&& one) {
        removal.stays = removal.stays || one.stays;
        removal.entries.push_back(kj::mv(one));
        return Errno::OK;
      });
    };
    err = co_await descent_.through(opened(inode), path, visit);
  } else if (removal.isOthers && inode.isFile()) {
    err = co_await tree_.may(*inode, kToRead);
  }
  if (err != Errno::OK) removal.stays = true;
  if (err != Errno::ACCESS) descent_.note(path, err);
  co_return removal;
}

Task<Errno> RollbackPlanner::mayCopy(HeldInode from) {
  bool isDevice = from->kind == schema::Kind::BLOCK_DEVICE ||
                  (from->kind == schema::Kind::CHAR_DEVICE && from->rdev != 0);
  if (isDevice && !tree_.caller().has(Capability::MKNOD)) co_return Errno::PERM;
  if (!from.isFile()) co_return Errno::OK;
  auto file = co_await tree_.open(from, O_RDONLY);
  co_return file.err();
}

bool RollbackPlanner::mayReuse(const Attr& old, const Attr& today) const {
  // Reusing a directory gives its trash and snapshots to the old owner. A newer one of root's is
  // what mkdir or an interrupted rollback leaves; an older one was moved here.
  bool moved = vfs_.past().origin(old.ino) != today.ino && taken_ && today.btime <= *taken_;
  return !isAnotherUsersDirectory(tree_, old, today) &&
         !(uid_ == 0 && moved && today.uid != old.uid);
}

bool RollbackPlanner::isRedirected(const Attr& old, const Attr& today) const {
  // A directory with other users' files may have been renamed to this name, whoever owns it.
  if (uid_ != 0 || vfs_.past().origin(old.ino) == today.ino) return false;
  bool isRecreated = today.uid == old.uid && !(taken_ && today.btime <= *taken_);
  auto isOther = [&old](uint32_t uid) { return uid != 0 && uid != old.uid; };
  return !isRecreated && std::ranges::any_of(affectedUsers_, isOther);
}

bool RollbackPlanner::claim(const LinkGroup& group, const Attr& from, const Attr& today) {
  // Two names share an inode afterwards exactly if they did in the snapshot.
  auto target = plan_.linkTargets.find(group);
  if (target != plan_.linkTargets.end()) return target->second == today.ino;
  if (today.nlink > 1 && !claimed_.insert(today.ino).second) return false;
  if (from.nlink > 1) plan_.linkTargets.emplace(group, today.ino);
  return true;
}

Task<Errno> RollbackPlanner::compare(RollbackStep& into, Parent parent, TreeEntry from,
                                     Present today, std::string path) {
  auto& old = from.inode;
  observer_.begins(path, *old);
  // Also if it is unchanged: equal metadata would hide the loss.
  auto verdict = co_await losses_.mayCopy(*old, today && !isUnchangedSince(vfs_, *old, **today));
  if (!verdict.ok()) co_return verdict.err();
  if (verdict->refusal != Errno::OK) {
    descent_.skip(path, verdict->refusal);
    leavesGaps_ = leavesGaps_ || !today || !today->isFile();
    co_return Errno::OK;
  }
  auto origin = vfs_.past().origin(old->ino);
  RollbackStep step{.name = from.name,
                    .isDirectory = old.isDirectory(),
                    .group = {parent.quota, parent.policy, origin},
                    .created = old->btime};
  if (today && old.isDirectory() && today->isDirectory() &&
      (path.empty() || mayReuse(*old, **today)))
    co_return co_await compareDirectory(into, parent, kj::mv(step), old, today, path);
  if (today && !old.isDirectory() && !today->isDirectory()) {
    step.present = (*today)->ino;
    auto matches = co_await matchesSnapshot(tree_, old, *today);
    if (!matches.ok()) co_return matches.err();
    if (*matches && claim(step.group, *old, **today)) {
      if (step.present != origin || (*today)->nlink > 1) comesBack_.insert(origin);
      co_return Errno::OK;
    }
  }
  if (!parent.writable) co_return Errno::ACCESS;
  auto err = co_await mayCopy(old);
  if (err != Errno::OK) co_return err;
  if (today) {
    TreeEntry inTheWay{from.name, *today};
    step.displaced = co_await removalOf(parent, inTheWay, path);
    if (step.displaced->stays) co_return Errno::ACCESS;
    // A later version of the same file, written in place or saved under its name, always goes.
    if (step.present && (step.present == origin || !step.displaced->predatesSnapshot))
      step.displaced.reset();
  }
  parent.certain = parent.certain && !step.displaced;
  creates_ = true;
  if (old.isDirectory())
    co_return co_await compareDirectory(into, parent, kj::mv(step), old, std::nullopt, path);
  if (parent.certain) comesBack_.insert(origin);
  into.steps.push_back(kj::mv(step));
  co_return Errno::OK;
}

Task<Errno> RollbackPlanner::compareDirectory(RollbackStep& into, Parent parent, RollbackStep step,
                                              HeldInode from, Present today, std::string path) {
  auto origin = step.group.origin;
  if (!today || (*today)->ino != origin) misplaced_.insert(origin);
  Parent self{.certain = parent.certain, .quota = parent.quota, .policy = parent.policy};
  Outcome<Entries> entries = Entries();
  bool timeDiffers = false;
  auto refusal = Errno::OK;  // of any change below it
  if (today) {
    auto& now = **today;
    if (!owns(now)) refusal = co_await checkExposure(tree_, *from, now);
    if (refusal != Errno::OK && (refusal != Errno::PERM || now.ino != origin)) co_return refusal;
    parent.certain = parent.certain && refusal == Errno::OK;
    Outcome<bool> same = !owns(now) || isUnchangedSince(vfs_, *from, now);
    if (!*same) same = co_await hasAttributesOf(tree_, *from, now);
    if (!same.ok()) co_return same.err();
    step.present = now.ino;
    step.restores = !*same;
    Outcome<AddedAccess> added = AddedAccess{from->mode & ~now.mode & kGroupAndOthers};
    if (step.restores) added = co_await accessAddedBy(tree_, *from, now);
    if (!added.ok()) co_return added.err();
    step.added = *added;
    timeDiffers = owns(now) && now.mtime != from->mtime;
    self = co_await asParent(*today, parent);
    entries = co_await list(*today);
    if (!entries.ok()) co_return entries.err();
    if (now.ino != origin) observer_.replacesDirectory({path, now.ino, origin, from->btime});
  }
  auto err = co_await compareEntries(step, self, from, kj::mv(*entries), path);
  if (err != Errno::OK) co_return err;
  if (parent.certain && step.present != origin) comesBack_.insert(origin);
  bool changes = step.restores || timeDiffers || !step.steps.empty() || !step.removals.empty();
  if (!changes) co_return Errno::OK;
  if (refusal == Errno::OK) into.steps.push_back(kj::mv(step));
  co_return refusal;
}

Task<Errno> RollbackPlanner::compareEntries(RollbackStep& step, Parent self, HeldInode from,
                                            Entries today, std::string path) {
  // By a listing, which fails if the snapshot is removed meanwhile; to lookups it would seem empty.
  bool isRoot = step.present == kRootInode || step.group.origin == kRootInode;
  std::string gatewayState = isRoot ? ".dfs" : "";
  today.erase(gatewayState);
  auto visit = [this, &step, self, &today, &gatewayState](
                   const TreeEntry& entry, const std::string& inner) -> kj::Promise<Errno> {
    if (entry.name == gatewayState) return Errno::OK;
    auto present = today[entry.name];
    today.erase(entry.name);
    bool missing = !present || (*present)->kind != entry.inode->kind;
    kj::Promise<Errno> compared = compare(step, self, entry, present, inner);
    return compared.then([this, missing](Errno err) {
      if (err != Errno::OK && missing) leavesGaps_ = true;
      return err;
    });
  };
  auto err = co_await descent_.through(from, path, visit);
  if (err != Errno::OK) co_return err;
  path += "/";
  for (auto& one : today) {
    TreeEntry entry{one.first, *one.second};
    auto removal = co_await removalOf(self, entry, path + entry.name);
    step.removals.push_back(kj::mv(removal));
  }
  co_return Errno::OK;
}

bool RollbackPlanner::keepMovedIn(Removal& removal) {
  // Moving a directory takes no right to remove its contents.
  if (foreign_.contains(removal.ino) && !misplaced_.contains(removal.ino)) {
    removal.stays = true;
    removal.entries.clear();
    return true;
  }
  bool found = false;
  for (auto& entry : removal.entries) found = keepMovedIn(entry) || found;
  return found;
}

void RollbackPlanner::keepMovedIn(RollbackStep& step) {
  if (step.displaced && keepMovedIn(*step.displaced)) leavesGaps_ = true;
  for (auto& inner : step.steps) keepMovedIn(inner);
  for (auto& removal : step.removals) keepMovedIn(removal);
}

bool RollbackPlanner::mayBeUnrestored(const Removal& removal) const {
  // A file that was moved and then saved by an editor is a new inode under a new name.
  if ((descent_.errors() == 0 && !leavesGaps_) || comesBack_.contains(removal.ino)) return false;
  return leavesGaps_ || removal.predatesSnapshot || removal.isOthers;
}

bool RollbackPlanner::dropUnsafe(Removal& removal, const std::string& path) {
  bool keepsEntries = false;
  std::erase_if(removal.entries, [&](Removal& entry) {
    bool dropped = dropUnsafe(entry, path + "/" + entry.name);
    keepsEntries = keepsEntries || entry.stays;
    return dropped;
  });
  removal.stays = removal.stays || keepsEntries || mayBeUnrestored(removal);
  if (!removal.stays) return false;
  plan_.complete = false;
  ++kept_;
  if (!keepsEntries) observer_.kept(path);
  return removal.entries.empty();
}

bool RollbackPlanner::dropUnsafe(RollbackStep& step, const std::string& path) {
  if (step.displaced) {
    dropUnsafe(*step.displaced, path);
    if (step.displaced->stays) return true;
    if (step.present) step.displaced.reset();
  }
  auto isDropped = [this, &path](auto& one) {
    return this->dropUnsafe(one, path + "/" + one.name);
  };
  auto keptBefore = kept_;
  std::erase_if(step.steps, isDropped);
  std::erase_if(step.removals, isDropped);
  step.keepsEntries = kept_ != keptBefore;
  if (step.keepsEntries && step.added.mode != 0) step.restores = false;  // it stays closed
  return false;
}

Task<Errno> RollbackPlanner::checkTarget(HeldInode from, HeldInode to) {
  if (!to.isDirectory()) co_return Errno::NOT_DIR;
  if (mayReuse(*from, *to)) co_return Errno::OK;
  auto isEmpty = co_await isEmptyDirectory(tree_, to);
  co_return isEmpty.ok() && !*isEmpty ? kRedirected : isEmpty.err();
}

Task<Errno> RollbackPlanner::checkQuotas(HeldInode from, HeldInode to) {
  auto space = co_await vfs_.statfs(to->ino);
  if (!space.ok() || (!space->quota && !hasLimits_)) co_return space.err();
  co_return co_await checkSnapshotFits(tree_, from, to);
}

Task<Errno> RollbackPlanner::readPolicies(InodeId top) {
  auto own = co_await ownPoliciesWithin(tree_, top);
  if (!own.ok() || own->empty()) co_return own.err();
  policies_ = kj::mv(*own);
  auto ofTop = co_await vfs_.policies().nearest(top);
  if (ofTop.ok()) policies_[top] = ofTop->policy;
  co_return ofTop.err();
}

Task<Outcome<RollbackPlan>> RollbackPlanner::run(HeldInode from, Present to) {
  if (!from.isDirectory()) co_return Errno::NOT_DIR;
  if (to) {
    auto err = co_await checkTarget(from, *to);
    if (err == Errno::OK) err = co_await readPolicies((*to)->ino);
    if (err != Errno::OK) co_return err;
    auto quotas = co_await vfs_.quotas().listWithDefaults((*to)->ino, tree_.caller());
    if (!quotas.ok()) co_return quotas.err();
    hasLimits_ = !quotas->empty();
    for (auto& quota : *quotas) {
      if (!quota.limit.isZero()) quotas_.insert(quota.directory);
    }
  }
  treeOwner_ = from->uid;
  RollbackStep above;
  TreeEntry top{"", from};
  auto err = co_await compare(above, Parent(), top, to, "");
  if (err == Errno::OK && descent_.ended()) err = descent_.firstError();
  if (err == Errno::OK && to && isRedirected(*from, **to)) err = kRedirected;
  if (err == Errno::OK && to && creates_) err = co_await checkQuotas(from, *to);
  if (err != Errno::OK) co_return err;
  plan_.complete = descent_.errors() == 0;
  keepMovedIn(above);
  if (!above.steps.empty()) dropUnsafe(plan_.top.emplace(kj::mv(above.steps.front())), "");
  co_return kj::mv(plan_);
}

}  // namespace

Task<Outcome<RollbackPlan>> planRollback(Tree& tree, HeldInode from, std::optional<HeldInode> to,
                                         std::optional<Time> taken, Descent& descent,
                                         TreeObserver& observer) {
  RollbackPlanner planner(tree, taken, descent, observer);
  co_return co_await planner.run(from, to);
}

}  // namespace dfs
