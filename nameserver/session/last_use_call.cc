// Session.lastUse: whether a returning client may commit what its ended session left undone (S8).

#include "nameserver/session/session_server.h"

namespace dfs {

Task<void> Sessions::lastUse(
    CallOrigin caller,
    Ctx<schema::Session::LastUseParams, schema::Session::LastUseResults> context) {
  using Writer = schema::Session::Writer;
  co_await admitted(caller);
  co_await replicator_.confirm();
  current(caller).recoveringMs = now();
  auto params = context.getParams();
  auto results = context.getResults();
  std::set<SessionId> own;
  for (auto id : params.getSessions()) own.insert(SessionId(id));

  InodeId ino(params.getIno());
  auto paths = queries_.paths(ino);
  if (paths.ok() && !paths->empty())
    results.setPath(kj::StringPtr(paths->front().c_str()).asBytes());
  auto writer = writers_.lastExcept(ino, caller.session);
  if (writer) results.setWriter(own.contains(writer) ? Writer::CALLER : Writer::OTHER);

  for (auto locked : params.getLocked()) {
    // A lock file that was removed may have a successor under its name.
    auto attr = queries_.getattr(InodeId(locked));
    bool undisturbed = own.contains(lockers_.lastExcept(InodeId(locked), caller.session));
    for (auto sharer : lockers_.sharers(InodeId(locked))) undisturbed |= own.contains(sharer);
    if (attr.ok() && attr->nlink != 0 && undisturbed) continue;
    results.setLockPassed(true);
    break;
  }
}

}  // namespace dfs
