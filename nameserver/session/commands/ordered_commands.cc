#include "nameserver/session/commands/ordered_commands.h"

#include "nameserver/session/commands/needs.h"
#include "nameserver/session/commands/policy_changes.h"
#include "nameserver/session/commands/restricted_batch.h"

#include <algorithm>

namespace dfs {

namespace {

constexpr int64_t kBackdatingSecMax = 60;  // of a restricted session's commands

Errno checkOrdered(capnp::List<schema::Session::Ordered>::Reader commands, SessionId sender) {
  if (commands.size() > kOrderedMax) return Errno::INVAL;
  for (auto one : commands) {
    auto refusal = checkClientCommand(one.getCommand(), sender);
    if (refusal != Errno::OK) return refusal;
  }
  return Errno::OK;
}

}  // namespace

struct OrderedCommands::Batch {
  std::vector<CommandMessage> commands;  // up to the first that lacks a lease
  std::vector<Errno> outcomes;           // of all
  std::vector<kj::Own<Watches::Change>> invalidations;
  std::set<InodeId> touched, created;
  RelinkedFiles relinked;
  bool mayBeCached = true;
  kj::Own<RestrictedBatch> restricted;  // null: the session is not
  kj::Own<void> turn;                   // of a restricted session
  Time earliest;                        // that such a session's commands may have
  bool keepsTimes = false;              // rather than move one up to that, it applies nothing
  bool isTooOld = false;                // and so has no commands

  void limitBackdating(schema::Command::Builder command) {
    // What it removes would leave the trash early.
    if (fromWire(command.asReader().getTime()) >= earliest) return;
    toWire(earliest, command.getTime());
    mayBeCached = false;
  }

  template <typename Results> void tellRefusals(Results results) const {
    if (std::ranges::all_of(outcomes, [](Errno err) { return err == Errno::OK; })) return;
    results.setOutcomes(kj::arrayPtr(outcomes.data(), outcomes.size()));
  }
};

Task<Errno> OrderedCommands::applyInOrder(CallOrigin caller, Rpc::ApplyInOrderParams::Reader params,
                                          Rpc::ApplyInOrderResults::Builder results) {
  auto id = caller.session;
  auto commands = params.getCommands();
  if (auto refusal = checkOrdered(commands, id); refusal != Errno::OK) co_return refusal;
  auto publishes = params.getPublishes();
  if (!CommandPipeline::arePublishes(publishes)) co_return Errno::INVAL;
  co_await grace_.admit(caller);
  // They need the leases and the names of the whole batch, and are proposed right behind it.
  std::optional<kj::Promise<void>> published;
  kj::Function<void()> publish = [&]() {
    if (publishes.size() != 0)
      published = pipeline_.publishAll(caller, publishes, results.initPublished(publishes.size()));
  };
  auto done = co_await apply(caller, commands, params.getKeepTimes(), kj::mv(publish));
  if (published) co_await kj::mv(*published);
  if (done->isTooOld) co_return Errno::AGAIN;
  auto touched = done->touched;
  touched.insert(done->created.begin(), done->created.end());
  if (unsynced_.noteApplied(id, touched)) co_await replicator_.settled();
  done->tellRefusals(results);
  results.setCount(caches_.watches().count(id));
  results.setIndex(queries_.moment().index);
  results.setKeep(!results.hasOutcomes() && done->mayBeCached && allowCaching(id, *done));
  co_return Errno::OK;
}

Task<Errno> OrderedCommands::takeOver(CallOrigin caller, Rpc::TakeOverParams::Reader params,
                                      Rpc::TakeOverResults::Builder results) {
  // It cannot wait for the grace period, which may be waiting for the predecessors' end.
  auto commands = params.getCommands();
  SessionId sender(commands.size() == 0 ? 0 : commands[0].getCommand().getRequest().getClient());
  if (auto refusal = checkOrdered(commands, sender); refusal != Errno::OK) co_return refusal;
  if (params.getFiles().size() > kReservedFilesMax) co_return Errno::INVAL;
  co_await replicator_.confirm();
  auto& successor = sessions_.current(caller);
  std::set<SessionId> predecessors;
  for (auto id : params.getSessions()) {
    if (!maySucceed(successor, sessions_.find(SessionId(id)))) co_return Errno::STALE;
    predecessors.emplace(id);
  }
  if (sender && (!predecessors.contains(sender) || !acceptsInherited(sender)))
    co_return Errno::INVAL;

  CallOrigin origin;
  for (auto id : predecessors) {
    auto seized = sessions_.seize(*sessions_.find(id));
    if (id == sender) origin = seized;
  }
  successor.predecessors.assign(predecessors.begin(), predecessors.end());
  if (successor.reclaimed->isOpen()) successor.reclaimed = kj::heap<Gate>();
  if (sender) {
    auto done = co_await apply(origin, commands, false, []() {});
    // The state machine refuses the commands of a session that has ended meanwhile.
    if (!maySucceed(sessions_.current(caller), sessions_.find(sender))) co_return Errno::STALE;
    done->tellRefusals(results);
    results.setIndex(queries_.moment().index);
  }
  reserveFiles(caller.session, predecessors, params.getFiles(), results);
  co_return Errno::OK;
}

void OrderedCommands::reserveFiles(SessionId successor, const std::set<SessionId>& predecessors,
                                   capnp::List<uint64_t>::Reader files,
                                   Rpc::TakeOverResults::Builder results) {
  // A lone name server that has restarted knows no holders, but it has granted nothing either.
  auto isAwaited = [this](SessionId id) { return grace_.awaits(id); };
  bool trustsClaims = !holders_.active() && std::ranges::any_of(predecessors, isAwaited);
  auto confinement = leases_.confinementOf(successor);
  auto& table = leases_.table();
  std::vector<uint64_t> reserved;
  for (auto number : files) {
    InodeId ino(number);
    auto owner = table.holderOrReserver(ino);
    bool wasHeld = owner ? owner == successor || predecessors.contains(owner)
                         : trustsClaims && (!confinement || confinement->lease(ino) == Errno::OK);
    if (!wasHeld) continue;
    table.reserveFor(ino, successor);
    reserved.push_back(number);
  }
  results.setReserved(kj::arrayPtr<const uint64_t>(reserved.data(), reserved.size()));
}

bool OrderedCommands::acceptsInherited(SessionId sender) {
  // A restricted session's leases must be known. Otherwise its successor replays the commands (D5).
  auto confinement = leases_.confinementOf(sender);
  return !confinement ||
         (confinement->mayWriteBehind() && grace_.isOver() && !grace_.awaits(sender));
}

Task<kj::Own<OrderedCommands::Batch>> OrderedCommands::apply(CallOrigin sender, Commands commands,
                                                             bool keepsTimes,
                                                             kj::Function<void()> whenAllProposed) {
  bool isRestricted = sessions_.current(sender).restrictions.has_value();
  auto batch = kj::heap<Batch>();
  batch->outcomes.resize(commands.size(), Errno::STALE);
  batch->keepsTimes = keepsTimes;
  if (isRestricted) {
    co_await addRestricted(sender, commands, *batch);
  } else {
    for (auto one : commands) {
      if (!add(sender.session, one, *batch)) break;  // the later ones depend on it
    }
  }
  for (auto& invalidation : batch->invalidations) {
    if (invalidation->waits()) co_await invalidation->forgotten();
  }
  sessions_.current(sender);
  if (isRestricted) {
    auto confinement = leases_.confinementOf(sender.session).value();
    if (!batch->restricted->isStillAdmitted(confinement)) batch->commands.clear();
  }
  bool isWhole = batch->commands.size() == commands.size();
  auto applied = propose(sender.session, commands, *batch);
  auto pair = kj::newPromiseAndFulfiller<kj::Own<Batch>>();
  tasks_.add(keepUntilApplied(kj::mv(applied), kj::mv(batch), kj::mv(pair.fulfiller)));
  if (isWhole) whenAllProposed();
  auto done = co_await kj::mv(pair.promise);
  done->invalidations.clear();
  done->relinked.recallChanged(queries_, leases_);
  co_return kj::mv(done);
}

Task<void> OrderedCommands::addRestricted(CallOrigin sender, Commands commands, Batch& batch) {
  auto id = sender.session;
  while (restrictedInFlight_.contains(id)) co_await restrictedDone_.next();
  auto& session = sessions_.current(sender);
  restrictedInFlight_.insert(id);
  batch.turn = kj::heap(kj::defer([this, id]() {
    restrictedInFlight_.erase(id);
    restrictedDone_.wake();
  }));
  batch.restricted = kj::heap<RestrictedBatch>(queries_, leases_.table(), quotas_, session,
                                               sessions_.countOf(session.machine));
  batch.earliest = {stamper_.now().sec - kBackdatingSecMax, 0};
  for (auto one : commands)
    batch.isTooOld |= batch.keepsTimes && fromWire(one.getCommand().getTime()) < batch.earliest;
  if (batch.isTooOld) co_return;
  addAdmitted(id, commands, batch);
  // The next leader will not take this session's word that an existing inode is new.
  if (holders_.pending(id)) co_await holders_.committed(id);
}

void OrderedCommands::addAdmitted(SessionId id, Commands commands, Batch& batch) {
  auto confinement = leases_.confinementOf(id).value();
  for (auto one : commands) {
    auto command = one.getCommand();
    if (!mayBeOrdered(command) || command.getDo().isLink()) return;
    if (queries_.isAnswered(fromWire(command.getRequest()))) {
      // It only fetches its stored outcome, and its inodes may be gone. It gets nothing else.
      batch.commands.push_back(stamper_.asStamped(command));
      batch.mayBeCached = false;
    } else if (auto err = batch.restricted->admit(confinement, command); err != Errno::OK) {
      batch.outcomes[batch.commands.size()] = err;
      return;
    } else if (!add(id, one, batch)) {
      return;
    }
    auto stamped = batch.commands.back()->getRoot<schema::Command>();
    confinement.rewrite(stamped.getCredentials());
    batch.limitBackdating(stamped);
  }
}

bool OrderedCommands::holdsLeases(SessionId id, Rpc::Ordered::Reader one) {
  // What a session held under an earlier leader passes to nobody until it reclaims or ends (S5, S9).
  if (grace_.awaits(id)) return true;
  auto command = one.getCommand();
  auto what = command.getDo();
  auto& table = leases_.table();
  for (auto ino : needsOf(queries_, command).free) {
    if (table.holder(ino) != id) return false;
  }
  InodeId leased(what.isCreate() && one.getGrant() != 0 ? what.getCreate().getIno() : 0);
  if (leased && !table.isHeld(leased, id, one.getGrant())) {
    // Others may be using an inode that exists already.
    if (queries_.getattr(leased).ok() || !table.take(leased, id, one.getGrant())) return false;
    leases_.noteCreated(leased, id);
    caches_.watches().noteNew(InodeId(what.getCreate().getParent()), leased);
  }
  return true;
}

bool OrderedCommands::add(SessionId id, Rpc::Ordered::Reader one, Batch& batch) {
  auto command = one.getCommand();
  auto what = command.getDo();
  if (!mayBeOrdered(command) || !holdsLeases(id, one)) return false;
  auto touched = touchedNow(queries_, command);
  for (auto& inode : touched) {
    inode.named = false;  // the sender knows the entries of its leased directories
    batch.touched.insert(inode.ino);
  }
  if (what.isUnlink()) leases_.table().noteRemoval(id, false);
  if (what.isCreate()) batch.created.insert(InodeId(what.getCreate().getIno()));
  batch.invalidations.push_back(caches_.watches().begin(kj::mv(touched), id));
  batch.relinked.add(queries_, command);
  batch.commands.push_back(stamper_.asStamped(command));
  return true;
}

kj::Promise<void> OrderedCommands::propose(SessionId id, Commands commands, Batch& batch) {
  auto applied = kj::heapArrayBuilder<kj::Promise<void>>(batch.commands.size());
  for (uint32_t i = 0; i < batch.commands.size(); ++i) {
    auto what = commands[i].getCommand().getDo();
    InodeId created(what.isCreate() ? what.getCreate().getIno() : 0);
    auto grant = commands[i].getGrant();
    commandCount_ += 1;
    cluster_.noteClientChange();
    auto proposed = replicator_.propose(kj::mv(batch.commands[i]), Durable::ANSWERED);
    applied.add(proposed.then([this, &batch, i, id, created, grant](OutcomeMessage&& outcome) {
      batch.outcomes[i] = outcome->getRoot<schema::Outcome>().getErr();
      if (batch.outcomes[i] != Errno::OK && created) leases_.table().released(created, id, grant);
      if (batch.restricted.get() != nullptr && batch.restricted->mayMoveDirectory())
        leases_.noteDirectoryMoved();
    }));
  }
  return kj::joinPromises(applied.finish());
}

Task<void> OrderedCommands::keepUntilApplied(kj::Promise<void> applied, kj::Own<Batch> batch,
                                             kj::Own<kj::PromiseFulfiller<kj::Own<Batch>>> done) {
  // Even if the RPC is cancelled, nobody may cache what is about to change.
  auto failure = co_await attempt(kj::mv(applied));
  KJ_IF_MAYBE(e, failure) {
    done->reject(kj::mv(*e));
  } else {
    done->fulfill(kj::mv(batch));
  }
}

bool OrderedCommands::allowCaching(SessionId id, const Batch& batch) {
  bool allowed = true;
  for (auto ino : batch.created) allowed &= caches_.watches().mayKeep(id, ino);
  for (auto ino : batch.touched) {
    if (batch.created.contains(ino)) continue;
    auto attr = queries_.getattr(ino);
    bool removed = !attr.ok() || attr->nlink == 0;  // the client has dropped it from its cache
    allowed &= removed || caches_.allowAttributes(id, *attr);
  }
  return allowed;
}

}  // namespace dfs
