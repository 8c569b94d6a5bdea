#include "nameserver/session/base/holders.h"

#include "common/async/retry.h"
#include "common/base/limits.h"

namespace dfs {
namespace {

constexpr uint64_t kHoldersSweepMs = 2'000;
constexpr uint64_t kHolderKeptMs = 3'000;  // after it was last seen to hold

void toWire(const Holder& holder, schema::NoteHolders::Holder::Builder b) {
  b.setIno(holder.ino.value);
  b.setSession(holder.session.value);
  b.setLock(holder.lock);
  b.setSuspended(holder.isSuspension);
}

}  // namespace

Holders::Holders(Env& env, Queries& queries, Replicator& replicator, Stamper& stamper,
                 SessionTable& sessions)
    : env_(env),
      queries_(queries),
      replicator_(replicator),
      stamper_(stamper),
      sessions_(sessions),
      active_(queries.holdersComplete()) {
  for (auto& holder : queries.holders()) {
    auto& record = records_[keyOf(holder)] = {holder.session, env.clock.bootMs()};
    record.writes = !holder.lock;  // the log does not say
  }
}

std::vector<Holder> Holders::inherited() {
  std::vector<Holder> all;
  if (!active_) return all;
  for (auto& [key, record] : records_) {
    if (sessions_.find(record.session) != nullptr)
      all.push_back({key.first, record.session, static_cast<bool>(key.second)});
  }
  return all;
}

Task<void> Holders::run() {
  co_await kj::Promise<void>(proposeForever()).exclusiveJoin(sweepForever());
}

void Holders::activateInGroup() {
  if (active_ || replicator_.status().members <= 1) return;
  active_ = toComplete_ = true;
  std::vector<Holder> all;
  for (auto source : sources_) source->listHolders(all);
  for (auto& holder : all) holder.lock ? note(holder) : noteWriter(holder);
  queued_.wake();
}

bool Holders::holds(const Holder& holder) {
  return std::any_of(sources_.begin(), sources_.end(),
                     [&holder](Source* source) { return source->holds(holder); });
}

bool Holders::wouldLog(const Holder& holder) const {
  auto found = records_.find(keyOf(holder));
  return active_ && (found == records_.end() || found->second.session != holder.session ||
                     found->second.leaving);
}

void Holders::note(const Holder& holder) {
  if (!active_) return;
  if (wouldLog(holder)) enqueue(holder, true);
  auto& record = records_[keyOf(holder)];
  record = {.session = holder.session, .heldMs = env_.clock.bootMs(), .writes = record.writes};
}

void Holders::noteCreated(InodeId ino) {
  if (!active_) return;
  auto session = queries_.leaseHolder(ino);
  if (session) records_.try_emplace({ino, SessionId()}, Record{session, env_.clock.bootMs()});
}

void Holders::noteWriter(const Holder& lease) {
  note(lease);
  if (active_) records_[keyOf(lease)].writes = true;
}

void Holders::noteSuspension(InodeId ino, SessionId session, bool begins) {
  enqueue({.ino = ino, .session = session, .isSuspension = true}, begins);
}

bool Holders::mayHaveWriter(InodeId ino) const {
  auto found = records_.find({ino, SessionId()});
  return found != records_.end() && found->second.writes;
}

void Holders::removeWritersOf(SessionId fenced) {
  for (auto& [key, record] : records_) {
    if (record.session != fenced || !record.writes || record.leaving) continue;
    record.leaving = true;
    enqueue({key.first, fenced}, false);
  }
}

Task<void> Holders::committed(SessionId session) {
  auto found = awaited_.find(session);
  auto wanted = found == awaited_.end() ? 0 : found->second;
  while (committed_ < wanted) co_await progressed_.next();
}

void Holders::enqueue(const Holder& holder, bool added) {
  changes_.push_back({holder, added});
  if (added || holder.isSuspension) awaited_[holder.session] = committed_ + changes_.size();
  queued_.wake();
}

Task<void> Holders::sweepForever() {
  for (;;) {
    co_await env_.clock.sleep(kHoldersSweepMs);
    auto nowMs = env_.clock.bootMs();
    for (auto& [key, record] : records_) {
      Holder holder{key.first, record.session, static_cast<bool>(key.second)};
      if (record.leaving) continue;
      if (holds(holder)) record.heldMs = nowMs;
      record.leaving = nowMs - record.heldMs >= kHolderKeptMs;
      if (record.leaving) enqueue(holder, false);
    }
  }
}

CommandMessage Holders::commandOf(size_t& count) {
  // A command removes before it adds, so it ends where a removal follows an addition.
  auto end = changes_.begin() + kj::min(changes_.size(), size_t(kHoldersPerCommandMax));
  auto firstAdded = std::find_if(changes_.begin(), end, [](auto& c) { return c.added; });
  end = std::find_if(firstAdded, end, [](auto& c) { return !c.added; });
  count = end - changes_.begin();
  auto command = stamper_.own();
  auto note = command->getRoot<schema::Command>().getDo().initNoteHolders();
  auto removed = note.initRemoved(firstAdded - changes_.begin());
  auto added = note.initAdded(end - firstAdded);
  for (unsigned i = 0; i < removed.size(); ++i) {
    auto& holder = changes_[i].holder;
    toWire(holder, removed[i]);
    if (!holder.lock && !holder.isSuspension && mayHaveWriter(holder.ino))
      removed[i].setDataVersion(versionOf_(holder.ino));
  }
  for (unsigned i = 0; i < added.size(); ++i) toWire(firstAdded[i].holder, added[i]);
  note.setComplete(toComplete_ && count == changes_.size());
  return command;
}

Task<void> Holders::proposeForever() {
  for (Backoff backoff(env_, 20, 1'000);;) {
    while (changes_.empty() && !toComplete_) co_await queued_.next();
    size_t count = 0;
    auto tried = co_await attempt(replicator_.propose(commandOf(count)));
    KJ_IF_MAYBE(failure, tried.failure) {
      if (failure->getType() != kj::Exception::Type::OVERLOADED)
        kj::throwFatalException(kj::mv(*failure));
    }
    auto err = Errno::OVERLOADED;
    KJ_IF_MAYBE(outcome, tried.value) err = (*outcome)->getRoot<schema::Outcome>().getErr();
    if (err == Errno::OK) {
      applied(count);
      backoff.reset();
    } else {
      co_await backoff.wait();
    }
  }
}

void Holders::applied(size_t count) {
  for (; count > 0; --count, ++committed_, changes_.pop_front()) {
    if (changes_.front().holder.isSuspension) continue;
    auto found = records_.find(keyOf(changes_.front().holder));
    if (!changes_.front().added && found != records_.end() && found->second.leaving)
      records_.erase(found);
  }
  toComplete_ = toComplete_ && !queries_.holdersComplete();
  std::erase_if(awaited_, [this](auto& one) { return one.second <= committed_; });
  progressed_.wake();
}

}  // namespace dfs
