// Admin.breakLocks and its audit line.

#include "common/net/audit_log.h"
#include "nameserver/admin/admin.h"
#include "nameserver/meta/access.h"

namespace dfs {

Task<void> Admin::breakLocks(
    Ctx<schema::Admin::BreakLocksParams, schema::Admin::BreakLocksResults> context,
    std::string caller) {
  auto params = context.getParams();
  auto named = params.getHolder();
  FileLock holder;
  holder.ino = InodeId(named.getIno());
  holder.owner = named.getOwner();
  holder.space = named.getFlock() ? LockSpace::FLOCK : LockSpace::POSIX;
  holder.pid = named.getPid();
  SessionId session(named.getSession());
  co_await sessions_.whenServing();
  co_await replicator_.confirm();

  auto action = "break the lock of process " + std::to_string(holder.pid);
  if (named.getUid() != kUnknownUid) action += " of uid " + std::to_string(named.getUid());
  KJ_IF_MAYBE(info, queries_.session(session)) {
    auto machine = queries_.access().machine(info->machine);  // a host name is only a claim
    action += " at " + (machine ? machine->name : info->host);
  }
  auto paths = queries_.paths(holder.ino);
  action += " on " + (paths.ok() && !paths->empty() ? paths->front()
                                                    : "inode " + std::to_string(holder.ino.value));
  caller += " uid " + std::to_string(params.getUid());
  std::string outcome = "unknown";  // if this call is cancelled, the mount may still obey
  KJ_DEFER(audit(caller + ", outcome " + outcome + ": " + action));

  auto broken = co_await sessions_.breakLocks(session, holder, params.getForce());
  co_await replicator_.confirm();
  bool evicted = broken.ok() && *broken == LockService::Broken::WITH_SESSION;
  if (evicted) action.insert(0, "end a session to ");
  outcome = nameOf(broken.err()).cStr();
  context.getResults().setErr(broken.err());
  context.getResults().setEvicted(evicted);
}

}  // namespace dfs
