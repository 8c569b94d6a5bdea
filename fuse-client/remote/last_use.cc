#include "fuse-client/remote/last_use.h"

#include "common/posix/touched.h"
#include "fuse-client/remote/session.h"

namespace dfs {

Task<LastUse> askLastUse(Session& session, InodeId ino, WorkOrigin origin) {
  using Results = schema::Session::LastUseResults;
  LastUse last;
  last.lockPassed = !origin.locked.empty();
  kj::Promise<capnp::Response<Results>> asked = session.ask<Results>(
      [ino, origin = kj::mv(origin)](schema::Session::Client& server) {
        auto request = server.lastUseRequest();
        request.setIno(ino.value);
        auto sessions = request.initSessions(origin.sessions.size());
        for (uint32_t i = 0; i < sessions.size(); ++i) sessions.set(i, origin.sessions[i].value);
        auto locked = request.initLocked(origin.locked.size());
        for (uint32_t i = 0; i < locked.size(); ++i) locked.set(i, origin.locked[i].value);
        return request;
      });
  auto tried = co_await attempt(kj::mv(asked));
  KJ_IF_MAYBE(answer, tried.value) {
    if (answer->getErr() == Errno::OK)
      last = {textOf(answer->getPath()), answer->getWriter(), answer->getLockPassed()};
  }
  co_return kj::mv(last);
}

Task<std::string> pathForLog(Session& session, InodeId directory, std::string name) {
  if (directory == session.top()) co_return "/" + kj::mv(name);
  auto last = co_await askLastUse(session, directory, WorkOrigin());
  auto above = last.path.empty() ? "..." : last.path;
  co_return above + "/" + kj::mv(name);
}

std::string recoveredName(const std::string& name, InodeId ino, const Time& now) {
  auto suffix = ".recovered-" + std::to_string(now.sec) + "-" + std::to_string(ino.value);
  return name.substr(0, kNameBytesMax - suffix.size()) + suffix;
}

}  // namespace dfs
