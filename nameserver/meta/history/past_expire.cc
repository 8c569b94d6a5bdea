// How entries leave the past: when their days are over, for lack of room, or at a person's word (P4).
//
// Each rule has a queue of entries by age. So a change of its days holds for all of them at once, and the oldest entry of all is at the
// head of one of few queues. Short-lived entries wait in a second queue of their rule until the grace period ends (P2).

#include "common/posix/file_time.h"
#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/history/age_clock.h"
#include "nameserver/meta/history/history_usage.h"
#include "nameserver/meta/history/past_thin.h"
#include "nameserver/meta/history/permission_saving.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/walk_budget.h"

#include <set>
#include <tuple>

namespace dfs::meta {
namespace {

struct Head {
  uint64_t until;
  InodeId ino;
  InodeId queue;
  bool operator<(const Head& other) const {
    return std::tuple(queue.value < kGraceQueue, until, ino) <
           std::tuple(other.queue.value < kGraceQueue, other.until, other.ino);
  }
};

uint64_t retentionOf(Store& store, InodeId queue, EnforcerCache* cache = nullptr) {
  constexpr uint64_t kNanosPerDay = 86'400 * kNanosPerSec;
  auto kept = ruleOf(store, InodeId(queue.value % kGraceQueue), cache).days * kNanosPerDay;
  return queue.value >= kGraceQueue ? std::min(kept, graceNanos(store)) : kept;
}

class Queues {
  // The entries that are to go: those in their grace period, then the others, each oldest first. early: all are.
 public:
  Queues(Store& store, uint64_t now, bool early)
      : store_(store), sums_(store.past()), clock_(store), now_(now), early_(early) {
    for (auto head = from(InodeId(), 0); head; head = from(InodeId(head->queue.value + 1), 0))
      look(head->queue);
  }

  bool empty() const { return heads_.empty(); }
  Rule ruleIn(InodeId directory) { return ruleOf(store_, directory, &enforcers_); }
  Head take() { return heads_.extract(heads_.begin()).value(); }

  void look(InodeId queue) {
    // What a wrong clock has dated ahead stands at the end, and may be older than all before it.
    for (uint64_t until : {uint64_t(0), sums_.last + 1}) {
      auto head = from(queue, until);
      if (head && head->queue == queue && isOver(queue, head->until)) heads_.insert(*head);
    }
  }

  bool isOver(InodeId queue, uint64_t until) {
    if (early_) return true;
    auto ended = trusted(sums_, until);
    return ended + retentionOf(store_, queue, &enforcers_) + clock_.uncountedAfter(ended) <= now_;
  }

 private:
  std::optional<Head> from(InodeId queue, uint64_t until) {
    auto cursor = store_.from(Table::EXPIRY, key(queue.value, until, 0));
    if (!cursor->valid()) return std::nullopt;
    auto k = cursor->key();
    return Head{keyNumber(k, 1), InodeId(keyNumber(k, 2)), InodeId(keyNumber(k, 0))};
  }

  Store& store_;
  const PastSums sums_;
  const AgeClock clock_;
  const uint64_t now_;
  const bool early_;
  std::set<Head> heads_;
  EnforcerCache enforcers_;
};

bool clockWasWrong(Store& store, uint64_t now) {
  return farAhead(timeOfNanos(store.past().last), timeOfNanos(now));
}

void drop(Context& c, const PastItem& item) {
  savePermissionsAtDrop(c.store, item);
  erasePast(c.store, item);
  auto inode = heldInode(c.store, item.ino);
  if (inode.kept && !holderOf(c.store, item.ino)) freeInode(c, inode);
}

InodeId longerQueue(Store& store, Queues& queues, const PastItem& item, const Rule& rule) {
  // That of the rule which holds there by now, or of what is found only by way of this name. 0: none.
  if (rule.directory && !queues.isOver(rule.directory, item.until)) return rule.directory;
  auto within = firstPast(store, item.ino);
  bool isTheWay = within && placeOf(store, item.ino).value().until == item.until;
  return isTheWay && !queues.isOver(within->queue, item.until) ? within->queue : InodeId();
}

void requeue(Store& store, PastItem item, InodeId queue) {
  erasePast(store, item);
  item.queue = queue;
  addPast(store, item);
}

void endGrace(Context& c, Queues& queues, const PastItem& item, const Rule& rule) {
  if (outlastsGrace(c.store, rule, item)) {
    requeue(c.store, item, rule.directory);
    return queues.look(rule.directory);
  }
  if (rule.days != 0) closeGap(c.store, item);
  drop(c, item);
}

void expireOne(Context& c, Queues& queues, const PastItem& item) {
  auto directory = directoryOfEntry(c.store, item);
  auto rule = directory ? queues.ruleIn(directory) : Rule();
  if (item.inGrace()) return endGrace(c, queues, item, rule);
  if (auto longer = longerQueue(c.store, queues, item, rule)) return requeue(c.store, item, longer);
  auto sums = c.store.past();
  rule.wholeSince = std::max(trusted(sums, rule.wholeSince), trusted(sums, item.until));
  if (rule.directory) putRule(c.store, rule);
  drop(c, item);
}

void markIncomplete(Store& store, InodeId directory, uint64_t until) {
  for (auto at : Ancestors(store, directory)) {
    if (store.anyInode(at).orDefault(Inode()).directory() && completeSince(store, at) < until)
      store.put(Table::META, key(MetaKey::COMPLETE_SINCE, at.value), encodeNumber(until));
  }
}

uint64_t expireChosen(Context& c, capnp::List<schema::PastId>::Reader ids) {
  Queues queues(c.store, nanosOf(c.now), true);
  std::map<InodeId, uint64_t> incomplete;  // directories, and up to when
  uint64_t count = 0;
  for (auto id : ids) {
    auto item = holderOf(c.store, InodeId(id.getIno()), id.getUntil());
    if (!item || item->until != id.getUntil()) continue;
    ++count;
    if (item->inGrace()) {
      expireOne(c, queues, *item);
      continue;
    }
    // It may be the only path to other consumers' entries.
    if (heldInode(c.store, item->ino).directory() && firstPast(c.store, item->ino) &&
        placeOf(c.store, item->ino).value().until == item->until)
      continue;
    if (auto name = item->cookie == kCookieHead ? placeOf(c.store, item->of) : item)
      incomplete[name->of] = std::max(incomplete[name->of], trusted(c.store.past(), item->until));
    drop(c, *item);
  }
  for (auto [directory, until] : incomplete) markIncomplete(c.store, directory, until);
  if (!incomplete.empty())
    c.store.changePast([&](PastSums& sums) { sums.crowded = nanosOf(c.now); });
  return count;
}

}  // namespace

uint64_t completeSince(Store& store, InodeId directory) {
  return trusted(store.past(),
                 store.number(Table::META, key(MetaKey::COMPLETE_SINCE, directory.value)));
}

bool expiryIsPlausible(Store& store, uint64_t now, uint64_t steadyNanos) {
  for (Queues queues(store, now, false); !queues.empty();) {
    auto head = queues.take();
    auto kept = retentionOf(store, head.queue);
    if (steadyNanos < kept && trusted(store.past(), head.until) + kept + kept / 4 < now)
      return false;
  }
  return true;
}

bool expiryIsDue(Store& store, uint64_t now) {
  return clockWasWrong(store, now) || !Queues(store, now, false).empty();
}

Errno applyExpire(Context& c, schema::Expire::Reader r, Answer& out) {
  auto now = nanosOf(c.now);
  if (r.getChosen().size() > kPastPerCommandMax) return Errno::INVAL;
  if (clockWasWrong(c.store, now))
    c.store.changePast([now](PastSums& sums) { sums.last = sums.corrected = now; });
  if (c.store.supports(Feature::HISTORY_AGE_CLOCK)) {
    AgeClock clock(c.store);
    clock.advance(now, r.getUncountedNs());
    c.store.putMeta(MetaKey::AGE_CLOCK, clock);
    if (r.hasChosen()) {
      out.count = expireChosen(c, r.getChosen());
      return Errno::OK;
    }
  }
  bool early = r.getBytes() != 0;
  auto before = c.store.past().bytes;
  bool crowded = false;
  bool isPaced = c.store.supports(Feature::EXPIRY_PACED_BY_DEPTH);
  WalkBudget budget;
  for (Queues queues(c.store, now, early); !queues.empty() && out.count < kPastPerCommandMax;
       ++out.count) {
    if (budget.isSpent() || (early && before - c.store.past().bytes >= r.getBytes())) break;
    auto head = queues.take();
    crowded = crowded || (early && head.queue.value < kGraceQueue);
    auto item = holderOf(c.store, head.ino, head.until).value();
    if (isPaced) budget.spend(c.store, directoryOfEntry(c.store, item));
    expireOne(c, queues, item);
    queues.look(head.queue);
  }
  if (crowded) c.store.changePast([now](PastSums& sums) { sums.crowded = now; });
  return Errno::OK;
}

Errno applyPurge(Context& c, capnp::List<schema::PastId>::Reader ids, Answer& out) {
  if (ids.size() > kPastPerCommandMax) return Errno::INVAL;
  for (auto id : ids) {
    auto item = holderOf(c.store, InodeId(id.getIno()), id.getUntil());
    if (!item || item->until != id.getUntil()) continue;  // gone before
    drop(c, *item);
    out.count += 1;
  }
  return Errno::OK;
}

}  // namespace dfs::meta
