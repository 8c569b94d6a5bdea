// What this mount changes: commands that happen once whatever becomes of their connection, and the grants that their answers bring.

#include "fuse-client/remote/name_client.h"

#include <capnp/message.h>

namespace dfs {
namespace {

constexpr uint32_t kCommandWords = 64;  // that most take: thousands may wait
constexpr uint64_t kGrantsWaitMs = 2;  // for a command that takes them along

bool isTriedAgain(Errno err) {
  // It was refused and has changed nothing.
  return err == Errno::NOT_LEADER || err == Errno::STALE || err == Errno::NOT_LIVE || err == Errno::OVERLOADED;
}

}  // namespace

NameClient::Request::Request(NameClient& names)
    : names_(names), era_(names.era_), session_(names.session_), sequence_(names.window_.take()) {}

NameClient::Request::~Request() noexcept(false) {
  if (era_ == names_.era_) names_.window_.answered(sequence_);
}

bool NameClient::holds(InodeId ino) {
  KJ_IF_MAYBE(held, owned_.holds(ino)) return *held;
  return events_.holds(ino);
}

void NameClient::madeAt(uint64_t index) {
  made_ = term_;
  made_.index = index;
  madeAttach_ = attachCount_;
}

kj::Promise<Applied> NameClient::apply(kj::Function<void(schema::Command::Builder)> fill,
                                       kj::Maybe<uint64_t> onlyEra) {
  auto message = kj::heap<capnp::MallocMessageBuilder>(kCommandWords);
  auto command = message->initRoot<schema::Command>();
  fill(command);
  if (onlyEra.orDefault(era_) != era_) return send(kj::mv(message), onlyEra);
  KJ_IF_MAYBE(answer, answerAhead(message)) return kj::mv(*answer);
  KJ_IF_MAYBE(learnt, owned_.learn(command)) {
    return learnt->then([this, message = kj::mv(message), era = era_, onlyEra]() mutable {
      if (era == era_) {
        KJ_IF_MAYBE(answer, answerAhead(message)) return kj::mv(*answer);
      }
      return send(kj::mv(message), onlyEra);
    });
  }
  return send(kj::mv(message), onlyEra);
}

kj::Promise<Applied> NameClient::applyReplayed(schema::Command::Reader command) {
  auto message = kj::heap<capnp::MallocMessageBuilder>(kCommandWords);
  message->setRoot(command);
  return send(kj::mv(message), era_, Order::ANY);
}

kj::Maybe<kj::Promise<Applied>> NameClient::answerAhead(kj::Own<capnp::MallocMessageBuilder>& message) {
  auto known = ahead_.answer(message);
  KJ_IF_MAYBE(answer, known) {
    if (!memory_.kernelMayNotAsk()) return kj::Promise<Applied>(kj::mv(*answer));
    return memory_.kernelAsks().then([answer = kj::mv(*answer)]() mutable { return kj::mv(answer); });
  }
  return nullptr;
}

kj::Promise<Applied> NameClient::send(kj::Own<capnp::MallocMessageBuilder> message,
                                      kj::Maybe<uint64_t> onlyEra, Order order) {
  auto command = message->getRoot<schema::Command>();
  // From now on nothing is answered ahead that this touches.
  auto change = memory_.begin(command.asReader());
  auto pair = kj::newPromiseAndFulfiller<Applied>();
  tasks_.add(mutate(kj::mv(message), kj::mv(change), onlyEra, order, kj::mv(pair.fulfiller)));
  return kj::mv(pair.promise);
}

Task<void> NameClient::mutate(kj::Own<capnp::MallocMessageBuilder> message,
                              kj::Own<Memory::Change> change, kj::Maybe<uint64_t> onlyEra,
                              Order order, kj::Own<kj::PromiseFulfiller<Applied>> fulfiller) {
  if (order == Order::AFTER_ALL) co_await ahead_.caughtUp();
  co_await whenAttached();
  while (!mayRequest()) co_await window_.opens();
  if (!fulfiller->isWaiting()) co_return;  // given up before it was sent: it never happened
  auto era = era_;
  if (onlyEra.orDefault(era) != era) {
    fulfiller->fulfill(Applied());
    co_return;
  }
  auto mine = newRequest();
  auto command = message->getRoot<schema::Command>();
  toWire(mine->id(), command.initRequest());
  auto forgot = change->forgot();
  if (memory_.kernelMayNotAsk()) co_await memory_.kernelAsks();
  auto granted = takesGranted_ ? std::exchange(grants_, {}) : std::vector<Grant>();
  Owned::Question question(owned_, ahead_.isPossible() && order == Order::AFTER_ALL);

  Backoff backoff(env_, kFirstBackoffMs, kLastBackoffMs);
  bool mayHaveHappened = false;
  for (;;) {
    auto client = co_await whenAttached();
    if (era != era_) break;
    auto number = attachCount_;
    command.setAckedUpTo(answeredUpTo());
    auto request = client.applyRequest();
    request.setCommand(command.asReader());
    request.setOwn(question.wants());
    auto list = request.initForgot(static_cast<uint32_t>(forgot.size()));
    for (uint32_t i = 0; i < list.size(); ++i) list.set(i, forgot[i].value);
    auto grants = request.initGranted(static_cast<uint32_t>(granted.size()));
    for (uint32_t i = 0; i < grants.size(); ++i) {
      grants[i].setIno(granted[i].ino.value);
      grants[i].setSequence(granted[i].sequence);
    }
    ++calls_;
    kj::Promise<capnp::Response<schema::Session::ApplyResults>> sent = request.send();
    auto tried = co_await attempt(kj::mv(sent));
    bool refused = false;
    KJ_IF_MAYBE(answer, tried.value) refused = isTriedAgain(answer->getErr());
    mayHaveHappened |= !refused;
    if (era != era_) break;
    KJ_IF_MAYBE(failure, tried.failure) {
      if (!mayRetry(*failure)) {
        fulfiller->reject(kj::mv(*failure));
        co_return;
      }
      if (failure->getType() == kj::Exception::Type::DISCONNECTED) lost(number);
      co_await backoff.wait();
      continue;
    }
    auto answer = kj::mv(KJ_ASSERT_NONNULL(tried.value));
    auto err = answer.getErr();
    memory_.changed(answer.getCount());
    if (err == Errno::OK) {
      change->answered(command.asReader(), answer);
      if (answer.getIndex() != 0) madeAt(answer.getIndex());
      takeGrant(answer, fulfiller->isWaiting());
      question.answered(answer);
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
      lost(number);
    } else if (err != Errno::OVERLOADED) {
      co_await renewal();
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
  fulfiller->fulfill(kj::mv(unknown));
}

void NameClient::takeGrant(schema::Session::ApplyResults::Reader answer, bool isWanted) {
  auto grant = answer.getGrant();
  if (grant.getLease() != schema::Lease::EXCLUSIVE) return;
  InodeId ino(answer.getAttr().getIno());
  if (answer.getAttr().getKind() == schema::Kind::DIRECTORY) {
    owned_.take(ino, grant.getSequence());
    acknowledge(ino, grant.getSequence(), true);
  } else if (!isWanted) {
    // Whoever asked has gone: nobody would ever acknowledge the grant, or give it back.
    events_.recall(ino, grant.getSequence());
  }
}

Task<Errno> NameClient::durable() {
  if (!delaysNames_) co_return Errno::OK;
  auto made = made_;
  auto answer = co_await ask<schema::Session::SyncResults>([made](schema::Session::Client& session) {
    auto request = session.syncRequest();
    toWire(made, request.initMade());
    return request;
  });
  if (answer.getErr() == Errno::IO) {
    KJ_LOG(ERROR, "names that this mount had changed are lost: the name server's machine had a power cut before they were synced");
  }
  if (made_ == made) made_ = Moment();
  if (ahead_.takeLost()) co_return Errno::IO;
  co_return answer.getErr();
}

void NameClient::acknowledge(InodeId ino, uint64_t sequence, bool canWait) {
  if (ahead_.isNew(ino)) return;  // it was given here, not there
  if (!canWait || !takesGranted_) {
    tasks_.add(sendGrant({ino, sequence}));
    return;
  }
  grants_.push_back({ino, sequence});
  if (!std::exchange(sendingGrants_, true)) tasks_.add(sendGrantsLater());
}

Task<void> NameClient::sendGrantsLater() {
  while (!grants_.empty()) {
    co_await env_.clock.timer().afterDelay(kGrantsWaitMs * kj::MILLISECONDS);
    for (auto grant : std::exchange(grants_, {})) tasks_.add(sendGrant(grant));
  }
  sendingGrants_ = false;
}

Task<void> NameClient::sendGrant(Grant grant) {
  // The answer has nothing to say: with a newer grant it is of no account.
  co_await ask<schema::Session::GrantedResults>([grant](schema::Session::Client& session) {
    auto request = session.grantedRequest();
    request.setIno(grant.ino.value);
    request.setSequence(grant.sequence);
    return request;
  }, Order::ANY);
}

}  // namespace dfs
