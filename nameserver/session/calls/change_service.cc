#include "nameserver/session/calls/change_service.h"

#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/subtree.h"
#include "nameserver/session/calls/confirm_query.h"

namespace dfs {
namespace {

constexpr uint64_t kChangeWaitMsMax = 10'000;
constexpr uint64_t kChangeGatherMs = 20;  // so that a busy tree costs few replies
constexpr uint64_t kWatchedGapMs = 100;   // between announcements

std::unordered_set<InodeId> inodeSetOf(capnp::List<uint64_t>::Reader numbers) {
  std::unordered_set<InodeId> inos;
  for (auto number : numbers) {
    if (number != 0) inos.emplace(number);
  }
  return inos;
}

bool isWithinLimits(schema::ChangeQuery::Reader query) {
  auto count = size_t{query.getTrees().size()} + query.getDirectories().size() +
               query.getFiles().size() + query.getAncestors().size();
  bool isOneTree = count == 1 && query.getTrees().size() == 1 && query.getTrees()[0] != 0;
  return count <= kSubscribedMax && query.getOwnSessions().size() <= kOwnSessionsMax &&
         (!query.hasUser() || (isOneTree && query.getUser().getGroups().size() <= kGroupsMax));
}

void putInodes(const std::set<InodeId>& inos, capnp::List<uint64_t>::Builder to) {
  for (unsigned i = 0; auto ino : inos) to.set(i++, ino.value);
}

}  // namespace

ChangeService::ChangeService(Clock& clock, Queries& queries, Replicator& replicator, ChangeLog& log,
                             SessionTable& sessions, GracePeriod& grace)
    : clock_(clock),
      queries_(queries),
      replicator_(replicator),
      log_(log),
      sessions_(sessions),
      grace_(grace) {
  sessions.observe(*this);
}

bool ChangeService::knows(const ChangeCursor& cursor) {
  auto at = cursor.position;
  Moment seen{cursor.leap, cursor.term, cursor.name, at.ordinal == 0 ? at.index - 1 : at.index};
  return cursor.leap == queries_.moment().leap && at >= log_.start() && at <= log_.end() &&
         queries_.knows(seen);
}

Task<Errno> ChangeService::changes(CallOrigin caller, Rpc::ChangesParams::Reader params,
                                   Rpc::ChangesResults::Builder results) {
  auto query = params.getQuery();
  if (!isWithinLimits(query)) co_return Errno::INVAL;
  co_await grace_.admit(caller);
  co_await confirmQuery(replicator_, params);
  Subscription subscription{inodeSetOf(query.getTrees()), inodeSetOf(query.getDirectories()),
                            inodeSetOf(query.getFiles()), inodeSetOf(query.getAncestors())};
  ChangeReader::Request request{subscription, sessions_.current(caller).restrictions};
  if (query.hasUser()) request.user = rightsOfOpener(query.getUser());
  request.root = InodeId(query.getRoot());
  for (auto id : query.getOwnSessions()) request.ownSessions.emplace_back(id);
  subscribe(caller.session, subscription);

  auto cursor = fromWire(query.getCursor());
  bool isGap = cursor.isSet() && !knows(cursor);
  ChangeReader::Page page{{}, cursor.isSet() && !isGap ? cursor.position : log_.end()};
  auto& timer = clock_.timer();
  auto deadline =
      timer.now() + std::min<uint64_t>(query.getWaitMs(), kChangeWaitMsMax) * kj::MILLISECONDS;
  for (;;) {
    isGap = isGap || page.next < log_.start();
    {
      ChangeReader reader(queries_, log_, request);
      auto err = request.user ? reader.checkTree() : Errno::OK;
      if (err == Errno::ACCESS) co_return err;
      page = reader.read(isGap ? log_.end() : page.next);
      if (err != Errno::OK && page.changes.empty() && page.next == log_.end()) co_return err;
    }
    if (isGap || !page.changes.empty() || page.next != log_.end() || timer.now() >= deadline) break;
    auto woken = timer.atTime(deadline);
    if (!subscription.empty()) woken = woken.exclusiveJoin(log_.grown());
    co_await kj::mv(woken);
    co_await timer.afterDelay(kChangeGatherMs * kj::MILLISECONDS);
  }
  auto now = queries_.moment();
  toWire(ChangeCursor{now.leap, now.term, now.name, page.next}, results.initNext());
  results.setIsGap(isGap);
  results.setIsAtEnd(page.next == log_.end());
  auto list = results.initChanges(page.changes.size());
  for (unsigned i = 0; i < list.size(); ++i) toWire(page.changes[i], list[i]);
  co_return Errno::OK;
}

// --- what writers are told ---

void ChangeService::subscribe(SessionId id, const Subscription& subscription) {
  auto known = subscriptions_.find(id);
  if (known == subscriptions_.end() ? subscription.empty() : known->second == subscription) return;
  if (subscription.empty()) {
    subscriptions_.erase(known);
  } else {
    subscriptions_[id] = subscription;
  }
  isAnnounced_ = false;
  subscribed_.wake();
}

Task<void> ChangeService::announce() {
  for (;;) {
    while (std::exchange(isAnnounced_, true)) co_await subscribed_.next();
    for (auto& [id, session] : sessions_.all()) {
      KJ_IF_MAYBE(callback, session.callback)
        sessions_.sendHint(callback->watchedChangedRequest().send().ignoreResult());
    }
    co_await clock_.sleep(kWatchedGapMs);
  }
}

Task<Errno> ChangeService::watched(CallOrigin caller, Rpc::WatchedParams::Reader params,
                                   Rpc::WatchedResults::Builder results) {
  co_await grace_.admit(caller);
  std::set<InodeId> inodes, trees;
  for (auto& [id, one] : subscriptions_) {
    if (id == caller.session) continue;
    inodes.insert(one.directories.begin(), one.directories.end());
    inodes.insert(one.files.begin(), one.files.end());
    trees.insert(one.trees.begin(), one.trees.end());
    if (inodes.size() + trees.size() > kSubscribedMax) break;
  }
  const auto& restrictions = sessions_.current(caller).restrictions;
  InodeId root(params.getRoot());
  std::optional<Subtree> inside;
  if (restrictions) inside.emplace(queries_.subtree(*restrictions));
  if (inside && !inside->contains(root)) root = inside->top();
  bool all = inodes.size() + trees.size() > kSubscribedMax;
  auto store = queries_.store();
  for (auto above : meta::Ancestors(store, root)) all = all || trees.contains(above);
  results.setAll(all);
  if (all) co_return Errno::OK;
  for (auto* inos : {&inodes, &trees})
    std::erase_if(*inos, [&](InodeId ino) { return inside && !inside->contains(ino); });
  putInodes(inodes, results.initInodes(inodes.size()));
  putInodes(trees, results.initTrees(trees.size()));
  co_return Errno::OK;
}

}  // namespace dfs
