#include "fuse-client/history/past_lists.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "fuse-client/history/past_tree.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

void putScope(const PastScope& scope, schema::PastScope::Builder to) {
  to.setDirectory(scope.directory.value);
  to.setPath(dataOf(scope.path));
  toWire(scope.caller, to.initCredentials());
  to.setBefore(nanosOf(scope.before));
  to.setRoot(scope.root.value);
}

Time timeToRead(uint64_t since, uint64_t last) {
  // As late as may be, and with as few digits.
  uint64_t unit = 1'000'000'000;
  while (unit > 1 && last - last % unit < since) unit /= 10;
  return timeOfNanos(std::max(since, last - last % unit));
}

void takeEntries(MetadataClient& metadata, InodeId root, capnp::List<schema::PastEntry>::Reader told,
                 std::vector<PastEntry>& all) {
  for (auto one : told) {
    auto last = one.getUntil() != 0 ? one.getUntil() - 1 : nanosOf(metadata.clock().wallTime());
    all.push_back({textOf(one.getPath()), InodeId(one.getDirectory()), fromWire(one.getAttr()),
                   timeOfNanos(one.getSince()), timeOfNanos(one.getUntil()),
                   timeToRead(one.getSince(), last), one.getEnding(), one.getBy(), one.getProcess(),
                   one.getTemporary(), root, textOf(one.getMovedTo())});
  }
}

}  // namespace

Task<Outcome<std::vector<PastEntry>>> askVersions(MetadataClient& metadata, PastScope scope) {
  std::vector<PastEntry> all;
  for (bool more = true; more;) {
    if (!all.empty()) scope.before = all.back().until;
    auto answer = co_await askChecked<schema::Session::VersionsResults>(
        metadata, [&](schema::Session::Client& session) {
          auto request = session.versionsRequest();
          putScope(scope, request.initScope());
          return request;
        });
    if (!answer.ok()) co_return answer.err();
    takeEntries(metadata, scope.root, answer->getEntries(), all);
    more = answer->getEntries().size() == kVersionsPerAnswerMax;
  }
  if (all.empty()) co_return Errno::NO_ENT;
  co_return kj::mv(all);
}

Task<Outcome<Past::Page>> askDeleted(MetadataClient& metadata, PastScope scope, bool recursive,
                                     std::string cursor) {
  auto answer = co_await askChecked<schema::Session::DeletedResults>(
      metadata, [&](schema::Session::Client& session) {
        auto request = session.deletedRequest();
        putScope(scope, request.initScope());
        request.setRecursive(recursive);
        request.setCursor(dataOf(cursor));
        return request;
      });
  if (!answer.ok()) co_return answer.err();
  Past::Page page{{}, textOf(answer->getNext())};
  takeEntries(metadata, scope.root, answer->getEntries(), page.entries);
  co_return kj::mv(page);
}

Task<Outcome<std::string>> purgePiece(MetadataClient& metadata, PastScope scope, std::string cursor,
                                      Past::Purged* sum) {
  auto answer = co_await askChecked<schema::Session::PurgeResults>(
      metadata, [&](schema::Session::Client& session) {
        auto request = session.purgeRequest();
        putScope(scope, request.initScope());
        request.setCursor(dataOf(cursor));
        return request;
      });
  if (!answer.ok()) co_return answer.err();
  sum->purged += answer->getPurged();
  sum->denied += answer->getDenied();
  co_return textOf(answer->getNext());
}

Task<Outcome<KeepRule>> askKeeping(MetadataClient& metadata, InodeId directory,
                                   std::optional<KeepRule> set, Caller caller) {
  auto answer = co_await askChecked<schema::Session::KeepingResults>(
      metadata, [&](schema::Session::Client& session) {
        auto request = session.keepingRequest();
        request.setDirectory(directory.value);
        toWire(caller, request.initCredentials());
        if (!set) return request;
        auto to = request.initSet();
        to.setDirectory(directory.value);
        to.setDays(set->days);
        to.setMinAge(set->minAgeSec);
        to.setInherit(set->inherited);
        using Enforcement = schema::SetKeeping::Enforcement;
        if (set->enforced) to.setEnforcement(*set->enforced ? Enforcement::ON : Enforcement::OFF);
        return request;
      });
  if (!answer.ok()) co_return answer.err();
  co_return KeepRule{answer->getDays(),      answer->getMinAge(),
                     answer->getInherited(), timeOfNanos(answer->getSince()),
                     answer->getEnforced(),  answer->getEnforcedAbove()};
}

}  // namespace dfs
