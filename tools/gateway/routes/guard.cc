#include "tools/gateway/routes/guard.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs::gateway {
namespace {

Task<bool> listHolds(Call& call, const IfList& list, Names names) {
  if (!list.url.empty()) names = parseTarget(list.url).names;
  auto found = co_await call.tree.find(pathOf(names));
  if (found.err() == Errno::IO) refuse(Errno::IO);
  auto path = call.inCluster(names);
  auto locks = co_await call.services.locks.around(path);
  for (auto& term : list.terms) {
    auto named = [&](const DavLock& lock) {
      return lock.covers(path) && lock.token() == term.value;
    };
    bool is = term.isEtag ? found.ok() && validatorsOf(call.told(**found)).etag == term.value
                          : std::any_of(locks.begin(), locks.end(), named);
    if (is == term.negated) co_return false;
  }
  co_return true;
}

bool isOpenTo(const Call& call, const std::vector<DavLock>& locks, const Names& path) {
  // Of shared locks one is enough.
  bool locked = false;
  for (auto& lock : locks) {
    if (!lock.covers(path)) continue;
    if (submits(call, lock)) return true;
    locked = true;
  }
  return !locked;
}

}  // namespace

bool submits(const Call& call, const DavLock& lock) {
  return lock.uid == call.identity.caller.uid &&
         call.field("if").find("<" + lock.token() + ">") != std::string_view::npos;
}

Task<void> checkConditions(Call& call, Names names, Spot spot) {
  std::optional<Validators> current;
  if (spot.inode) current = call.validators(call.told(**spot.inode));
  if (judge(call.request.fields, current, false) != Verdict::GO_ON) {
    refuse(412, current ? "the resource does not match the request's precondition; fetch it again"
                        : "the request expects a file that does not exist");
  }
  auto lists = parseIf(call.field("if"));
  for (auto& list : lists) {
    bool holds = co_await listHolds(call, list, names);
    if (holds) co_return;
  }
  if (!lists.empty()) refuse(412, "the If header does not hold; its lock may have expired");
}

Expecting expectedOfTarget(const Call& call) {
  auto& fields = call.request.fields;
  bool namesVersion = fields.has("if-match") && call.field("if-match") != "*";
  if (namesVersion || fields.has("if-unmodified-since")) return Expecting::SAME_VERSION;
  return expectedOfDestination(call);
}

Expecting expectedOfDestination(const Call& call) {
  // An entity tag in If may be that of any resource.
  bool hasTag = call.field("if").find('[') != std::string_view::npos;
  return hasTag ? Expecting::SAME_VERSION : Expecting::ANYTHING;
}

Task<void> checkDavLocks(Call& call, Names names, Change change) {
  auto path = call.inCluster(names);
  auto locks = co_await call.services.locks.around(path);
  bool open = isOpenTo(call, locks, path);
  if (change == Change::NAME) {
    for (auto& lock : locks) {
      bool concerned = lock.path.size() + 1 >= path.size();
      open = open && (!concerned || isOpenTo(call, locks, lock.path));
    }
  }
  if (!open) refuse(423, "a WebDAV client has locked it; try later, or send its lock token in If");
}

Task<void> checkProgramLocks(Call& call, Spot spot) {
  if (!spot.inode || !spot.inode->isFile()) co_return;
  auto file = co_await must(call.services.state.tree().open(*spot.inode, O_RDONLY));
  auto test = [&](LockSpace space) {
    FileLock lock{file.inode()->ino, file.handle(), space, LockKind::WRITE, {}};
    return must(call.tree.vfs().testLock(file.handle(), lock));
  };
  auto found = co_await kj::joinPromises(kj::arr(test(LockSpace::POSIX), test(LockSpace::FLOCK)));
  for (auto& lock : found) {
    if (lock.kind != LockKind::NONE) refuse(423, "a program has locked it; `dfs locks` says which");
  }
}

}  // namespace dfs::gateway
