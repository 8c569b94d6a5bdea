#include "fuse-client/meta/write_behind.h"

namespace dfs {
namespace {

constexpr uint32_t kNumbersMin = 64;  // of new inodes, fetched at once
constexpr uint32_t kNumbersMax = 4096;

class MadeHere final : public capnp::ResponseHook {
  // An answer that did not come over a connection.
 public:
  explicit MadeHere(kj::Own<capnp::MallocMessageBuilder> message) : message_(kj::mv(message)) {}

 private:
  kj::Own<capnp::MallocMessageBuilder> message_;
};

bool surelyHolds(schema::Precondition::Reader wire, Prediction& prediction) {
  // Versions are left to the name server.
  auto holds = [](const Precondition::Expected& expected, InodeId ino) {
    return !expected.ino || (expected.ino == ino && expected.version == 0);
  };
  auto precondition = fromWire(wire);
  InodeId subject(prediction.message->getRoot<schema::Session::ApplyResults>().getAttr().getIno());
  return holds(precondition.subject, subject) && holds(precondition.replaced, prediction.replaced);
}

}  // namespace

WriteBehind::WriteBehind(Session& session, MetadataCache& cache, OpLog& oplog,
                         DirectoryLeases& leases, QuotaCredits& credits, kj::TaskSet& tasks)
    : session_(session),
      oplog_(oplog),
      leases_(leases),
      credits_(credits),
      tasks_(tasks),
      predictor_(
          cache, [&leases](InodeId ino) { return leases.isExclusive(ino); },
          [&leases](InodeId directory) { return leases.defaultAcl(directory); }),
      numbersAsked_(kNumbersMin) {}

void WriteBehind::attached(bool allowed) {
  allowed_ = allowed;
  credits_.dropCredit();
  room_ = false;  // the next renewal says it
}

void WriteBehind::sessionEnded() {
  numbersLeft_ = 0;
  next_ = NewInode();
}

kj::Maybe<Applied> WriteBehind::answer(kj::Own<capnp::MallocMessageBuilder>& message) {
  if (!allowed_ || !room_ || !oplog_.hasRoom() || !session_.leaseValid()) return nullptr;
  auto command = message->getRoot<schema::Command>();
  auto what = command.getDo();
  auto known = predictor_.answer(command, session_.clock().wallTime(),
                                 numbersLeft_ > 0 ? next_ : NewInode(), session_.restrictions());
  if (known == nullptr) {
    bool lacksNumber = what.isCreate() && numbersLeft_ == 0 &&
                       leases_.isExclusive(InodeId(what.getCreate().getParent()));
    if (lacksNumber && !std::exchange(fetching_, true)) tasks_.add(fetchNumbers());
    return nullptr;
  }
  auto prediction = kj::mv(KJ_ASSERT_NONNULL(known));
  if (oplog_.isNew(prediction.replaced)) return nullptr;  // its creation may be in flight
  if (what.isLink() && !mayQueue(what.getLink())) return nullptr;
  // A replay would make the link, and drop its removal (D5).
  if (oplog_.takesQueuedLink(what.asReader())) return nullptr;
  if (command.hasPrecondition() && !surelyHolds(command.getPrecondition(), prediction))
    return nullptr;
  if (what.isRename() && leases_.policyOf(InodeId(what.getRename().getFromParent())) !=
                             leases_.policyOf(InodeId(what.getRename().getToParent())))
    return nullptr;  // J5
  auto answer = prediction.message->getRoot<schema::Session::ApplyResults>();
  // A replay would create it there with its creator's rights (D5).
  if (what.isRename() && what.getRename().getFromParent() != what.getRename().getToParent() &&
      oplog_.isNew(InodeId(answer.getAttr().getIno())) && !session_.restrictions().fixedUser &&
      answer.getAttr().getUid() != command.getCredentials().getUid())
    return nullptr;
  auto charged = charge(what.asReader());
  if (charged == nullptr) return nullptr;
  ++answers_;
  if (prediction.changes) {
    LoggedCommand logged{kj::mv(message), InodeId(answer.getAttr().getIno()),
                         answer.getAttr().getMode(), InodeId()};
    logged.replaced = prediction.replaced;
    logged.charge = kj::mv(KJ_ASSERT_NONNULL(charged));
    if (what.isCreate()) assignInode(logged, answer);
    oplog_.append(kj::mv(logged), answer.asReader(), prediction.source.get());
    InodeId subject(answer.getAttr().getIno());
    if (what.isSetattr()) leases_.setattrQueued(subject);
    if (what.isUnlink()) leases_.unlinkQueued(subject);
    if (what.isLink())
      leases_.linkQueued(subject, fromWire(answer.asReader().getAttr().getCtime()));
  }
  capnp::Response<schema::Session::ApplyResults> response(
      answer.asReader(), kj::heap<MadeHere>(kj::mv(prediction.message)));
  return Applied{Errno::OK, kj::mv(response), session_.era(), true};
}

bool WriteBehind::mayQueue(schema::Link::Reader link) {
  InodeId file(link.getIno());
  return !oplog_.isNew(file) && leases_.mayLink(file, InodeId(link.getParent()));
}

kj::Maybe<QuotaCharge> WriteBehind::charge(schema::Command::Do::Reader what) {
  auto quotaOf = [this](uint64_t directory) { return leases_.quotaOf(InodeId(directory)); };
  if (what.isCreate()) return credits_.tryCharge(quotaOf(what.getCreate().getParent()), {0, 1});
  if (what.isRename() &&
      quotaOf(what.getRename().getFromParent()) != quotaOf(what.getRename().getToParent()))
    return nullptr;
  return QuotaCharge();
}

void WriteBehind::assignInode(LoggedCommand& logged,
                              schema::Session::ApplyResults::Builder answer) {
  auto create = logged.command->getRoot<schema::Command>().getDo().getCreate();
  create.setIno(next_.ino.value);
  logged.made = next_.ino;
  answer.getAttr().setQuota(leases_.quotaOf(InodeId(create.getParent())).value);
  if (auto policy = leases_.policyOf(InodeId(create.getParent())); !policy.isDefault())
    toWire(policy, answer.getAttr().initPolicy());
  if (create.getKind() == schema::Kind::FILE) {
    logged.grant = next_.grant;
    auto grant = answer.initGrant();
    grant.setSequence(next_.grant);
    grant.setLease(schema::Lease::EXCLUSIVE);
    grant.setView(session_.view().version);
  } else if (create.getKind() == schema::Kind::DIRECTORY) {
    logged.grant = next_.grant;
    leases_.adopt(answer.getAttr(), next_.grant);
    if (answer.getAttr().getXattrs()) leases_.inheritAcl(next_.ino, InodeId(create.getParent()));
  }
  ++next_.ino.value;
  ++next_.grant;
  --numbersLeft_;
}

Task<void> WriteBehind::fetchNumbers() {
  KJ_DEFER(fetching_ = false);
  auto era = session_.era();
  auto count = numbersAsked_;
  auto answer = co_await session_.ask<schema::Session::AllotResults>(
      [count](schema::Session::Client& session) {
        auto request = session.allotRequest();
        request.setInodes(count);
        return request;
      });
  if (answer.getErr() != Errno::OK || era != session_.era() || answer.getFirstGrant() == 0)
    co_return;
  next_ = {InodeId(answer.getFirstInode()), answer.getFirstGrant(), answer.getBlockBytes()};
  numbersLeft_ = count;
  numbersAsked_ = kj::min(numbersAsked_ * 4, kNumbersMax);
}

}  // namespace dfs
