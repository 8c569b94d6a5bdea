// LOCK and UNLOCK (RFC 4918, 9.10 and 9.11).

#include "tools/gateway/routes/dav.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/routes.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr uint64_t kLockSecMax = 3600;

int64_t expiryOf(const Call& call) {
  auto wishes = itemsOf(call.field("timeout"));
  std::optional<uint64_t> seconds;
  if (!wishes.empty() && lowered(takeUntil(wishes[0], '-')) == "second")
    seconds = parseNumber(wishes[0]);
  return call.services.state.nowSec() +
         std::clamp<uint64_t>(seconds.value_or(kLockSecMax), 1, kLockSecMax);
}

DavLock wantedLock(const Call& call, const XmlElement& info) {
  auto scope = info.davChild("lockscope");
  auto type = info.davChild("locktype");
  if (scope == nullptr || type == nullptr || type->davChild("write") == nullptr) {
    refuse(400, "a lockinfo needs a lockscope, and the locktype write");
  }
  auto depth = lowered(call.field("depth"));
  if (!depth.empty() && depth != "0" && depth != "infinity")
    refuse(400, "send Depth: 0 or Depth: infinity");
  DavLock lock;
  lock.path = call.inCluster(call.target.names);
  lock.uid = call.identity.caller.uid;
  lock.deep = depth != "0";
  lock.shared = scope->davChild("shared") != nullptr;
  lock.expires = expiryOf(call);
  if (auto owner = info.davChild("owner")) lock.owner = xmlOf(*owner);
  return lock;
}

Response granted(unsigned status, const Call& call, const DavLock& lock) {
  return {status, kXmlType,
          davOpening("prop") + davTag("lockdiscovery", activeLock(call, lock)) + "</D:prop>\n"};
}

bool reaches(const Call& call, const DavLock& lock) {
  return lock.covers(call.inCluster(call.target.names)) &&
         isWithin(lock.path, call.identity.subtree);
}

Task<Response> refreshLock(Call& call) {
  auto turn = co_await call.turn({kLockTableSubject});
  auto locks = co_await call.services.locks.around(call.inCluster(call.target.names));
  for (auto& lock : locks) {
    if (!reaches(call, lock) || !submits(call, lock)) continue;
    lock.expires = expiryOf(call);
    co_await call.services.locks.store(lock);
    co_await call.services.state.sync();
    co_return granted(200, call, lock);
  }
  refuse(412, "the If header names no lock of yours here; it may have expired, so lock again");
}

Task<void> mayLock(Call& call, Spot spot) {
  if (!spot.inode && call.target.endsInSlash) refuse(405, "make the directory first, with MKCOL");
  auto inode = spot.inode.value_or(spot.directory);
  co_await must(call.tree.may(*inode, kToWrite));
  // Else anybody could hold up all users of a directory like /tmp.
  bool sticky = spot.inode && inode.isDirectory() && (inode->mode & 01000) != 0;
  if (sticky && inode->uid != call.identity.caller.uid) refuse(Errno::PERM);
  co_await checkConditions(call, call.target.names, spot);
  co_await checkProgramLocks(call, spot);
  if (!spot.inode) co_await checkDavLocks(call, call.target.names, Change::NAME);
}

Task<DavLock> addLock(Call& call, DavLock lock) {
  // Taken last and held briefly: whoever has it waits for no other turn.
  auto turn = co_await call.turn({kLockTableSubject});
  co_return co_await call.services.locks.add(kj::mv(lock));
}

}  // namespace

Task<Response> lockName(Call& call) {
  auto info = co_await readXml(call, "lockinfo");
  if (!info) co_return co_await refreshLock(call);
  auto lock = wantedLock(call, *info);
  auto spot = co_await call.place(call.target.names, LastLink::FOLLOW);
  auto turn = co_await call.turn({subjectOf(spot)});
  spot = co_await call.again(spot);
  co_await mayLock(call, spot);
  lock = co_await addLock(call, kj::mv(lock));
  if (!spot.inode) {
    auto made = co_await call.tree.create(spot.directory, spot.name, 0666);
    if (!made.ok()) co_await call.services.locks.remove(lock);
    must(made.err());
  }
  co_await call.services.state.sync();
  auto response = granted(spot.inode ? 200 : 201, call, lock);
  response.add("Lock-Token", "<" + lock.token() + ">");
  co_return response;
}

Task<Response> unlockName(Call& call) {
  auto token = call.field("lock-token");
  if (token.empty()) refuse(400, "name the lock in the header Lock-Token");
  auto locks = co_await call.services.locks.around(call.inCluster(call.target.names));
  for (auto& lock : locks) {
    if (!reaches(call, lock) || token != "<" + lock.token() + ">") continue;
    if (lock.uid != call.identity.caller.uid) refuse(403, "this is another user's lock");
    co_await call.services.locks.remove(lock);
    co_await call.services.state.sync();
    co_return Response(204);
  }
  refuse(409, "there is no such lock here; it may have expired");
}

}  // namespace dfs::gateway
