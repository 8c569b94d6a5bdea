// Removed inodes: freed when no client's kernel knows them any more (G4). Every live session is asked
// before `reap`; one that does not answer keeps the inode.
//
// The rows of what was freed are given back by Cluster.

#include "common/async/retry.h"
#include "common/base/limits.h"
#include "nameserver/meta/past_queries.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

constexpr uint64_t kLookMs = 500;
constexpr uint64_t kAnswerMs = 5'000;
constexpr uint64_t kSilentCallbackMs = 10'000;

}  // namespace

bool Sessions::pinned(InodeId ino) {
  for (auto& [id, live] : live_) {
    if (live->pins.count(ino) != 0) return true;
  }
  return false;
}

bool Sessions::isSavedForPast(InodeId ino, const Space& space) {
  // Its writer would throw away what he has not saved, and the past wants that too. Other orphans do not wait for him.
  if (auto known = savedForPast_.find(ino); known != savedForPast_.end()) {
    return known->second && savedForPast_.erase(ino) != 0;
  }
  auto holder = leases_.holder(ino);
  if (!holder || !versions_.wasGrantedTo(ino, holder) || !queries_.past().holds(ino)) return true;
  savedForPast_[ino] = false;
  // He saves by himself soon (Y4), and a recall would double the cost of a removal. But where room is short others wait for it.
  auto saved = space.bytesFree < kRoomyBytes ? kj::Promise<void>(settleOne(ino))
                                             : env_.clock.timer().afterDelay((kPublishAfterMs + kLookMs) * kj::MILLISECONDS);
  tasks_.add(saved.then([this, ino]() { savedForPast_[ino] = true; }));
  return false;
}

uint64_t Sessions::bytesOfRemoved() {
  auto store = queries_.store();
  if (!queries_.trims(InodeId(), 1).empty() || meta::uncollectedSnapshot(store) != 0)
    return cluster_.space().bytes;
  uint64_t bytes = queries_.counts().reclaimBlocks * kBlockBytes + tails_.bytesExpected();
  if (reapStalls_) return bytes;
  for (auto ino : queries_.orphans(InodeId(), kInodesPerReapMax)) {
    auto attr = queries_.getattr(ino);
    if (attr.ok() && !pinned(ino)) bytes += attr->allocated;
  }
  return bytes;
}

Task<void> Sessions::reapForever() {
  co_await serving_.wait();
  for (;;) {
    bool more = false;
    if (queries_.counts().orphans != 0) {
      more = co_await reapSome();
    }
    if (!more) {
      co_await env_.clock.timer().afterDelay(kLookMs * kj::MILLISECONDS);
    }
  }
}

Task<bool> Sessions::reapSome() {
  auto looked = queries_.orphans(reapCursor_, kInodesPerReapMax);
  bool atEnd = looked.size() < kInodesPerReapMax;
  reapCursor_ = atEnd ? InodeId() : looked.back();
  std::vector<InodeId> candidates, asked;
  auto space = cluster_.space();
  for (auto ino : looked) {
    if (!pinned(ino) && isSavedForPast(ino, space)) candidates.push_back(ino);
  }
  // Who has made one without a name and does not know of it yet would say that it does not use it.
  auto unheard = queries_.unheardOf(candidates);
  for (auto ino : candidates) {
    if (unheard.count(ino) == 0) asked.push_back(ino);
  }
  if (asked.empty()) co_return !atEnd;

  // Who says that it does not use one throws away what it has not saved of it.
  co_await replicator_.settled();
  std::set<InodeId> keep;
  bool all = co_await askAll(asked, &keep);
  reapStalls_ = !all;
  std::vector<InodeId> freed;
  for (auto ino : asked) {
    // Asked after the wait: somebody may have claimed, or be at work on it.
    if (all && keep.count(ino) == 0 && !pinned(ino) && !leases_.holder(ino)) freed.push_back(ino);
  }
  if (freed.empty()) co_return !atEnd;
  auto command = stamper_.own();
  auto list = command->getRoot<schema::Command>().getDo().initReap().initInos(
      static_cast<unsigned>(freed.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, freed[i].value);
  kj::Maybe<kj::Exception> failure;
  kj::Promise<void> reaped = proposeOwn(kj::mv(command), "reap");
  auto caught = reaped.catch_([&failure](kj::Exception&& e) { failure = kj::mv(e); });
  co_await kj::mv(caught);
  KJ_IF_MAYBE(e, failure) {
    if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    co_return false;  // the next look asks again
  }
  counters_.reaped += freed.size();
  for (auto& [id, live] : live_) {
    for (auto ino : freed) live->denied.erase(ino);
  }
  co_return !atEnd;
}

Task<bool> Sessions::askAll(std::vector<InodeId> inos, std::set<InodeId>* keep) {
  // False: a session did not answer, or came meanwhile.
  std::map<SessionId, std::vector<InodeId>> others, holders;
  for (auto& [id, live] : live_) {
    auto confinement = confinementOf(id);
    for (auto ino : inos) {
      if (confinement && !confinement->concerns(ino)) continue;
      (leases_.holder(ino) == id ? holders : others)[id].push_back(ino);
    }
  }
  bool all = co_await askSome(kj::mv(others), keep);
  if (!all) co_return false;
  // Who holds one exclusively is asked last, and only if nobody else uses it: he throws away what others would read.
  for (auto& [id, some] : holders) {
    std::erase_if(some, [keep](InodeId ino) { return keep->count(ino) != 0; });
  }
  std::erase_if(holders, [](auto& one) { return one.second.empty(); });
  co_return co_await askSome(kj::mv(holders), keep);
}

Task<bool> Sessions::askSome(std::map<SessionId, std::vector<InodeId>> questions, std::set<InodeId>* keep) {
  auto answers = kj::heapArrayBuilder<kj::Promise<bool>>(questions.size());
  for (auto& [id, some] : questions) answers.add(askOne(id, some, keep));
  auto all = co_await kj::joinPromises(answers.finish());
  bool every = true;
  for (auto answered : all) every = every && answered;
  co_return every;
}

Task<bool> Sessions::askOne(SessionId id, std::vector<InodeId> inos, std::set<InodeId>* keep) {
  auto live = find(id);
  if (live == nullptr) co_return true;
  auto attach = live->attach;
  auto again = silentCallbacks_.find(id);
  bool tired = again != silentCallbacks_.end() && now() < again->second;
  if (live->ending || live->callback == nullptr || unclaimed_.contains(id) || tired) co_return false;
  auto request = KJ_ASSERT_NONNULL(live->callback).stillUsedRequest();
  auto list = request.initInos(static_cast<unsigned>(inos.size()));
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, inos[i].value);
  kj::Maybe<std::set<InodeId>> used;
  kj::Promise<void> sent = request.send().then([&used](auto&& answer) {
    std::set<InodeId> set;
    for (auto ino : answer.getUsed()) set.insert(InodeId(ino));
    used = kj::mv(set);
  });
  // No answer is an answer too: the inodes stay.
  auto answered = withTimeout(env_, kAnswerMs, kj::mv(sent)).catch_([](kj::Exception&&) {});
  co_await kj::mv(answered);

  live = find(id);
  if (live == nullptr) co_return true;  // ended and fenced meanwhile: it holds nothing
  KJ_IF_MAYBE(set, used) {
    if (live->attach != attach) co_return false;
    silentCallbacks_.erase(id);
    for (auto ino : inos) {
      if (set->count(ino) != 0) {
        live->pins.insert(ino);
        keep->insert(ino);
      } else {
        // What never had a name may yet get one, and then everybody may use it.
        if (queries_.isOrphan(ino) && !queries_.isUnnamed(ino)) live->denied.insert(ino);
        leases_.released(ino, id, leases_.sequence(ino));
      }
    }
    co_return true;
  }
  silentCallbacks_[id] = now() + kSilentCallbackMs;
  co_return false;
}

}  // namespace dfs
