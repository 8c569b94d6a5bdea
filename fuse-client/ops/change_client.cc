#include "fuse-client/ops/change_client.h"

#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

template <typename Ids> void putIds(const Ids& ids, capnp::List<uint64_t>::Builder to) {
  for (unsigned i = 0; auto id : ids) to.set(i++, id.value);
}

void putQuery(const ChangeQuery& query, schema::ChangeQuery::Builder to) {
  if (query.cursor.isSet()) toWire(query.cursor, to.initCursor());
  to.setWaitMs(query.waitMs);
  putIds(query.trees, to.initTrees(query.trees.size()));
  putIds(query.directories, to.initDirectories(query.directories.size()));
  putIds(query.files, to.initFiles(query.files.size()));
  putIds(query.ancestors, to.initAncestors(query.ancestors.size()));
  putIds(query.ownSessions, to.initOwnSessions(query.ownSessions.size()));
  if (query.user) toWire(*query.user, to.initUser());
}

}  // namespace

kj::Promise<Outcome<ChangePage>> ChangeClient::read(ChangeQuery query) {
  return session_.lockout().guard<Outcome<ChangePage>>(ask(kj::mv(query)));
}

kj::Promise<Outcome<ChangeFeed::NewerEntries>> ChangeClient::newerEntries(InodeId directory,
                                                                          uint64_t cookie,
                                                                          Time since) {
  using Results = schema::Session::ReaddirResults;
  kj::Promise<capnp::Response<Results>> asked =
      session_.ask<Results>([directory, cookie](schema::Session::Client& session) {
        auto request = session.readdirRequest();
        request.setIno(directory.value);
        request.setCookie(cookie);
        request.setEntriesMax(kDirEntriesPerAnswerMax);
        request.setAttrs(true);
        return request;
      });
  return asked.then([directory, since](capnp::Response<Results>&& answer) -> Outcome<NewerEntries> {
    if (answer.getErr() != Errno::OK) return answer.getErr();
    NewerEntries newer;
    for (auto entry : answer.getEntries()) {
      if (!answer.getAtEnd()) newer.next = entry.getCookie();
      if (entry.hasAttr() && fromWire(entry.getAttr().getCtime()) < since) continue;
      newer.changes.push_back({.kind = entry.getKind() == schema::Kind::FILE
                                           ? Change::Kind::WRITTEN
                                           : Change::Kind::CHANGED,
                               .subject = {InodeId(entry.getIno()), entry.getKind()},
                               .place = {directory, asString(entry.getName())}});
    }
    return newer;
  });
}

Task<Outcome<ChangePage>> ChangeClient::ask(ChangeQuery query) {
  using Results = schema::Session::ChangesResults;
  kj::Promise<capnp::Response<Results>> asked =
      session_.ask<Results>([this, &query](schema::Session::Client& session) {
        // This client may have got another session while the call waited.
        auto& own = query.ownSessions;
        if (!own.empty() && own.back() != session_.id()) {
          if (own.size() == kOwnSessionsMax) own.erase(own.begin());
          own.push_back(session_.id());
        }
        auto request = session.changesRequest();
        putQuery(query, request.initQuery());
        request.getQuery().setRoot(refs_.root().value);
        return request;
      });
  auto tried = co_await attempt(kj::mv(asked));
  KJ_IF_MAYBE(failure, tried.failure) co_return errnoOf(*failure);
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  ChangePage page{{}, fromWire(answer.getNext()), answer.getIsGap(), answer.getIsAtEnd()};
  for (auto change : answer.getChanges()) page.changes.push_back(fromWire(change));
  co_return kj::mv(page);
}

}  // namespace dfs
