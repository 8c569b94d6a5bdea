#include "nameserver/session/commands/command_pipeline.h"

namespace dfs {

Task<Errno> CommandPipeline::apply(CallOrigin caller, Rpc::ApplyParams::Reader params,
                                   Rpc::ApplyResults::Builder results) {
  auto id = caller.session;
  auto command = params.getCommand();
  auto refusal = checkClientCommand(command, id);
  if (refusal != Errno::OK) co_return refusal;
  co_await grace_.admit(caller);

  auto pending = kj::heap<PendingCommand>();
  refusal = co_await admission_.prepare(caller, command, *pending);
  auto touched = pending->needs.free;
  if (refusal == Errno::OK) refusal = admission_.admit(caller, command, *pending);
  if (refusal != Errno::OK) {
    results.initOutcome().setErr(refusal);
    co_return Errno::OK;
  }
  commandCount_ += 1;
  cluster_.noteClientChange();
  pending->invalidation = invalidate(id, params);
  results.setCount(pending->invalidation->count());
  auto when =
      unsynced_.isRepeatable(id, command) ? proposer_.durabilityOf(caller, command) : Durable::NOW;
  auto applied = co_await proposer_.propose(id, command, when, kj::mv(pending));
  auto outcome = applied->outcome->getRoot<schema::Outcome>();
  if (when == Durable::SOON && outcome.getErr() == Errno::OK) {
    if (outcome.getIno() != 0) touched.emplace(outcome.getIno());
    if (unsynced_.noteApplied(id, touched)) co_await replicator_.settled();
  }

  kj::Own<LeaseTable::Hold> hold;
  if (auto ino = createdButLeasedToOther(id, command, outcome)) {
    // After a retry. The creator gets its file all the same.
    hold = co_await leases_.table().use(ino, id);
    co_await replicator_.confirm();  // S4: after the wait
  }
  replies_.build(id, params, *applied, results);
  if (when == Durable::SOON) results.setIndex(queries_.moment().index);
  co_return Errno::OK;
}

Task<Errno> CommandPipeline::publishMany(CallOrigin caller, Rpc::PublishManyParams::Reader params,
                                         Rpc::PublishManyResults::Builder results) {
  auto calls = params.getCalls();
  if (!arePublishes(calls)) co_return Errno::INVAL;
  co_await publishAll(caller, calls, results.initReplies(calls.size()));
  co_return Errno::OK;
}

bool CommandPipeline::arePublishes(Calls calls) {
  for (auto call : calls) {
    if (!call.getCommand().getDo().isPublish()) return false;
  }
  return calls.size() <= kPublishesPerCallMax;
}

kj::Promise<void> CommandPipeline::publishAll(CallOrigin caller, Calls calls,
                                              capnp::List<Rpc::ApplyResults>::Builder replies) {
  auto applied = kj::heapArrayBuilder<kj::Promise<void>>(calls.size());
  for (unsigned i = 0; i < calls.size(); ++i) {
    kj::Promise<Errno> one = apply(caller, calls[i], replies[i]);
    // What a retry cannot cure fails only its own command.
    one = one.catch_([](kj::Exception&& e) -> kj::Promise<Errno> {
      if (e.getType() != kj::Exception::Type::FAILED) return kj::mv(e);
      KJ_LOG(ERROR, "a file's commit has failed", e);
      return Errno::IO;
    });
    applied.add(one.then([reply = replies[i]](Errno err) mutable { reply.setErr(err); }));
  }
  return kj::joinPromises(applied.finish());
}

kj::Own<Watches::Change> CommandPipeline::invalidate(SessionId id,
                                                     Rpc::ApplyParams::Reader params) {
  auto touched = touchedNow(queries_, params.getCommand());
  if (params.getCommand().getDo().isAccessed())
    return caches_.watches().beginAccesses(kj::mv(touched), id);
  if (params.getCommand().getDo().isUnlink()) caches_.widenRemoval(id, params.getOwn(), touched);
  std::vector<InodeId> forgot;
  for (auto ino : params.getForgot()) forgot.emplace_back(ino);
  return caches_.watches().begin(kj::mv(touched), id, forgot);
}

InodeId CommandPipeline::createdButLeasedToOther(SessionId id, schema::Command::Reader command,
                                                 schema::Outcome::Reader outcome) {
  InodeId ino(outcome.getIno());
  if (!command.getDo().isCreate() || outcome.getErr() != Errno::OK) return {};
  if (!leases_.table().heldByOther(ino, id)) return {};
  auto confinement = leases_.confinementOf(id);
  return !confinement || confinement->concerns(ino) ? ino : InodeId();
}

Task<Errno> CommandPipeline::sync(CallOrigin caller, Rpc::SyncParams::Reader params,
                                  Rpc::SyncResults::Builder results) {
  co_await grace_.admit(caller);
  co_await replicator_.settled();
  // A power failure may have lost the command before this call came.
  co_return queries_.knows(fromWire(params.getMade())) ? Errno::OK : Errno::IO;
}

}  // namespace dfs
