// Session.applyInOrder: commands that their client has answered before it sent them, for it holds exclusively what they touch.
//
// They are proposed without a wait between them, so they are applied in their order. What they rely on is held: a recall is answered only
// after them. So they wait for nobody's lease, and nobody who waits for the sender waits for himself.

#include "common/base/limits.h"
#include "nameserver/session/session_server.h"

#include <algorithm>
#include <set>

namespace dfs {

struct Sessions::InOrder {
  std::vector<CommandMessage> commands;
  std::vector<Errno> outcomes;                    // of all, also of those after the first that is refused
  std::vector<kj::Own<Watches::Change>> changes;  // until all are applied
  std::set<InodeId> touched;
  std::set<InodeId> made;
};

bool Sessions::takeOrdered(CallOrigin caller, schema::Session::Ordered::Reader one, InOrder& all) {
  // False: it needs what the sender does not hold.
  auto command = one.getCommand();
  auto what = command.getDo();
  bool alone = mayBeOrdered(command);
  for (auto ino : needsOf(queries_, command).free) alone &= leases_.holder(ino) == caller.session;
  InodeId made(what.isCreate() && one.getGrant() != 0 ? what.getCreate().getIno() : 0);
  if (alone && made && !leases_.isHeld(made, caller.session, one.getGrant())) {
    // What is there already belongs to others, or to all.
    alone = !queries_.getattr(made).ok() && leases_.take(made, caller.session, one.getGrant());
    if (alone) versions_.created(made, caller.session);
  }
  if (!alone) return false;
  auto touched = touchedBy(what, [this](InodeId directory, capnp::Data::Reader name) {
    auto found = queries_.lookup(directory, name);
    return found.ok() ? found->ino : InodeId();
  });
  for (auto& inode : touched) {
    inode.named = false;  // the sender knows what the names in his directories stand for
    all.touched.insert(inode.ino);
  }
  if (what.isCreate()) all.made.insert(InodeId(what.getCreate().getIno()));
  all.changes.push_back(watches_.begin(kj::mv(touched), caller.session));
  all.commands.push_back(stamper_.asStamped(command));
  return true;
}

kj::Promise<void> Sessions::proposeOrdered(CallOrigin caller, capnp::List<schema::Session::Ordered>::Reader commands,
                                           InOrder& all) {
  auto applied = kj::heapArrayBuilder<kj::Promise<void>>(all.commands.size());
  for (uint32_t i = 0; i < all.commands.size(); ++i) {
    auto create = commands[i].getCommand().getDo();
    InodeId made(create.isCreate() ? create.getCreate().getIno() : 0);
    counters_.commands += 1;
    cluster_.noteClientChange();
    applied.add(replicator_.propose(kj::mv(all.commands[i]), Durable::ANSWERED)
                    .then([this, &all, i, made, session = caller.session, grant = commands[i].getGrant()](OutcomeMessage&& outcome) {
                      all.outcomes[i] = outcome->getRoot<schema::Outcome>().getErr();
                      if (all.outcomes[i] != Errno::OK && made) leases_.released(made, session, grant);
                    }));
  }
  return kj::joinPromises(applied.finish());
}

Task<void> Sessions::endOrdered(kj::Promise<void> applied, kj::Own<InOrder> all,
                                kj::Own<kj::PromiseFulfiller<kj::Own<InOrder>>> done) {
  auto failure = co_await attempt(kj::mv(applied));
  KJ_IF_MAYBE(e, failure) {
    done->reject(kj::mv(*e));
  } else {
    done->fulfill(kj::mv(all));
  }
}

bool Sessions::mayKeepAll(CallOrigin caller, InOrder& all) {
  bool keeps = true;
  for (auto ino : all.made) keeps &= watches_.mayKeep(caller.session, ino);
  for (auto ino : all.touched) {
    if (all.made.count(ino) != 0) continue;
    auto attr = queries_.getattr(ino);
    bool gone = !attr.ok() || attr->nlink == 0;  // forgotten by who removed it
    keeps &= gone || mayKeep(caller, *attr);
  }
  return keeps;
}

Task<void> Sessions::applyInOrder(
    CallOrigin caller, Ctx<schema::Session::ApplyInOrderParams, schema::Session::ApplyInOrderResults> context) {
  auto commands = context.getParams().getCommands();
  auto results = context.getResults();
  auto refusal = commands.size() > kOrderedMax ? Errno::INVAL : Errno::OK;
  for (auto one : commands) {
    if (refusal == Errno::OK) refusal = checkClientCommand(one.getCommand(), caller.session);
  }
  if (refusal != Errno::OK) {
    results.setErr(refusal);
    co_return;
  }
  co_await admitted(caller);
  current(caller);

  auto all = kj::heap<InOrder>();
  all->outcomes.resize(commands.size(), Errno::STALE);
  for (auto one : commands) {
    bool taken = takeOrdered(caller, one, *all);
    if (!taken) break;  // those after it rely on it
  }
  // What was there before may be remembered by others.
  for (auto& change : all->changes) {
    if (change->waits()) co_await change->forgotten();
  }
  current(caller);
  auto applied = proposeOrdered(caller, commands, *all);
  auto pair = kj::newPromiseAndFulfiller<kj::Own<InOrder>>();
  // Belongs to Sessions: whoever asked may be gone, and nobody may keep what is about to change.
  tasks_.add(endOrdered(kj::mv(applied), kj::mv(all), kj::mv(pair.fulfiller)));
  auto done = co_await kj::mv(pair.promise);

  bool allDone = std::all_of(done->outcomes.begin(), done->outcomes.end(), [](Errno err) { return err == Errno::OK; });
  if (!allDone) {
    auto outcomes = results.initOutcomes(commands.size());
    for (uint32_t i = 0; i < outcomes.size(); ++i) outcomes.set(i, done->outcomes[i]);
  }
  done->changes.clear();
  results.setCount(watches_.count(caller.session));
  results.setIndex(queries_.moment().index);
  results.setKeep(allDone && mayKeepAll(caller, *done));
}

}  // namespace dfs
