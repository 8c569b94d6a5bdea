#include "nameserver/session/leases/lease_barrier.h"

#include "common/async/detached.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kDrainMs = 20'000;  // long enough to evict a holder that has died (S2)
// A tree reopens after this long, until its slow holders have answered or are evicted. Each further
// try may take longer, so that busy writers cannot prevent a snapshot.
constexpr uint64_t kFirstClosureMs = 1'000, kClosureGrowth = 4;
constexpr size_t kRecallsAtOnce = kCallsPerSessionMax / 4;
// Leased files may be moved into a tree faster than they are recalled. After so many rounds the
// whole cluster is drained instead.
constexpr uint32_t kDrainRoundsMax = 16;
// A session with interrupted writes asks for their files at once, or when its takeover has ended.
constexpr uint64_t kReplayBeginsWithinMs = 5'000, kReplayPollMs = 10;
constexpr uint32_t kEntriesPerPage = 64;

class TreeMembers {
  // Must not be kept across a wait.
 public:
  TreeMembers(Queries& queries, InodeId top)
      : queries_(queries), store_(queries.store()), top_(top) {
    directories_.set(top, true);
  }

  bool contains(InodeId ino) {
    if (ino == top_ || top_ == kRootInode) return true;
    auto inode = store_.inode(ino).orDefault(meta::Inode());
    if (inode.nlink == 0) return false;
    if (!inode.directory() && inode.nlink > 1)
      return inode.nlink > meta::kNamesFollowedMax || queries_.isBelow(ino, top_);
    auto parent = inode.directory() ? inode.parent : meta::countedIn(store_, ino);
    return directories_.of(store_, parent, [](InodeId, bool above) { return above; });
  }

 private:
  Queries& queries_;
  meta::Store store_;
  const InodeId top_;
  meta::Inherited<bool> directories_;
};

std::optional<std::vector<InodeId>> directoriesIn(Queries& queries, InodeId top,
                                                  size_t entriesMax) {
  // Null if the tree has that many entries.
  std::vector directories{top};
  for (size_t i = 0; i < directories.size(); ++i) {
    for (uint64_t cookie = 0;;) {
      auto page = queries.readdir(directories[i], cookie, kEntriesPerPage);
      if (!page.ok() || page->empty()) break;
      if (page->size() >= entriesMax) return std::nullopt;
      entriesMax -= page->size();
      cookie = page->back().cookie;
      for (auto& entry : *page) {
        if (entry.kind == schema::Kind::DIRECTORY) directories.push_back(entry.ino);
      }
    }
  }
  return directories;
}

Task<void> awaitHolders(Clock& clock, LeaseTable& leases, std::vector<InodeId> inos) {
  // Resolves when each of these files has been taken again, or has lost its reservation.
  for (auto ino : inos) {
    while (leases.holderOrReserver(ino) != leases.holder(ino)) co_await clock.sleep(kReplayPollMs);
  }
}

}  // namespace

LeaseBarrier::Closure::~Closure() noexcept(false) {
  barrier_.closed_.erase(place_);
  barrier_.changed_.wake();
}

bool LeaseBarrier::blocks(InodeId ino) {
  return std::ranges::any_of(closed_,
                             [&](auto top) { return TreeMembers(queries_, top).contains(ino); });
}

std::vector<InodeId> LeaseBarrier::heldIn(InodeId top) {
  auto attr = queries_.getattr(top);
  if (!attr.ok() || attr->kind != schema::Kind::DIRECTORY)
    return leases_.holder(top) ? std::vector{top} : std::vector<InodeId>();
  auto held = leases_.allHeld(InodeId(), leases_.size());
  TreeMembers tree(queries_, top);
  std::erase_if(held, [&tree](InodeId ino) { return !tree.contains(ino); });
  return held;
}

std::set<SessionId> LeaseBarrier::holdersIn(InodeId top) {
  std::set<SessionId> holders;
  for (auto ino : heldIn(top)) holders.insert(leases_.holder(ino));
  return holders;
}

std::vector<InodeId> LeaseBarrier::suspendedIn(InodeId top) {
  std::vector<InodeId> files;
  TreeMembers tree(queries_, top);
  for (auto [ino, session] : leases_.suspended()) {
    auto attr = queries_.getattr(ino);
    if (attr.ok() && attr->nlink != 0 && tree.contains(ino)) files.push_back(ino);
  }
  return files;
}

kj::Promise<void> LeaseBarrier::recallAll(InodeId top) {
  auto inos = heldIn(top);
  std::ranges::copy(suspendedIn(top), std::back_inserter(inos));
  return recall(kj::mv(inos), false);
}

Task<void> LeaseBarrier::recallEvenIfStuck(std::vector<InodeId> files) {
  co_await recall(files, true);
  std::erase_if(files, [this](InodeId ino) { return !leases_.suspended().contains(ino); });
  if (files.empty()) co_return;
  co_await awaitReplays(files);
  co_await recall(kj::mv(files), true);
}

kj::Promise<bool> LeaseBarrier::awaitReplays(std::vector<InodeId> files) {
  return endsWithin(kReplayBeginsWithinMs, awaitHolders(env_.clock, leases_, kj::mv(files)));
}

kj::Promise<void> LeaseBarrier::recallDirectories(InodeId top, SessionId except) {
  if (leases_.heldCount(except) == leases_.size()) return kj::READY_NOW;
  // Whichever is smaller, so that `chmod -R` does not go through all leases for each directory.
  auto directories = directoriesIn(queries_, top, leases_.size());
  auto held = directories ? kj::mv(*directories) : heldIn(top);
  std::erase_if(held, [&](InodeId ino) {
    auto attr = queries_.getattr(ino);
    return leases_.holder(ino) == except || !attr.ok() || attr->kind != schema::Kind::DIRECTORY;
  });
  return recall(kj::mv(held), false);
}

Task<void> LeaseBarrier::recall(std::vector<InodeId> inos, bool evenIfStuck) {
  // The newest first, where programs are at work.
  while (!inos.empty()) {
    kj::Vector<kj::Promise<void>> returned;
    for (; !inos.empty() && returned.size() < kRecallsAtOnce; inos.pop_back()) {
      if (!leases_.holderOrReserver(inos.back())) continue;
      auto hold = evenIfStuck ? leases_.useEvenIfStuck(inos.back(), SessionId())
                              : leases_.use(inos.back(), SessionId());
      returned.add(hold.ignoreResult().eagerlyEvaluate(nullptr));
    }
    co_await kj::joinPromises(returned.releaseAsArray());
  }
}

Task<void> LeaseBarrier::recallUntilFree(InodeId top, Closures& closures) {
  for (uint32_t round = 0;; ++round) {
    if (round == kDrainRoundsMax) top = kRootInode;
    if (!closures.contains(top)) closures[top] = kj::heap<Closure>(*this, top);
    auto held = heldIn(top);
    if (held.empty()) co_return;
    co_await recall(kj::mv(held), true);
  }
}

kj::Promise<bool> LeaseBarrier::drain(InodeId top, Closures& closures, uint64_t patienceMs) {
  return endsWithin(patienceMs, recallUntilFree(top, closures));
}

Task<bool> LeaseBarrier::drainWithBreaks(InodeId top, Closures& closures, uint64_t untilMs) {
  auto leftMs = [this, untilMs]() { return untilMs - kj::min(untilMs, env_.clock.bootMs()); };
  for (auto closedMs = kFirstClosureMs;; closedMs *= kClosureGrowth) {
    bool drained = co_await drain(top, closures, kj::min(closedMs, leftMs()));
    if (drained) co_return true;
    closures.clear();
    bool answered = co_await endsWithin(leftMs(), recall(heldIn(top), true));
    if (!answered || leftMs() == 0) co_return false;
  }
}

kj::Promise<bool> LeaseBarrier::endsWithin(uint64_t patienceMs, kj::Promise<void> work) {
  auto late = env_.clock.sleep(patienceMs);
  return work.then([]() { return true; }).exclusiveJoin(late.then([]() { return false; }));
}

kj::Promise<Outcome<uint64_t>> LeaseBarrier::proposeDrained(InodeId top, CommandMessage command) {
  return detached<Outcome<uint64_t>>(tasks_, drainAndPropose(top, kj::mv(command)));
}

Task<Outcome<uint64_t>> LeaseBarrier::drainAndPropose(InodeId top, CommandMessage command) {
  Closures closures;
  auto untilMs = env_.clock.bootMs() + kDrainMs;
  kj::Maybe<kj::Promise<OutcomeMessage>> proposed;
  bool hasAwaitedReplays = false;
  for (uint32_t round = 0; proposed == nullptr; ++round) {
    if (round == kDrainRoundsMax) top = kRootInode;
    bool drained = co_await drainWithBreaks(top, closures, untilMs);
    if (!drained) co_return Errno::BUSY;
    if (auto files = suspendedIn(top); !files.empty() && !std::exchange(hasAwaitedReplays, true)) {
      // Their writes can be replayed unless they are stuck, and the next round shows that (S8).
      closures.clear();
      co_await awaitReplays(kj::mv(files));
      untilMs = env_.clock.bootMs() + kDrainMs;
      continue;
    }
    ++pausing_;
    KJ_DEFER(--pausing_; changed_.wake());
    while (moving_ > 0) co_await changed_.next();
    if (!heldIn(top).empty()) continue;
    stamper_.stampAnew(*command);
    proposed = replicator_.propose(std::exchange(command, nullptr));
  }
  auto& proposal = KJ_ASSERT_NONNULL(proposed);
  auto message = co_await kj::mv(proposal);
  auto outcome = message->getRoot<schema::Outcome>();
  if (outcome.getErr() != Errno::OK) co_return outcome.getErr();
  co_return outcome.getCount();
}

kj::Promise<OutcomeMessage> LeaseBarrier::trackMove(kj::Promise<OutcomeMessage> proposed) {
  ++moving_;
  return proposed.attach(kj::defer([this]() {
    if (--moving_ == 0 && pausesMoves()) changed_.wake();
  }));
}

}  // namespace dfs
