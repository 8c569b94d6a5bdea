// Session.apply: one mutation, from the recalls to the answer.
//
// A command is proposed when all that it needs is free and no other command in flight touches its
// names: so what its names stand for at apply is what was looked at here (G6).

#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"
#include "nameserver/meta/preimages.h"
#include "nameserver/session/session_server.h"

namespace dfs {
namespace {

using Do = schema::Command::Do;

constexpr uint32_t kTriesMax = 256;
// A waiting command holds up its client's request window, which the recalls may need.
constexpr uint64_t kCrossingDrainMs = 1'000;

struct Concerned {
  InodeId ino;     // whose attributes the answer holds
  InodeId parent;  // and of which directory
  bool mayGrant = false;
};

Concerned concernedBy(schema::Command::Reader command, InodeId outcome) {
  auto what = command.getDo();
  switch (what.which()) {
    case Do::CREATE:
      return {outcome, InodeId(what.getCreate().getParent()), !what.getCreate().getReplayed()};
    case Do::LINK:
      return {InodeId(what.getLink().getIno()), InodeId(what.getLink().getParent())};
    case Do::UNLINK:
      return {outcome, InodeId(what.getUnlink().getParent())};
    case Do::RENAME:
      return {outcome, InodeId(what.getRename().getToParent())};
    case Do::SETATTR:
      return {InodeId(what.getSetattr().getIno()), InodeId()};
    case Do::SETXATTR:
      return {InodeId(what.getSetxattr().getIno()), InodeId()};
    case Do::PUBLISH:
      return {InodeId(what.getPublish().getIno()), InodeId()};
    case Do::PUNCH:
      return {InodeId(what.getPunch().getIno()), InodeId()};
    case Do::CLONE:
      return {InodeId(what.getClone().getTo()), InodeId()};
    default:
      return {};
  }
}

bool isOfNames(Queries& queries, schema::Command::Reader command) {
  // Nobody acts on it in a way that a power cut does not take back: neither bytes nor rows hang on it, nor the rights of a program
  // whose bytes are about to change.
  auto what = command.getDo();
  switch (what.which()) {
    case Do::CREATE:
    case Do::LINK:
    case Do::UNLINK:
    case Do::RENAME:
    case Do::ACCESSED:
      return true;
    case Do::SETXATTR:
      return std::string_view(reinterpret_cast<const char*>(what.getSetxattr().getName().begin()),
                              what.getSetxattr().getName().size()) != kCapabilityName;
    case Do::SETATTR: {
      auto r = what.getSetattr();
      auto attr = queries.getattr(InodeId(r.getIno()));
      return !r.getSet().getSize() && attr.ok() && (attr->mode & kSetIdBits) == 0;
    }
    default:
      return false;
  }
}

bool movesDirectory(Queries& queries, schema::Command::Reader command) {
  if (!command.getDo().isRename()) return false;
  auto r = command.getDo().getRename();
  if (r.getFromParent() == r.getToParent()) return false;
  auto moved = queries.lookup(InodeId(r.getFromParent()), r.getFromName());
  return r.getExchange() || (moved.ok() && moved->kind == schema::Kind::DIRECTORY);
}

bool standsAsMade(Queries& queries, schema::Command::Reader command, InodeId ino) {
  // The name that the command made or took away: a repeated one is answered late, and others may have been there since.
  auto what = command.getDo();
  auto is = [&queries](uint64_t parent, capnp::Data::Reader name, InodeId expected) {
    auto found = queries.lookup(InodeId(parent), name);
    return found.ok() ? found->ino == expected : !expected && found.err() == Errno::NO_ENT;
  };
  if (what.isCreate()) return is(what.getCreate().getParent(), what.getCreate().getName(), ino);
  if (what.isLink()) return is(what.getLink().getParent(), what.getLink().getName(), ino);
  if (what.isUnlink()) return is(what.getUnlink().getParent(), what.getUnlink().getName(), InodeId());
  return false;
}

std::vector<Touched> touchedNow(Queries& queries, schema::Command::Reader command) {
  return touchedBy(command.getDo(), [&queries](InodeId directory, capnp::Data::Reader name) {
    auto found = queries.lookup(directory, name);
    return found.ok() ? found->ino : InodeId();
  });
}

bool mayAddPreimages(Queries& queries, schema::Command::Reader command) {
  // A directory has its own already if the file in it is newer than the snapshot.
  if (queries.isAnswered(fromWire(command.getRequest()))) return false;
  auto store = queries.store();
  for (auto& one : touchedNow(queries, command)) {
    if (one.name.empty() && meta::newestContaining(store, one.ino) != 0) return true;
  }
  return false;
}

}  // namespace

struct Sessions::Applied {
  OutcomeMessage outcome;
  // Until the answer has been made:
  Holds holds;
  kj::Own<Watches::Change> change;  // or what it may keep of it is asked
  // Until it is applied:
  LeaseBarrier::Closures closures;
  std::vector<kj::Own<QuotaAdmission::InFlight>> overdrafts;
};

Task<void> Sessions::prepare(CallOrigin caller, schema::Command::Reader command, Needs* needs,
                             Holds* holds) {
  // REQUIRES: all three outlive the Task. When it resolves, and as long as nobody waits, they hold.
  for (uint32_t tries = 0; tries < kTriesMax; ++tries) {
    *needs = needsOf(queries_, command);
    kj::Maybe<InodeId> missing;
    for (auto ino : needs->free) {
      if (holds->count(ino) == 0) {
        missing = ino;
        break;
      }
    }
    KJ_IF_MAYBE(ino, missing) {
      InodeId wanted = *ino;
      auto hold = co_await leases_.use(wanted, caller.session);
      (*holds)[wanted] = kj::mv(hold);
      continue;
    }
    bool busy = false;
    for (auto& name : needs->names) busy |= namesInFlight_.count(name) != 0;
    if (!busy) co_return;
    co_await nameFreed_->wait();
  }
  kj::throwFatalException(
      KJ_EXCEPTION(OVERLOADED, "the directory entries that a command needs keep changing"));
}

Task<Errno> Sessions::prepareUnderQuotas(CallOrigin caller, schema::Command::Reader command,
                                         Needs* needs, Applied* held) {
  // As prepare(). What moves under another quota has no leases then (Q3).
  for (;;) {
    if (!QuotaAdmission::isExempt(command)) co_await admission_.makeRoom(caller.session, command);
    if (command.getDo().isClone()) {
      auto refusal = co_await admission_.checkClone(command);
      if (refusal != Errno::OK) co_return refusal;
    }
    if (command.getDo().isSetxattr() && !QuotaAdmission::isExempt(command)) {
      auto refusal = co_await admission_.checkSetxattr(caller.session, command);
      if (refusal != Errno::OK) co_return refusal;
    }
    co_await prepare(caller, command, needs, &held->holds);
    auto moved = admission_.crossing(command);
    std::erase_if(moved, [held](InodeId ino) { return held->closures.contains(ino); });
    if (moved.empty()) co_return Errno::OK;
    held->holds.clear();
    bool drained = co_await barrier_.drain(moved[0], held->closures, kCrossingDrainMs);
    if (!drained) co_return current(caller).reservesQuota ? Errno::AGAIN : Errno::X_DEV;
  }
}

bool Sessions::isRecovered(CallOrigin caller, schema::Command::Reader command) {
  auto& live = current(caller);
  return recoversUnreserved(live) &&
         (!live.restrictions || command.getDo().isCreate() || command.getDo().isLink());
}

Errno Sessions::admit(CallOrigin caller, schema::Command::Reader command, const Needs& needs,
                      Applied& held) {
  auto machine = current(caller).machine;
  bool lacks = false;
  for (auto ino : needs.held) lacks |= leases_.holder(ino) != caller.session;
  for (auto ino : needs.free) lacks |= deniedTo(caller, ino);
  if (lacks) return Errno::STALE;
  bool isExempt = QuotaAdmission::isExempt(command) || isRecovered(caller, command);
  if (!isExempt && replicator_.status().full && mayAddPreimages(queries_, command))
    return Errno::NO_SPACE;  // F1
  auto confinement = confinementOf(caller.session);
  if (!confinement) return Errno::OK;
  auto refusal = confinement->command(command);
  if (refusal != Errno::OK || !isExempt) return refusal;
  auto overdrafts = admission_.overdraw(machine, sessionsOf(machine), command);
  if (overdrafts.ok()) held.overdrafts = kj::mv(*overdrafts);
  return overdrafts.err();
}

Task<void> Sessions::proposeHeld(CallOrigin caller, CommandMessage command, Needs needs,
                                 kj::Own<Applied> held, Durable when,
                                 kj::Own<kj::PromiseFulfiller<kj::Own<Applied>>> done) {
  // Belongs to Sessions: whoever asked may be gone, but what the command relies on stays held until
  // it is applied, or can no more be.
  auto cleanup = kj::defer([this, &needs]() {
    for (auto& name : needs.names) namesInFlight_.erase(name);
    auto freed = kj::mv(nameFreed_);
    nameFreed_ = kj::heap<Gate>();
    freed->open();
    if (needs.contents) versions_.endChange(needs.contents, needs.appendsOnly);
  });
  auto what = command->getRoot<schema::Command>().getDo().which();
  bool relinks = what == Do::LINK || what == Do::RENAME;
  if (held->change->waits() || (relinks && barrier_.pausesMoves())) {
    co_await held->change->forgotten();
    while (relinks && barrier_.pausesMoves()) co_await barrier_.changed();
    // What it relies on is held still; but the session may have ended.
    auto live = find(caller.session);
    if (live == nullptr || live->ending) {
      done->reject(KJ_EXCEPTION(DISCONNECTED, "the session has ended"));
      co_return;
    }
    auto confinement = confinementOf(caller.session);
    auto refusal =
        confinement ? confinement->command(command->getRoot<schema::Command>()) : Errno::OK;
    if (refusal != Errno::OK) {
      // It is checked anew when the client repeats it.
      done->reject(KJ_EXCEPTION(OVERLOADED, "the session's rights changed while a command waited"));
      co_return;
    }
    stamper_.stampAnew(*command);
  }
  bool moves = movesDirectory(queries_, command->getRoot<schema::Command>());
  auto entering = admission_.linkedAcross(command->getRoot<schema::Command>());
  auto proposed = replicator_.propose(kj::mv(command), when);
  if (relinks) proposed = barrier_.trackMove(kj::mv(proposed));
  auto tried = co_await attempt(kj::mv(proposed));
  KJ_IF_MAYBE(e, tried.failure) {
    done->reject(kj::mv(*e));
    co_return;
  }
  directoryMoved_ |= moves;
  if (entering) tasks_.add(settleOne(entering));
  held->outcome = kj::mv(KJ_ASSERT_NONNULL(tried.value));
  if (what == Do::CREATE)
    holders_.noteCreated(InodeId(held->outcome->getRoot<schema::Outcome>().getIno()));
  held->closures.clear();
  held->overdrafts.clear();
  done->fulfill(kj::mv(held));
}

template <typename Results>
void Sessions::answerAccessed(CallOrigin caller, capnp::List<schema::Access>::Reader all,
                              Applied& applied, Results results) {
  applied.change = nullptr;
  tellKeep(caller, InodeId(), results.initKeep());
  std::vector<InodeAttr> kept;
  for (auto one : all) {
    auto attr = queries_.getattr(InodeId(one.getIno()));
    if (attr.ok() && attr->nlink != 0 && mayKeep(caller, *attr)) kept.push_back(kj::mv(*attr));
  }
  auto list = results.initAccessed(static_cast<unsigned>(kept.size()));
  for (unsigned i = 0; i < list.size(); ++i) attrToWire(kept[i], list[i]);
}

template <typename Results>
void Sessions::answerApply(CallOrigin caller, schema::Command::Reader command, bool owns, Applied& applied,
                           Results results) {
  auto outcome = applied.outcome->getRoot<schema::Outcome>().asReader();
  results.setOutcome(outcome);
  if (outcome.getErr() != Errno::OK) return;
  if (command.getDo().isAccessed()) return answerAccessed(caller, command.getDo().getAccessed(), applied, results);
  if (command.getDo().isPublish()) notePublished(caller.session, command.getDo().getPublish());
  auto concerned = concernedBy(command, InodeId(outcome.getIno()));
  auto attr = queries_.getattr(concerned.ino);
  bool told = attr.ok() && !leases_.heldByOther(concerned.ino, caller.session);
  // The stored outcome of a repeated request may be that of any earlier command.
  auto confinement = confinementOf(caller.session);
  if (confinement) {
    told = told && confinement->see(concerned.ino) == Errno::OK;
    concerned.mayGrant = concerned.mayGrant && confinement->lease(concerned.ino) == Errno::OK;
  }
  if (told) {
    // S6: fresh, and the lease only if it is free: a repeated create may come late.
    auto live = find(caller.session);
    bool taken = attr->kind == schema::Kind::FILE ||
                 (attr->kind == schema::Kind::DIRECTORY && live != nullptr && live->ownsDirectories);
    bool grants = concerned.mayGrant && taken && attr->nlink != 0 &&
                  leases_.mayGrant(concerned.ino, caller.session) && mayOffer(caller, *attr) &&
                  !watches_.watchedByOther(caller.session, concerned.ino);
    if (grants) grantTo(caller, concerned.ino, results.initGrant());
    attrToWire(*attr, results.initAttr());
  }
  auto parent = queries_.getattr(concerned.parent);
  if (parent.ok()) attrToWire(*parent, results.initParent());
  // What is told here is of after the change.
  bool alone = !applied.change->waits();
  applied.change = nullptr;
  applied.holds.erase(concerned.parent);
  if (owns && alone && parent.ok())
    results.setParentGrant(offer(caller, *parent, results.getParent()));
  bool names = parent.ok() && standsAsMade(queries_, command, concerned.ino);
  auto keep = results.initKeep();
  tellKeep(caller, names ? concerned.parent : InodeId(), keep);
  keep.setAttr(told && attr->nlink != 0 && mayKeep(caller, *attr));
  bool directory = keep.getAttr() && command.getDo().isCreate() && attr->kind == schema::Kind::DIRECTORY;
  keep.setEmpty(directory && queries_.readdir(attr->ino, 0, 1)->empty());
}

Task<void> Sessions::apply(
    CallOrigin caller, Ctx<schema::Session::ApplyParams, schema::Session::ApplyResults> context) {
  auto command = context.getParams().getCommand();
  auto results = context.getResults();
  acknowledged(caller, context.getParams().getGranted());
  auto refusal = checkClientCommand(command, caller.session);
  if (refusal != Errno::OK) {
    results.setErr(refusal);
    co_return;
  }
  co_await admitted(caller);
  if (command.getDo().isClone()) refusal = co_await restoredBlocks_.checkClone(command);
  if (refusal != Errno::OK) {
    results.initOutcome().setErr(refusal);
    co_return;
  }
  for (auto directory : directoriesOpenedBy(queries_, command))
    co_await barrier_.recallDirectories(directory, caller.session);
  Needs needs;
  auto held = kj::heap<Applied>();
  if (admission_.anyQuotas()) {
    refusal = co_await prepareUnderQuotas(caller, command, &needs, held.get());
  } else {
    co_await prepare(caller, command, &needs, &held->holds);
  }
  if (refusal == Errno::OK) refusal = admit(caller, command, needs, *held);
  if (refusal != Errno::OK) {
    results.initOutcome().setErr(refusal);
    co_return;
  }

  counters_.commands += 1;
  cluster_.noteClientChange();
  namesInFlight_.insert(needs.names.begin(), needs.names.end());
  if (needs.contents) {
    versions_.beginChange(needs.contents);
    writers_.note(needs.contents, caller.session);
  }
  std::vector<InodeId> forgot;
  for (auto ino : context.getParams().getForgot()) forgot.push_back(InodeId(ino));
  held->change = watches_.begin(touchedNow(queries_, command), caller.session, kj::mv(forgot));
  results.setCount(held->change->count());
  auto pair = kj::newPromiseAndFulfiller<kj::Own<Applied>>();
  bool later = current(caller).delaysNames && isOfNames(queries_, command);
  auto stamped = stamper_.stamp(command, holders_.active());
  if (isRecovered(caller, command))
    stamped->getRoot<schema::Command>().getCredentials().setAcknowledged(true);
  tasks_.add(proposeHeld(caller, kj::mv(stamped), kj::mv(needs), kj::mv(held),
                         later ? Durable::SOON : Durable::NOW, kj::mv(pair.fulfiller)));
  auto applied = co_await kj::mv(pair.promise);
  kj::Own<LeaseTable::Hold> hold;
  auto outcome = applied->outcome->getRoot<schema::Outcome>().asReader();
  InodeId made(command.getDo().isCreate() ? outcome.getIno() : 0);
  if (auto confinement = confinementOf(caller.session); confinement && !confinement->concerns(made))
    made = InodeId();
  if (outcome.getErr() == Errno::OK && leases_.heldByOther(made, caller.session)) {
    // Asked again: somebody has begun to write to it by now. Who has made a file gets it all the same.
    hold = co_await leases_.use(made, caller.session);
    co_await replicator_.confirm();  // S4: after the wait
  }
  answerApply(caller, command, context.getParams().getOwn(), *applied, results);
  if (later) results.setIndex(queries_.moment().index);
}

}  // namespace dfs
