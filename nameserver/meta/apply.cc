// From an entry of the log to effects and answers.
//
// Once only (X1): a request is known by (client, sequence). Its answer is stored beside its effect
// until the client acknowledges it; what is at or below the acknowledged sequence, and whatever
// comes from no live session, executes nothing.

#include "common/base/limits.h"
#include "common/posix/command_traits.h"
#include "common/posix/file_time.h"
#include "nameserver/meta/access.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/holders.h"
#include "nameserver/meta/load_limits.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy.h"
#include "nameserver/meta/preconditions.h"
#include "nameserver/meta/quotas/quota.h"
#include "nameserver/meta/record_cache.h"
#include "nameserver/meta/safety_records.h"
#include "nameserver/meta/snapshots/directory_settings.h"
#include "nameserver/meta/snapshots/preimages.h"
#include "nameserver/meta/state_machine.h"
#include "nameserver/meta/stored_versions.h"
#include "nameserver/meta/upgrade.h"

#include <algorithm>
#include <optional>

namespace dfs {
namespace meta {
namespace {

Errno raiseFormatAt(Context& c, uint32_t format) {
  auto before = KJ_ASSERT_NONNULL(c.store.cluster()).raisedFormat;
  auto err = applyRaiseFormat(c.store, format);
  // That format has quotas and schedules, and forgets those of a removed directory.
  if (err == Errno::OK && before == firstFormatWith(Feature::SNAPSHOTS) && format > before)
    markSettingsUnknown(c.store, c.now);
  return err;
}

Errno dispatch(Context& c, schema::Command::Reader command, Answer& out) {
  auto what = command.getDo();
  if (auto refusal = checkSeals(c, what); refusal != Errno::OK) return refusal;
  using Do = schema::Command::Do;
  switch (what.which()) {
    case Do::NOTHING:
      return Errno::OK;
    case Do::CREATE_CLUSTER: {
      auto err = applyCreateCluster(c, what.getCreateCluster());
      return err == Errno::OK ? applyAccessChanges(c, what.getCreateCluster().getAccess()) : err;
    }
    case Do::CREATE: {
      auto err = applyCreate(c, what.getCreate(), out);
      if (err == Errno::OK && what.getCreate().getHeld()) addHolder(c.store, {out.ino, c.client});
      return err;
    }
    case Do::LINK:
      return applyLink(c, what.getLink(), out);
    case Do::UNLINK:
      return applyUnlink(c, what.getUnlink(), out);
    case Do::RENAME:
      return applyRename(c, what.getRename(), out);
    case Do::SETATTR:
      return applySetattr(c, what.getSetattr(), out);
    case Do::PUBLISH:
      return applyPublish(c, what.getPublish(), out);
    case Do::REAP:
      return applyReap(c, what.getReap());
    case Do::TRIM:
      return applyTrim(c, what.getTrim(), out);
    case Do::RECLAIMED:
      return applyReclaimed(c, what.getReclaimed(), out);
    case Do::START_SESSION:
      return applyStartSession(c, what.getStartSession());
    case Do::END_SESSION:
      return applyEndSession(c, what.getEndSession());
    case Do::ALLOT:
      return applyAllot(c, what.getAllot(), out);
    case Do::PUT_NODE:
      return applyPutNode(c, what.getPutNode(), out);
    case Do::PUT_CHAINS:
      return applyPutChains(c, what.getPutChains());
    case Do::FORGET_SESSION:
      return applyForgetSession(c, SessionId(what.getForgetSession()), out);
    case Do::DELETE_ORPHANS:
      return applyDeleteOrphans(c, what.getDeleteOrphans(), out);
    case Do::SETXATTR:
      return applySetxattr(c, what.getSetxattr(), out);
    case Do::PUNCH:
      return applyPunch(c, what.getPunch(), out);
    case Do::CLONE:
      return applyClone(c, what.getClone(), out);
    case Do::BEGIN_TERM:
      return applyBeginTerm(c, what.getBeginTerm());
    case Do::ACCESSED:
      return applyAccessed(c, what.getAccessed());
    case Do::LEAP_AHEAD:
      return applyLeapAhead(c, what.getLeapAhead());
    case Do::SET_KEEPING:
      return applySetKeeping(c, what.getSetKeeping());
    case Do::EXPIRE:
      return applyExpire(c, what.getExpire(), out);
    case Do::PURGE:
      return applyPurge(c, what.getPurge(), out);
    case Do::RAISE_FORMAT:
      return raiseFormatAt(c, what.getRaiseFormat());
    case Do::NOTE_HOLDERS:
      return applyNoteHolders(c.store, what.getNoteHolders());
    case Do::CHANGE_ACCESS:
      return applyAccessChanges(c, what.getChangeAccess());
    case Do::COUNT_USAGE:
      countUsage(c.store);
      return Errno::OK;
    case Do::SET_QUOTA:
      return applySetQuota(c, what.getSetQuota());
    case Do::CHANGE_SNAPSHOTS:
      return applySnapshotChange(c, what.getChangeSnapshots(), out);
    case Do::COLLECT_SNAPSHOTS:
      collectSnapshots(c.store, c.nowMs());
      return Errno::OK;
    case Do::CORRECT_HOLES:
      return applyCorrectHoles(c, what.getCorrectHoles());
    case Do::CHANGE_OFFSITE:
      return applyOffsiteChange(c, what.getChangeOffsite());
    case Do::SET_LOAD_LIMIT:
      return setLoadLimit(c.store, dfs::fromWire(what.getSetLoadLimit()), c.now);
    case Do::SET_POLICY:
      return applySetPolicy(c, what.getSetPolicy());
    case Do::SET_PROTECTION:
      return applySetProtection(c.store, what.getSetProtection());
    case Do::SET_FINDINGS:
      return applySetFindings(c.store, what.getSetFindings());
  }
  KJ_FAIL_REQUIRE("the log holds a command that this version does not know",
                  (unsigned)what.which());
}

Errno dispatchIfUnchanged(Context& c, schema::Command::Reader command, Answer& out) {
  if (!command.hasPrecondition() || !c.store.supports(Feature::PRECONDITIONS))
    return dispatch(c, command, out);
  auto touched = checkPrecondition(c.store, command);
  auto err = touched.ok() ? dispatch(c, command, out) : touched.err();
  if (err == Errno::OK) noteVersions(c.store, kj::mv(*touched), out);
  return err;
}

void raiseVersionIfChanged(Store& store, schema::Command::Do::Reader what) {
  auto traits = traitsOf(what);
  if (traits.changesContents) raiseDataVersion(store, *traits.inode);
}

Answer execute(Store& store, schema::Command::Reader command, ChangeLog* changes) {
  bool creates = command.getDo().isCreateCluster();
  auto credentials = command.getCredentials();
  auto now = fromWire(command.getTime());
  Answer out;
  if (!creates && store.cluster() == nullptr) {
    out.err = Errno::REFUSED;
  } else if (credentials.getGroups().size() > kGroupsMax || now.nsec >= 1'000'000'000) {
    out.err = Errno::INVAL;
  } else {
    Context c{store,
              {rightsOf(credentials), store},
              now,
              SessionId(command.getRequest().getClient()),
              credentials.getProcess(),
              credentials.getAcknowledged()};
    if (c.caller.scope && !store.supports(Feature::SCOPED_CAPABILITIES)) c.caller.scope.reset();
    c.changes = {changes, store, c.client};
    c.changes.prepare(command);
    auto err = dispatchIfUnchanged(c, command, out);
    if (err == Errno::OK) c.changes.succeeded();
    if (err == Errno::OK) raiseVersionIfChanged(store, command.getDo());
    if (err != Errno::OK) out = Answer();
    out.err = err;
  }
  return out;
}

Answer refusal(Errno err) {
  Answer answer;
  answer.err = err;
  return answer;
}

class Once {
  // The stored answers of one client.
 public:
  Once(Store& store, RequestId request) : store_(store), request_(request) {}

  std::optional<SessionRecord> session() {
    return store_.find<SessionRecord>(Table::SESSION, key(request_.client));
  }
  void put(const SessionRecord& session) {
    store_.put(Table::SESSION, key(request_.client), session.encode());
  }

  std::optional<Answer> stored() {
    return store_.find<Answer>(Table::ANSWER, key(request_.client, request_.sequence));
  }

  void acknowledge(SessionRecord& session, uint64_t upTo) {
    upTo = std::min(upTo, request_.sequence - 1);
    if (upTo <= session.acknowledged) return;
    eraseAnswers(store_, SessionId(request_.client), session.acknowledged + 1, upTo);
    session.acknowledged = upTo;
    session.last = std::max(session.last, upTo);
    put(session);
  }

  void store(const Answer& answer) {
    // The command may have ended its own session: then nobody asks any more.
    if (auto s = session()) {
      store_.put(Table::ANSWER, key(request_.client, request_.sequence), answer.encode());
      s->last = std::max(s->last, request_.sequence);
      put(*s);
    }
  }

 private:
  Store& store_;
  const RequestId request_;
};

Answer applyOnce(Store& store, schema::Command::Reader command, ChangeLog* changes) {
  auto request = fromWire(command.getRequest());
  if (request.client == 0) return execute(store, command, changes);
  Once once(store, request);
  if (auto session = once.session()) {
    if (request.sequence <= session->acknowledged) return refusal(Errno::STALE);
    once.acknowledge(*session, command.getAckedUpTo());
    if (auto stored = once.stored()) return kj::mv(*stored);
    if (request.sequence > session->acknowledged + kAnswerWindow) {
      return refusal(Errno::OVERLOADED);
    }
    auto answer = execute(store, command, changes);
    once.store(answer);
    return answer;
  }
  // Before there is a cluster there are no sessions either.
  return refusal(store.cluster() == nullptr ? Errno::REFUSED : Errno::STALE);
}

void toWire(const Answer& answer, schema::Outcome::Builder b) {
  b.setErr(answer.err);
  b.setIno(answer.ino.value);
  b.setFirstInode(answer.firstInode.value);
  b.setLinks(answer.links);
  b.setCount(answer.count);
  if (!answer.versions.empty())
    dfs::toWire(answer.versions, b.initVersions(answer.versions.size()));
  if (answer.ranges.empty()) return;
  auto ranges = b.initRanges(static_cast<uint32_t>(answer.ranges.size()));
  for (uint32_t i = 0; i < ranges.size(); ++i) {
    ranges[i].setChain(answer.ranges[i].chain);
    ranges[i].setFirst(answer.ranges[i].first);
    ranges[i].setCount(static_cast<uint32_t>(answer.ranges[i].count));
  }
}

}  // namespace
}  // namespace meta

StateMachine::StateMachine(Kv& kv, ChangeLog* changes) : kv_(kv), changes_(changes) {
  meta::Store store(kv_);
  meta::upgrade(store);
  appliedIndex_ = store.applied().index;
  if (changes_ != nullptr) changes_->startAfter(appliedIndex_);
}

void StateMachine::apply(uint64_t index, uint64_t term, schema::Entry::Reader entry,
                         Answer answer) {
  if (index <= appliedIndex_) return;
  meta::RecordCache cache(kv_);
  meta::Store store(kv_, cache);
  if (changes_ != nullptr) changes_->beginEntry(index);
  uint32_t number = 0;
  Time last;
  for (auto command : entry.getCommands()) {
    last = std::max(last, fromWire(command.getTime()));
    auto result = meta::applyOnce(store, command, changes_);
    capnp::word scratch[64] = {};
    capnp::MallocMessageBuilder message(kj::arrayPtr(scratch, 64));
    auto outcome = message.initRoot<schema::Outcome>();
    meta::toWire(result, outcome);
    answer(number++, outcome.asReader());
  }
  KJ_IF_MAYBE(cluster, store.cluster()) {
    if (cluster->raisedFormat != 0)
      store.put(meta::Table::META, meta::key(meta::MetaKey::TIME),
                meta::encodeNumber(nanosOf(last)));
  }
  skip(index, term);
}

Time StateMachine::lastTime() {
  return timeOfNanos(meta::Store(kv_).number(meta::Table::META, meta::key(meta::MetaKey::TIME)));
}

void StateMachine::skip(uint64_t index, uint64_t term) {
  if (index <= appliedIndex_) return;
  meta::Store(kv_).putMeta(meta::MetaKey::APPLIED, meta::AppliedRecord{index, term});
  appliedIndex_ = index;
  if (changes_ != nullptr) changes_->endEntry(index);
}

}  // namespace dfs
