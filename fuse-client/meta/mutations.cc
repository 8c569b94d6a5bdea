#include "fuse-client/meta/mutations.h"

#include <capnp/message.h>

namespace dfs {
namespace {

constexpr uint32_t kCommandWords = 64;  // that most take: thousands may wait

bool isTriedAgain(Errno err) {
  // It was refused and has changed nothing.
  return err == Errno::NOT_LEADER || err == Errno::STALE || err == Errno::NOT_LIVE ||
         err == Errno::OVERLOADED;
}

}  // namespace

Mutations::Mutations(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                     DirectoryLeases& leases, WriteBehind& writeBehind, kj::TaskSet& tasks)
    : session_(session),
      directoryTimeouts_(kernel.directoryTimeouts()),
      cache_(cache),
      oplog_(oplog),
      leases_(leases),
      writeBehind_(writeBehind),
      tasks_(tasks) {}

kj::Promise<Applied> Mutations::apply(Fill fill, kj::Maybe<uint64_t> onlyEra) {
  auto message = kj::heap<capnp::MallocMessageBuilder>(kCommandWords);
  auto command = message->initRoot<schema::Command>();
  fill(command);
  auto carried = notes_.attachTo(command);
  if (!carried) return start(kj::mv(message), onlyEra);
  return start(kj::mv(message), onlyEra)
      .then([carried = kj::mv(carried)](Applied&& applied) mutable {
        if (applied.err == Errno::OK) carried->done();
        carried = nullptr;
        return kj::mv(applied);
      });
}

Task<void> Mutations::sendNotes() {
  auto sent = kj::heapArrayBuilder<kj::Promise<void>>((notes_.size() + kNotesPerCommandMax - 1) /
                                                      kNotesPerCommandMax);
  while (!sent.isFull()) {
    // An empty list of accesses changes nothing.
    auto message = kj::heap<capnp::MallocMessageBuilder>(kCommandWords);
    auto command = message->initRoot<schema::Command>();
    command.initCredentials();
    command.getDo().initAccessed(0);
    notes_.attachTo(command)->done();
    sent.add(send(kj::mv(message), nullptr).ignoreResult());
  }
  co_await kj::joinPromises(sent.finish());
}

kj::Promise<Applied> Mutations::start(kj::Own<capnp::MallocMessageBuilder> message,
                                      kj::Maybe<uint64_t> onlyEra) {
  auto command = message->getRoot<schema::Command>();
  oplog_.nameIsMadeAnew(command.getDo());
  if (onlyEra.orDefault(session_.era()) != session_.era()) return send(kj::mv(message), onlyEra);
  KJ_IF_MAYBE(answer, answerLocally(message)) return kj::mv(*answer);
  KJ_IF_MAYBE(learnt, leases_.learn(command)) {
    return learnt->then([this, message = kj::mv(message), era = session_.era(), onlyEra]() mutable {
      if (era == session_.era()) {
        KJ_IF_MAYBE(answer, answerLocally(message)) return kj::mv(*answer);
      }
      return sendAfterAccesses(kj::mv(message), onlyEra);
    });
  }
  return sendAfterAccesses(kj::mv(message), onlyEra);
}

kj::Promise<Applied> Mutations::sendAfterAccesses(kj::Own<capnp::MallocMessageBuilder> message,
                                                  kj::Maybe<uint64_t> onlyEra) {
  auto command = message->getRoot<schema::Command>();
  // An access time that was shown would be dropped if it came after the change.
  auto wait = leases_.accessesSent(command);
  // That update in flight, or a full queue, may be all that keeps a removal from being predicted.
  bool retries = command.getDo().isUnlink();
  if (wait == nullptr && retries && oplog_.isFull()) wait = oplog_.caughtUp();
  KJ_IF_MAYBE(over, wait) {
    return over->then(
        [this, message = kj::mv(message), era = session_.era(), onlyEra, retries]() mutable {
          if (retries && era == session_.era() && onlyEra.orDefault(era) == era) {
            KJ_IF_MAYBE(answer, answerLocally(message)) return kj::mv(*answer);
          }
          return send(kj::mv(message), onlyEra);
        });
  }
  return send(kj::mv(message), onlyEra);
}

kj::Promise<Applied> Mutations::applyReplayed(schema::Command::Reader command,
                                              const Precondition& precondition) {
  auto message = kj::heap<capnp::MallocMessageBuilder>(kCommandWords);
  message->setRoot(command);
  message->getRoot<schema::Command>().getCredentials().setAcknowledged(true);
  toWire(precondition, message->getRoot<schema::Command>().initPrecondition());
  return send(kj::mv(message), session_.era(), Order::ANY);
}

kj::Maybe<kj::Promise<Applied>> Mutations::answerLocally(
    kj::Own<capnp::MallocMessageBuilder>& message) {
  auto known = writeBehind_.answer(message);
  KJ_IF_MAYBE(answer, known) {
    if (!directoryTimeouts_.ending()) return kj::Promise<Applied>(kj::mv(*answer));
    return directoryTimeouts_.ended().then(
        [answer = kj::mv(*answer)]() mutable { return kj::mv(answer); });
  }
  return nullptr;
}

kj::Promise<Applied> Mutations::send(kj::Own<capnp::MallocMessageBuilder> message,
                                     kj::Maybe<uint64_t> onlyEra, Order order) {
  auto command = message->getRoot<schema::Command>();
  // From now on nothing is answered ahead that this touches.
  auto change = cache_.begin(command.asReader());
  if (command.getDo().isSetxattr())
    leases_.forgetAcl(InodeId(command.getDo().getSetxattr().getIno()));
  auto pair = kj::newPromiseAndFulfiller<Applied>();
  tasks_.add(mutate(kj::mv(message), kj::mv(change), onlyEra, order, kj::mv(pair.fulfiller)));
  return kj::mv(pair.promise);
}

Task<void> Mutations::mutate(kj::Own<capnp::MallocMessageBuilder> message,
                             kj::Own<MetadataCache::Change> change, kj::Maybe<uint64_t> onlyEra,
                             Order order, kj::Own<kj::PromiseFulfiller<Applied>> fulfiller) {
  bool joinsQueue =
      order == Order::AFTER_ALL && sender_.mayJoinQueue(message->getRoot<schema::Command>());
  if (order == Order::AFTER_ALL && !joinsQueue) co_await oplog_.caughtUp();
  co_await session_.whenAttached();
  while (!session_.mayRequest()) co_await session_.windowOpens();
  if (!fulfiller->isWaiting()) co_return;  // given up before it was sent: it never happened
  auto era = session_.era();
  if (onlyEra.orDefault(era) != era) {
    fulfiller->fulfill(Applied{.skipped = true});
    co_return;
  }
  auto mine = kj::heap<Session::Request>(session_);
  auto command = message->getRoot<schema::Command>();
  toWire(mine->id(), command.initRequest());
  auto forgot = change->forgot();
  if (directoryTimeouts_.ending()) co_await directoryTimeouts_.ended();
  DirectoryLeases::Question question(leases_, command,
                                     writeBehind_.allowed() && order == Order::AFTER_ALL);

  auto backoff = session_.backoff();
  bool mayHaveHappened = false;
  for (;;) {
    auto client = co_await session_.whenAttached();
    if (era != session_.era()) break;
    auto number = session_.connection();
    command.setAckedUpTo(session_.answeredUpTo());
    auto request = client.applyRequest();
    request.setCommand(command.asReader());
    request.setOwn(question.wants());
    request.setWantsParent(question.wantsParent());
    auto list = request.initForgot(static_cast<uint32_t>(forgot.size()));
    for (uint32_t i = 0; i < list.size(); ++i) list.set(i, forgot[i].value);
    auto sent = std::exchange(joinsQueue, false)
                    ? kj::Promise<ApplyResponse>(sender_.sendBehindQueue(client, kj::mv(request)))
                    : sender_.send(client, kj::mv(request));
    auto tried = co_await attempt(kj::mv(sent));
    bool refused = false;
    KJ_IF_MAYBE(answer, tried.value) refused = isTriedAgain(answer->getErr());
    mayHaveHappened |= !refused;
    if (era != session_.era()) break;
    KJ_IF_MAYBE(failure, tried.failure) {
      if (!mayRetry(*failure)) {
        fulfiller->reject(kj::mv(*failure));
        co_return;
      }
      if (failure->getType() == kj::Exception::Type::DISCONNECTED) session_.disconnect(number);
      co_await backoff.wait();
      continue;
    }
    auto answer = kj::mv(KJ_ASSERT_NONNULL(tried.value));
    auto err = answer.getErr();
    cache_.changed(answer.getCount());
    if (!command.getDo().isAccessed()) session_.noteChange();
    if (err == Errno::OK && answer.getOutcome().getErr() == Errno::AGAIN) {
      // It waits for recalls, whose commits need the window to move on (Q3).
      if (!fulfiller->isWaiting()) co_return;
      mine = nullptr;
      mayHaveHappened = false;
      while (!session_.mayRequest()) co_await session_.windowOpens();
      mine = kj::heap<Session::Request>(session_);
      toWire(mine->id(), command.getRequest());
      continue;
    }
    if (err == Errno::OK) {
      change->answered(command.asReader(), answer);
      takeGrant(answer, fulfiller->isWaiting());
      question.answered(answer);
      if (answer.getIndex() != 0 && answer.getOutcome().getErr() == Errno::OK)
        oplog_.noteUnsynced(kj::mv(message), answer);
      Applied applied;
      applied.err = answer.getOutcome().getErr();
      applied.era = era;
      applied.response = kj::mv(answer);
      fulfiller->fulfill(kj::mv(applied));
      co_return;
    }
    if (!isTriedAgain(err)) {
      Applied applied;
      applied.err = err;
      applied.era = era;
      fulfiller->fulfill(kj::mv(applied));
      co_return;
    }
    if (err == Errno::NOT_LEADER) {
      session_.disconnect(number);
    } else if (err != Errno::OVERLOADED) {
      co_await session_.renewal();
    }
    co_await backoff.wait();
  }
  if (!mayHaveHappened && onlyEra == nullptr) {
    // The old session had ended before it came to this: so the new one begins with it.
    change = nullptr;
    auto anew = co_await attempt(send(kj::mv(message), nullptr));
    KJ_IF_MAYBE(failure, anew.failure) fulfiller->reject(kj::mv(*failure));
    KJ_IF_MAYBE(applied, anew.value) fulfiller->fulfill(kj::mv(*applied));
    co_return;
  }
  // S3: the session went and took the answer with it.
  Applied unknown;
  unknown.era = era;
  unknown.skipped = !mayHaveHappened;
  unknown.request = mine->id();
  fulfiller->fulfill(kj::mv(unknown));
}

void Mutations::takeGrant(schema::Session::ApplyResults::Reader answer, bool isWanted) {
  auto grant = answer.getGrant();
  if (grant.getLease() != schema::Lease::EXCLUSIVE) return;
  InodeId ino(answer.getAttr().getIno());
  if (answer.getAttr().getKind() == schema::Kind::DIRECTORY) {
    leases_.adopt(answer.getAttr(), grant.getSequence());
  } else if (!isWanted) {
    // The caller has gone, so nobody else would give the lease back.
    KJ_ASSERT_NONNULL(listener_).grantAbandoned(ino, grant.getSequence());
  }
}

}  // namespace dfs
