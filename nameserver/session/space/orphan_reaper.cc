#include "nameserver/session/space/orphan_reaper.h"

#include "common/async/retry.h"
#include "common/cluster/keeper_mark.h"
#include "nameserver/meta/history/past_queries.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kReapIntervalMs = 500;
constexpr uint64_t kStillUsedTimeoutMs = 5'000;
constexpr uint64_t kStillUsedRetryMs = 10'000;

}  // namespace

OrphanReaper::OrphanReaper(Env& env, Queries& queries, Replicator& replicator, Placement& cluster,
                           Stamper& stamper, SessionTable& sessions, GracePeriod& grace,
                           OrphanPins& pins, LeaseService& leases)
    : env_(env),
      queries_(queries),
      replicator_(replicator),
      cluster_(cluster),
      stamper_(stamper),
      sessions_(sessions),
      grace_(grace),
      pins_(pins),
      leases_(leases) {
  sessions.observe(*this);
}

uint64_t OrphanReaper::bytesExpected() {
  if (stalled_) return 0;
  uint64_t bytes = 0;
  for (auto ino : queries_.orphans(InodeId(), kInodesPerReapMax)) {
    auto attr = queries_.getattr(ino);
    if (attr.ok() && !pins_.isPinned(ino) && !isHeldForBackup(ino)) bytes += attr->allocated;
  }
  return bytes;
}

bool OrphanReaper::awaitsBackup() const {
  return std::ranges::any_of(abandonedKeepers_,
                             [this](auto& one) { return isHeldForBackup(one.first); });
}

bool OrphanReaper::isMarkedKeeper(InodeId ino) {
  return queries_.isUnnamed(ino) && queries_.getxattr(ino, kKeeperMark).ok();
}

bool OrphanReaper::isHeldForBackup(InodeId ino) const {
  auto found = abandonedKeepers_.find(ino);
  return found != abandonedKeepers_.end() && found->second > backedUpIndex_;
}

Task<void> OrphanReaper::run() {
  co_await grace_.whenOver();
  for (;;) {
    bool more = false;
    if (queries_.counts().orphans != 0) more = co_await reapSome();
    if (!more) co_await env_.clock.sleep(kReapIntervalMs);
  }
}

Task<bool> OrphanReaper::reapSome() {
  auto orphans = queries_.orphans(cursor_, kInodesPerReapMax);
  bool more = orphans.size() >= kInodesPerReapMax;
  cursor_ = more ? orphans.back() : InodeId();
  auto inos = candidatesAmong(kj::mv(orphans));
  if (inos.empty()) co_return more;

  // A client that disclaims an inode discards its dirty data, so the unlink must be durable.
  co_await replicator_.settled();
  std::set<InodeId> used;
  bool answered = co_await askAll(inos, used);
  stalled_ = !answered;
  // Pins and leases may have appeared during the wait.
  std::erase_if(inos, [&](InodeId ino) {
    return used.contains(ino) || pins_.isPinned(ino) || leases_.table().holder(ino);
  });
  if (stalled_) co_return more;
  for (auto ino : inos) {
    if (isMarkedKeeper(ino)) abandonedKeepers_.try_emplace(ino, queries_.moment().index);
  }
  std::erase_if(inos, [this](InodeId ino) { return isHeldForBackup(ino); });
  if (inos.empty()) co_return more;
  bool committed = co_await commit(inos);
  co_return committed ? more : false;
}

OrphanReaper::Inodes OrphanReaper::candidatesAmong(Inodes orphans) {
  uint64_t bytesFree = UINT64_MAX;  // on the fullest class (J8)
  for (auto storageClass : cluster_.separateClasses())
    bytesFree = std::min(bytesFree, cluster_.classSpace(storageClass).bytesFree);
  std::erase_if(orphans, [&](InodeId ino) {
    return pins_.isPinned(ino) || isHeldForBackup(ino) || !isWrittenBack(ino, bytesFree);
  });
  // The creator of an O_TMPFILE would disclaim it if the reply has not reached it yet.
  auto unacknowledged = queries_.unheardOf(orphans);
  std::erase_if(orphans, [&](InodeId ino) { return unacknowledged.contains(ino); });
  return orphans;
}

bool OrphanReaper::isWrittenBack(InodeId ino, uint64_t bytesFree) {
  // The history wants the dirty data that the writer would discard. Other orphans do not wait.
  if (auto known = writeBacks_.find(ino); known != writeBacks_.end()) {
    return known->second.done && writeBacks_.erase(ino) != 0;
  }
  auto holder = leases_.table().holder(ino);
  if (!holder || !leases_.versions().wasGrantedTo(ino, holder) || !queries_.past().holds(ino))
    return true;
  // The writer commits soon anyway (Y4), and a recall would double the cost of an unlink. It is
  // worth that only if others are waiting for space.
  auto written = bytesFree < kHeadroomBytes ? kj::Promise<void>(leases_.recall(ino))
                                            : env_.clock.sleep(kPublishAfterMs + kReapIntervalMs);
  auto& writeBack = writeBacks_[ino];
  writeBack.wait = attempt(kj::mv(written))
                       .then([&writeBack, ino](kj::Maybe<kj::Exception>&& failure) {
                         KJ_IF_MAYBE(e, failure)
                           KJ_LOG(ERROR, "cannot recall an unlinked file", ino, *e);
                         writeBack.done = true;
                       })
                       .eagerlyEvaluate(nullptr);
  return false;
}

Task<bool> OrphanReaper::askAll(const Inodes& inos, std::set<InodeId>& used) {
  std::map<SessionId, Inodes> others, holders;
  std::set<SessionId> asked;
  for (auto& [id, session] : sessions_.all()) {
    asked.insert(id);
    auto confinement = leases_.confinementOf(id);
    for (auto ino : inos) {
      if (confinement && !confinement->concerns(ino)) continue;
      (leases_.table().holder(ino) == id ? holders : others)[id].push_back(ino);
    }
  }
  bool answered = co_await askEach(others, used);
  if (!answered) co_return false;
  // A lease holder is asked only if nobody else uses the inode: it discards what others would read.
  for (auto& [id, some] : holders)
    std::erase_if(some, [&used](InodeId ino) { return used.contains(ino); });
  std::erase_if(holders, [](auto& one) { return one.second.empty(); });
  answered = co_await askEach(holders, used);
  // A mount that has recovered meanwhile has the open files of a session that could not answer (U8).
  for (auto& [id, session] : sessions_.all()) {
    if (session.recoveries != 0 && !asked.contains(id)) co_return false;
  }
  co_return answered;
}

Task<bool> OrphanReaper::askEach(const std::map<SessionId, Inodes>& questions,
                                 std::set<InodeId>& used) {
  auto asked = kj::heapArrayBuilder<kj::Promise<bool>>(questions.size());
  for (auto& [id, inos] : questions) asked.add(ask(id, inos, used));
  auto answers = co_await kj::joinPromises(asked.finish());
  co_return std::count(answers.begin(), answers.end(), false) == 0;
}

Task<bool> OrphanReaper::ask(SessionId id, const Inodes& inos, std::set<InodeId>& used) {
  auto session = sessions_.find(id);
  if (session == nullptr) co_return true;
  auto attach = session->attach;
  auto callback = sessions_.callbackOf(id);
  bool backsOff = retryAtMs_.contains(id) && env_.clock.bootMs() < retryAtMs_[id];
  if (session->ending || callback == nullptr || grace_.awaits(id) || backsOff) co_return false;
  auto request = callback->stillUsedRequest();
  auto list = request.initInos(inos.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, inos[i].value);
  std::set<InodeId> stillUsed;
  kj::Promise<void> sent = request.send().then([&stillUsed](auto&& answer) {
    for (auto ino : answer.getUsed()) stillUsed.insert(InodeId(ino));
  });
  auto failure = co_await attempt(withTimeout(env_, kStillUsedTimeoutMs, kj::mv(sent)));

  session = sessions_.find(id);
  if (session == nullptr) co_return true;  // fenced meanwhile, so it uses nothing
  if (failure != nullptr) retryAtMs_[id] = env_.clock.bootMs() + kStillUsedRetryMs;
  if (failure != nullptr || session->attach != attach) co_return false;
  retryAtMs_.erase(id);
  for (auto ino : inos) {
    if (stillUsed.contains(ino)) {
      pins_.pin(id, ino);
      used.insert(ino);
    } else {
      // An O_TMPFILE may yet get a name, and then everybody may use it.
      if (queries_.isOrphan(ino) && !queries_.isUnnamed(ino)) pins_.disclaim(id, ino);
      leases_.table().released(ino, id, leases_.table().sequence(ino));
    }
  }
  co_return true;
}

Task<bool> OrphanReaper::commit(const Inodes& inos) {
  auto command = stamper_.own();
  auto list = command->getRoot<schema::Command>().getDo().initReap().initInos(inos.size());
  for (unsigned i = 0; i < list.size(); ++i) list.set(i, inos[i].value);
  auto tried = co_await attempt(replicator_.propose(kj::mv(command)));
  KJ_IF_MAYBE(e, tried.failure) {
    if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    co_return false;
  }
  auto err = KJ_ASSERT_NONNULL(tried.value)->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "cannot free unlinked inodes", nameOf(err));
  reapedCount_ += inos.size();
  pins_.freed(inos);
  for (auto ino : inos) abandonedKeepers_.erase(ino);
  co_return true;
}

}  // namespace dfs
