// Carries out a RollbackPlan. Everything is restored before anything is pruned, and a changed file
// is replaced in one step, so a failure leaves too much rather than too little. Only if a quota has
// no room for that, although the result fits, is room made first: by pruning, and then by removing
// the changed files, since one may need the room that another gives up.

#include "tools/restore/snapshot_restore.h"

#include "fuse-client/paths/copier.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/paths/snapshot_use.h"
#include "fuse-client/vfs/past.h"
#include "tools/restore/rollback_plan.h"

#include <sys/stat.h>

#include <algorithm>

namespace dfs {
namespace {

using ChangeKind = PlannedChange::Kind;
using ChangeVisit = kj::Function<void(PlannedChange change, const RollbackStep* step)>;

void eachChange(const Removal& removal, const std::string& path, ChangeVisit& visit) {
  for (auto& entry : removal.entries) eachChange(entry, path + "/" + entry.name, visit);
  if (!removal.stays) visit({ChangeKind::REMOVE, path}, nullptr);
}

void eachChange(const RollbackStep& step, const std::string& path, ChangeVisit& visit) {
  if (step.displaced) eachChange(*step.displaced, path, visit);
  auto ofPresent = step.isDirectory ? ChangeKind::UPDATE : ChangeKind::REPLACE;
  if (step.restores) visit({step.present ? ofPresent : ChangeKind::CREATE, path}, &step);
  for (auto& one : step.steps) eachChange(one, path + "/" + one.name, visit);
  for (auto& one : step.removals) eachChange(one, path + "/" + one.name, visit);
}

Errno resultOf(const Descent& descent, Outcome<RollbackPlan>& plan) {
  if (descent.errors() > 0) return descent.firstError();
  return plan->complete ? Errno::OK : Errno::ACCESS;
}

class SnapshotRestorer {
 public:
  SnapshotRestorer(Tree& tree, RollbackPlan& plan, Descent& descent, TreeObserver& observer)
      : tree_(asNewProcess(tree)),
        vfs_(tree.vfs()),
        plan_(plan),
        observer_(observer),
        descent_(descent),
        copier_(tree_, {.preserve = true, .ifTaken = IfTaken::DISPLACE}, descent_, observer) {}

  Task<Errno> run(HeldInode from, Spot& to);
  // `to` outlives the promise, and gets the directory that this creates. REQUIRES: the plan has a top.

 private:
  enum class Phase { FILL, PRUNE, REMOVE_CHANGED, SETTLE };
  template <typename Item>
  using Work = kj::Function<kj::Promise<Errno>(Item& item, const std::string& path)>;

  Task<Errno> pass(Phase phase, HeldInode from, HeldInode to);
  Task<Errno> inDirectory(RollbackStep& step, HeldInode from, HeldInode to, std::string path);
  Task<Errno> onEntry(RollbackStep& step, HeldInode from, HeldInode to, std::string path);
  Task<Outcome<HeldInode>> createDirectory(RollbackStep& step, HeldInode from, Spot to,
                                           std::string path);
  Task<Errno> restoreFile(LinkGroup group, HeldInode from, Spot to);
  Task<Errno> remove(Removal& removal, HeldInode parent, std::string path);
  Task<Errno> settle(RollbackStep& step, HeldInode from, HeldInode to, std::string path);
  Task<Outcome<Spot>> asPlanned(HeldInode parent, std::string name, InodeId expected);

  template <typename Item>
  Task<void> forEach(std::vector<Item>& items, std::string path, Work<Item> work);
  // Directories one by one, others several at a time. Failures are noted.
  template <typename Item> Task<void> perform(Item& item, std::string path, Work<Item>& work);
  Task<void> removeAll(std::vector<Removal>& removals, HeldInode parent, std::string path) {
    return forEach<Removal>(
        removals, kj::mv(path),
        [this, parent = kj::mv(parent)](Removal& one, const std::string& inner) {
          return remove(one, parent, inner);
        });
  }
  bool stopped() const {
    return unreachable_ || (phase_ != Phase::SETTLE && (overQuota_ || descent_.ended()));
  }
  void restored(RollbackStep& step, const std::string& path) {
    if (std::exchange(step.restores, false)) observer_.done(path);
  }

  Tree tree_;
  Vfs& vfs_;
  RollbackPlan& plan_;
  TreeObserver& observer_;
  Descent& descent_;
  Copier copier_;
  Phase phase_ = Phase::FILL;
  bool overQuota_ = false, unreachable_ = false, pruned_ = false;
  std::map<LinkGroup, FifoLock> linking_;
};

template <typename Item>
Task<void> SnapshotRestorer::perform(Item& item, std::string path, Work<Item>& work) {
  if (stopped()) co_return;
  auto err = co_await work(item, path);
  if (err == Errno::IO) unreachable_ = true;
  if (err == Errno::QUOTA && phase_ == Phase::FILL) {
    overQuota_ = true;
  } else {
    descent_.note(path, err);
  }
}

template <typename Item>
Task<void> SnapshotRestorer::forEach(std::vector<Item>& items, std::string path, Work<Item> work) {
  std::vector<Item*> directories, others;
  for (auto& item : items) (item.isDirectory ? directories : others).push_back(&item);
  for (auto* group : {&others, &directories}) {
    auto each = [&](size_t index) -> kj::Promise<void> {
      auto& item = *group->rbegin()[index];
      return perform(item, path + "/" + item.name, work);
    };
    co_await forEachIndex(group->size(), group == &others ? Descent::kLanes : 1, each);
  }
}

Task<Outcome<Spot>> SnapshotRestorer::asPlanned(HeldInode parent, std::string name,
                                                InodeId expected) {
  // The name may have become free, but what the plan has not seen is not touched.
  auto spot = co_await tree_.spotIn(parent, name);
  if (spot.ok()) spot->expecting = Expecting::SAME_INODE;
  if (!spot.ok() || !spot->inode || (*spot->inode)->ino == expected) co_return kj::mv(spot);
  if (!vfs_.past().isPlaceholder((*spot->inode)->ino)) co_return kFileChanged;
  spot->inode.reset();
  co_return kj::mv(spot);
}

Task<Errno> SnapshotRestorer::remove(Removal& removal, HeldInode parent, std::string path) {
  auto spot = co_await asPlanned(parent, removal.name, removal.ino);
  if (!spot.ok() || !spot->inode) co_return spot.err();
  observer_.begins(path, **spot->inode);
  if (!removal.entries.empty()) {
    auto directory = co_await madeWritable(tree_, *spot->inode);
    if (!directory.ok()) co_return directory.err();
    co_await removeAll(removal.entries, *directory, path);
  }
  if (removal.stays || stopped()) co_return Errno::OK;
  auto err = co_await tree_.remove(*spot);
  if (err == Errno::OK) observer_.pruned(path);
  co_return err == Errno::NO_ENT ? Errno::OK : err;
}

Task<Errno> SnapshotRestorer::restoreFile(LinkGroup group, HeldInode from, Spot to) {
  FifoLock unshared;
  auto& lock = from->nlink > 1 ? linking_[group] : unshared;
  auto turn = co_await lock.alone();
  // The plan does not know the quotas and policies of the directories that come back.
  for (auto at = plan_.linkTargets.lower_bound(group);
       at != plan_.linkTargets.end() && at->first == group; ++at) {
    auto linked = co_await linkInPlace(tree_, to, at->second);
    if (linked.err() != Errno::X_DEV) co_return linked.err();
  }
  auto made = co_await copier_.nonDirectory(from, to);
  if (!made.ok()) co_return made.err();
  if (from->nlink > 1) plan_.linkTargets.emplace(group, made->ino);
  co_return co_await mirrorAttributes(tree_, *from, *made);
}

Task<Outcome<HeldInode>> SnapshotRestorer::createDirectory(RollbackStep& step, HeldInode from,
                                                           Spot to, std::string path) {
  auto made = co_await copier_.emptyDirectory(*from, to);
  if (!made.ok()) co_return made.err();
  step.present = (*made)->ino;
  observer_.replacesDirectory({path, step.present, step.group.origin, step.created});
  restored(step, path);
  co_return kj::mv(made);
}

Task<Errno> SnapshotRestorer::settle(RollbackStep& step, HeldInode from, HeldInode to,
                                     std::string path) {
  auto today = co_await vfs_.getattr(to->ino);
  if (!today.ok()) co_return today.err();
  auto uid = tree_.caller().uid;
  if (uid != 0 && uid != today->uid) co_return Errno::OK;
  // Newer files that stay behind may rely on the directory being closed.
  auto wanted = *from;
  if (step.keepsEntries || !pruned_) {
    wanted.mode &= ~step.added.mode;
    if (step.added.owner) wanted.uid = today->uid;
  }
  auto same = co_await hasAttributesOf(tree_, wanted, *today);
  auto err = same.err();
  if (same.ok() && (!*same || today->mtime != from->mtime)) {
    err = co_await mirrorAttributes(tree_, *from, *today);
    if (err == Errno::OK) err = co_await preserve(tree_, wanted, *today);
  }
  if (err == Errno::OK) restored(step, path);
  co_return err == Errno::PERM ? Errno::OK : err;  // a restricted machine may act as another user
}

Task<Errno> SnapshotRestorer::onEntry(RollbackStep& step, HeldInode from, HeldInode to,
                                      std::string path) {
  bool fills = phase_ == Phase::FILL, clears = phase_ == Phase::REMOVE_CHANGED;
  if (step.displaced && (fills || clears)) {
    auto err = co_await remove(*step.displaced, to, path);
    if (err != Errno::OK || stopped()) co_return err;
    step.displaced.reset();
  }
  bool concerned = step.isDirectory ? fills || step.present : step.restores && (fills || clears);
  if (!concerned) co_return Errno::OK;
  auto source = co_await tree_.spotIn(from, step.name);
  if (!source.ok()) co_return source.err();
  if (!source->inode) co_return Errno::STALE;
  auto spot = co_await asPlanned(to, step.name, step.present);
  if (!spot.ok()) co_return spot.err();
  observer_.begins(path, **source->inode);
  if (!step.isDirectory) {
    if (clears && !spot->inode) co_return Errno::OK;
    if (clears) co_return co_await tree_.remove(*spot);
    auto err = co_await restoreFile(step.group, *source->inode, *spot);
    if (err == Errno::OK) restored(step, path);
    co_return err;
  }
  if (!spot->inode) {
    if (step.present) co_return kFileChanged;
    auto made = co_await createDirectory(step, *source->inode, *spot, path);
    if (!made.ok()) co_return made.err();
    spot->inode = *made;
  }
  co_return co_await inDirectory(step, *source->inode, *spot->inode, path);
}

Task<Errno> SnapshotRestorer::inDirectory(RollbackStep& step, HeldInode from, HeldInode to,
                                          std::string path) {
  auto directory = co_await madeWritable(tree_, to);  // until settle()
  if (!directory.ok()) co_return directory.err();
  if (phase_ == Phase::FILL && to->ino != step.group.origin) {
    Successor successor{path, to->ino, step.group.origin, step.created};
    co_await observer_.beforeFilling(successor);
  }
  if (phase_ == Phase::FILL && (step.restores || step.added.mode != 0)) {
    auto closed = *from;
    closed.mode = (closed.mode | S_IRWXU) & ~step.added.mode;
    if (step.added.owner) closed.uid = tree_.caller().uid;
    auto err = co_await checkExposure(tree_, *from, *to);
    if (err == Errno::PERM) err = co_await preserve(tree_, closed, *to);
    if (err != Errno::OK) co_return err;
  }
  if (phase_ == Phase::PRUNE) {
    co_await removeAll(step.removals, *directory, path);
    step.removals.clear();
  }
  auto work = [this, &from, &directory](RollbackStep& one, const std::string& inner) {
    return onEntry(one, from, *directory, inner);
  };
  co_await forEach<RollbackStep>(step.steps, path, work);
  if (phase_ != Phase::SETTLE || stopped()) co_return Errno::OK;
  co_return co_await settle(step, from, to, path);
}

Task<Errno> SnapshotRestorer::pass(Phase phase, HeldInode from, HeldInode to) {
  phase_ = phase;
  overQuota_ = false;
  auto top = co_await tree_.refreshed(to);
  if (!top.ok()) co_return top.err();
  auto err = co_await inDirectory(*plan_.top, from, *top, "");
  co_return overQuota_ ? Errno::QUOTA : err;
}

Task<Errno> SnapshotRestorer::run(HeldInode from, Spot& to) {
  uint64_t changes = 0;
  ChangeVisit count = [&changes](const PlannedChange&, const RollbackStep*) { ++changes; };
  eachChange(*plan_.top, "", count);
  observer_.planned(changes);
  if (!to.inode) {
    auto made = co_await createDirectory(*plan_.top, from, to, "");
    if (!made.ok()) co_return made.err();
    to.inode = *made;
  }
  auto foreseen = descent_.errors();
  auto err = co_await pass(Phase::FILL, from, *to.inode);
  for (auto makingRoom : {Phase::PRUNE, Phase::REMOVE_CHANGED}) {
    // Whether the result fits is known only if nothing stays behind.
    if (err != Errno::QUOTA || !plan_.complete || descent_.errors() > 0) break;
    err = co_await pass(makingRoom, from, *to.inode);
    if (err == Errno::OK) err = co_await pass(Phase::FILL, from, *to.inode);
  }
  if (err == Errno::OK && descent_.errors() == foreseen) {
    err = co_await tree_.sync(to.directory);  // queued changes can still fail
    if (err == Errno::OK) err = co_await pass(Phase::PRUNE, from, *to.inode);
  }
  if (err == Errno::IO || unreachable_) co_return Errno::IO;
  pruned_ = err == Errno::OK && descent_.errors() == foreseen;
  auto settled = co_await pass(Phase::SETTLE, from, *to.inode);
  if (settled == Errno::OK) settled = co_await tree_.sync(to.directory);
  co_return err == Errno::OK ? settled : err;
}

class AttemptFailures final : public TreeObserver {
  // Holds failures back until it is known whether the rollback starts over.
 public:
  void failed(const std::string& path, Errno err) override { all_.emplace_back(path, err); }
  bool mayBeOfLostSession() const {
    // A damaged file is IO too, but does not end the walk.
    return std::ranges::any_of(all_, [this](auto& one) {
      return (ended_ && one.second == Errno::IO) || one.second == Errno::STALE;
    });
  }
  void noteEnd(const Descent& descent) { ended_ = descent.ended(); }
  void report(TreeObserver& observer) const {
    for (auto& [path, err] : all_) observer.failed(path, err);
  }

 private:
  std::vector<std::pair<std::string, Errno>> all_;
  bool ended_ = false;
};

Task<Errno> attemptRestore(Tree& tree, HeldInode from, Spot& to, std::optional<Time> taken,
                           TreeObserver& observer, AttemptFailures& failures) {
  Descent descent(tree, failures);
  auto plan = co_await planRollback(tree, from, to.inode, taken, descent, observer);
  auto err = plan.err();
  if (plan.ok() && plan->top) {
    SnapshotRestorer restorer(tree, *plan, descent, observer);
    err = co_await restorer.run(from, to);
  }
  descent.note("", err);
  failures.noteEnd(descent);
  co_return resultOf(descent, plan);
}

}  // namespace

Task<Errno> restoreSnapshot(Tree& tree, HeldInode from, Spot to, TreeObserver& observer) {
  // A command that was suspended has lost its session and the calls in flight (S3), but not its
  // pin. So it plans again, rather than give up a snapshot that would then expire.
  constexpr uint32_t kAttemptsMax = 3;
  SnapshotUse use(tree);
  auto err = co_await use.begin(from, to.inode ? (*to.inode)->ino : InodeId());
  if (err != Errno::OK) observer.failed("", err);
  for (uint32_t attempts = 1; err == Errno::OK; ++attempts) {
    AttemptFailures failures;
    auto result = co_await attemptRestore(tree, from, to, use.taken(), observer, failures);
    if (failures.mayBeOfLostSession() && attempts < kAttemptsMax) {
      auto top = co_await tree.refreshed(to.inode.value_or(to.directory));
      if (top.ok() && to.inode) to.inode = *top;
      if (top.ok()) continue;
    }
    failures.report(observer);
    if (result != Errno::IO || !failures.mayBeOfLostSession()) co_await use.end();
    co_return result;
  }
  co_return err;
}

Task<Errno> previewRestore(Tree& tree, HeldInode from, std::optional<HeldInode> to,
                           TreeObserver& observer, std::vector<PlannedChange>& changes) {
  SnapshotUse use(tree);
  Descent descent(tree, observer);
  auto err = co_await use.begin(from);
  descent.note("", err);
  if (err != Errno::OK) co_return err;
  auto plan = co_await planRollback(tree, from, to, use.taken(), descent, observer);
  descent.note("", plan.err());
  ChangeVisit add = [&changes, &observer](PlannedChange change, const RollbackStep* step) {
    if (change.kind == ChangeKind::CREATE && step->isDirectory)
      observer.replacesDirectory({change.path, InodeId(), step->group.origin, step->created});
    changes.push_back(kj::mv(change));
  };
  if (plan.ok() && plan->top) eachChange(*plan->top, "", add);
  std::ranges::stable_sort(changes, {}, &PlannedChange::path);
  co_return resultOf(descent, plan);
}

}  // namespace dfs
