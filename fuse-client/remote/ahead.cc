#include "fuse-client/remote/ahead.h"

#include "fuse-client/remote/name_client.h"

namespace dfs {
namespace {

constexpr uint64_t kAheadMs = 50;
constexpr size_t kHurryBytes = 128u << 10;  // of commands that wait: they are sent at once
constexpr size_t kHurryCommands = kOrderedMax / 2;
constexpr uint32_t kNumbersMin = 64;  // of new inodes, fetched at once
constexpr uint32_t kNumbersMax = 4096;

class MadeHere final : public capnp::ResponseHook {
  // An answer that did not come over a connection.
 public:
  explicit MadeHere(kj::Own<capnp::MallocMessageBuilder> message) : message_(kj::mv(message)) {}

 private:
  kj::Own<capnp::MallocMessageBuilder> message_;
};

}  // namespace

struct Ahead::Command {
  kj::Own<capnp::MallocMessageBuilder> message;
  kj::Own<NameClient::Request> request;
  kj::Own<Memory::Change> change;
  size_t bytes = 0;
  InodeId made;
  uint64_t grant = 0;
  uint64_t atMs = 0;
  InodeId subject;  // with `mode`, as in MetadataReplay::Step
  uint32_t mode = 0;

  schema::Command::Builder root() { return message->getRoot<schema::Command>(); }
};

Ahead::Ahead(Env& env, NameClient& names)
    : env_(env),
      names_(names),
      foresight_(names.memory(), [this](InodeId ino) { return names_.holds(ino); }),
      numbersAsked_(kNumbersMin) {}

Ahead::~Ahead() noexcept(false) {}

void Ahead::began(bool possible) {
  possible_ = possible;
  room_ = false;  // the next renewal says it
}

uint64_t Ahead::oldestMs() const {
  return queue_.empty() ? env_.clock.bootMs() : queue_.front()->atMs;
}

Task<void> Ahead::replay(kj::Own<MetadataReplay> work) {
  replaying_ = true;
  bool complete = false;
  KJ_DEFER(lost_ |= !complete; replaying_ = false; moved_.wake());
  complete = co_await work->run();
}

void Ahead::sessionEnded(kj::Maybe<WorkOrigin> origin) {
  if (!queue_.empty() && origin != nullptr) {
    std::vector<MetadataReplay::Step> steps;
    for (auto& one : queue_) steps.push_back({kj::mv(one->message), one->subject, one->mode});
    names_.background(
        replay(kj::heap<MetadataReplay>(names_, kj::mv(steps), kj::mv(KJ_ASSERT_NONNULL(origin)))));
  } else if (!queue_.empty()) {
    KJ_LOG(ERROR, "the last changes of names are lost with their session", queue_.size());
    lost_ = true;
  }
  queue_.clear();
  bytes_ = 0;
  done_ = added_;
  made_.clear();
  numbersLeft_ = 0;
  next_ = NewInode();
  moved_.wake();
}

// --- answering ---

bool Ahead::mayAnswer() {
  return possible_ && room_ && !replaying_ && queue_.size() < kOrderedMax && names_.leaseValid() &&
         names_.mayRequest();
}

kj::Maybe<Applied> Ahead::answer(kj::Own<capnp::MallocMessageBuilder>& message) {
  if (!mayAnswer()) return nullptr;
  auto command = message->getRoot<schema::Command>();
  auto what = command.getDo();
  auto next = numbersLeft_ > 0 ? next_ : NewInode();
  auto known = foresight_.answer(command, names_.clock().wallTime(), next);
  if (known == nullptr) {
    bool lacksNumber = what.isCreate() && numbersLeft_ == 0 && names_.holds(InodeId(what.getCreate().getParent()));
    if (lacksNumber && !fetching_) {
      fetching_ = true;
      names_.background(fetchNumbers());
    }
    return nullptr;
  }
  auto foreseen = kj::mv(KJ_ASSERT_NONNULL(known));
  ++answers_;
  Applied applied;
  applied.err = Errno::OK;
  applied.era = names_.era();
  auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
  if (foreseen.changes) {
    auto one = kj::heap<Command>();
    if (what.isCreate()) {
      what.getCreate().setIno(next.ino.value);
      one->made = next.ino;
      one->grant = next.grant;
      ++next_.ino.value;
      ++next_.grant;
      --numbersLeft_;
      auto kind = what.getCreate().getKind();
      if (kind == schema::Kind::FILE) {
        auto grant = answer.initGrant();
        grant.setSequence(next.grant);
        grant.setLease(schema::Lease::EXCLUSIVE);
        grant.setView(names_.view().version);
      } else if (kind == schema::Kind::DIRECTORY) {
        names_.owned().take(next.ino, next.grant);
      } else {
        one->grant = 0;
      }
      ++made_[one->made];
    }
    one->atMs = env_.clock.bootMs();
    one->subject = InodeId(answer.getAttr().getIno());
    one->mode = answer.getAttr().getMode();
    one->request = names_.newRequest();
    toWire(one->request->id(), command.initRequest());
    one->change = names_.memory().begin(command.asReader(), true);
    names_.memory().foreseen(command.asReader(), answer.asReader());
    one->bytes = command.totalSize().wordCount * sizeof(capnp::word);
    one->message = kj::mv(message);
    bytes_ += one->bytes;
    ++added_;
    queue_.push_back(kj::mv(one));
    if (bytes_ >= kHurryBytes || queue_.size() >= kHurryCommands) hurry();
    if (!std::exchange(sending_, true)) names_.background(sendAll());
  }
  auto reader = answer.asReader();
  applied.response = capnp::Response<schema::Session::ApplyResults>(reader, kj::heap<MadeHere>(kj::mv(foreseen.message)));
  return kj::mv(applied);
}

// --- sending ---

void Ahead::hurry() {
  hurry_ = !queue_.empty();
  hurried_.wake();
}

kj::Promise<void> Ahead::caughtUp() {
  if (empty()) return kj::READY_NOW;
  hurry();
  auto wait = [](Ahead& self, uint64_t until) -> Task<void> {
    while (self.done_ < until || self.replaying_) co_await self.moved_.next();
  };
  return wait(*this, added_);
}

Task<void> Ahead::sendAll() {
  KJ_DEFER(sending_ = false);
  while (!queue_.empty()) {
    if (!hurry_) {
      auto late = env_.clock.timer().afterDelay(kAheadMs * kj::MILLISECONDS);
      co_await late.exclusiveJoin(hurried_.next());
    }
    hurry_ = false;
    if (!queue_.empty()) co_await sendSome();
  }
}

Task<void> Ahead::sendSome() {
  auto count = queue_.size();
  auto era = names_.era();
  kj::Promise<capnp::Response<schema::Session::ApplyInOrderResults>> asked = names_.ask<schema::Session::ApplyInOrderResults>(
      [this, count, era](schema::Session::Client& session) {
        auto request = session.applyInOrderRequest();
        if (era != names_.era()) return request;  // with nothing: they are lost
        auto list = request.initCommands(static_cast<uint32_t>(count));
        for (uint32_t i = 0; i < count; ++i) {
          auto& one = *queue_[i];
          one.root().setAckedUpTo(names_.answeredUpTo());
          list[i].setCommand(one.root().asReader());
          list[i].setGrant(one.grant);
        }
        return request;
      },
      Order::ANY);
  auto tried = co_await attempt(kj::mv(asked));
  if (era != names_.era()) co_return;
  KJ_IF_MAYBE(answer, tried.value) {
    names_.memory().changed(answer->getCount());
    if (answer->getIndex() != 0) names_.madeAt(answer->getIndex());
    if (!answer->getKeep()) names_.memory().forgetAll();
    auto worst = answer->getErr();
    for (auto err : answer->getOutcomes()) worst = err == Errno::OK ? worst : err;
    if (worst != Errno::OK) refused(count, nameOf(worst));
  }
  KJ_IF_MAYBE(failure, tried.failure) refused(count, failure->getDescription());
  answered(count);
}

void Ahead::refused(size_t count, kj::StringPtr why) {
  KJ_LOG(ERROR, "the name server has refused changes that programs were told are done", count, why);
  lost_ = true;
  if (!names_.inDoubt()) contradicted_ += count;  // else they rest on what a power cut has taken
  names_.memory().forgetAll();
}

void Ahead::answered(size_t count) {
  for (size_t i = 0; i < count; ++i) {
    auto& one = *queue_.front();
    if (one.made && --made_[one.made] == 0) made_.erase(one.made);
    bytes_ -= one.bytes;
    queue_.pop_front();
  }
  done_ += count;
  moved_.wake();
}

Task<void> Ahead::fetchNumbers() {
  KJ_DEFER(fetching_ = false);
  auto era = names_.era();
  auto count = numbersAsked_;
  auto answer = co_await names_.ask<schema::Session::AllotResults>(
      [count](schema::Session::Client& session) {
        auto request = session.allotRequest();
        request.setInodes(count);
        return request;
      },
      Order::ANY);
  if (answer.getErr() != Errno::OK || era != names_.era() || answer.getFirstGrant() == 0) co_return;
  next_ = {InodeId(answer.getFirstInode()), answer.getFirstGrant(), answer.getBlockBytes()};
  numbersLeft_ = count;
  numbersAsked_ = kj::min(numbersAsked_ * 4, kNumbersMax);
}

std::vector<Owned::Lease> Ahead::held() const {
  std::vector<Owned::Lease> all;
  for (auto& one : queue_) {
    if (one->grant != 0) all.push_back({one->made, one->grant});
  }
  return all;
}

}  // namespace dfs
