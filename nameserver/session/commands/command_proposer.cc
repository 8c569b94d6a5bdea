#include "nameserver/session/commands/command_proposer.h"

#include "common/posix/command_traits.h"
#include "common/posix/inode_rules.h"
#include "nameserver/session/commands/policy_changes.h"

namespace dfs {
namespace {

bool maySyncLater(Queries& queries, schema::Command::Reader command) {
  auto traits = traitsOf(command.getDo());
  if (!traits.maySyncLater || !command.getDo().isSetattr()) return traits.maySyncLater;
  // It may take the privilege from a program whose contents are about to change.
  auto attr = queries.getattr(InodeId(command.getDo().getSetattr().getIno()));
  return attr.ok() && (attr->mode & kSetIdBits) == 0;
}

bool movesDirectory(Queries& queries, schema::Command::Reader command) {
  if (!command.getDo().isRename()) return false;
  auto r = command.getDo().getRename();
  if (r.getFromParent() == r.getToParent()) return false;
  auto moved = queries.lookup(InodeId(r.getFromParent()), r.getFromName());
  return r.getExchange() || (moved.ok() && moved->kind == schema::Kind::DIRECTORY);
}

InodeId directoryOfNewInode(Queries& queries, schema::Command::Reader command) {
  // 0 if the command's outcome may be an inode that exists already.
  if (!command.getDo().isCreate() || queries.isAnswered(fromWire(command.getRequest()))) return {};
  auto create = command.getDo().getCreate();
  InodeId parent(create.getParent());
  bool mayExist = create.getReplayed() || create.getUnnamed() ||
                  queries.getattr(InodeId(create.getIno())).ok() ||
                  queries.lookup(parent, create.getName()).ok();
  return mayExist ? InodeId() : parent;
}

std::vector<Watches::AccessTime> accessTimesOf(Queries& queries, const std::vector<InodeId>& inos) {
  std::vector<Watches::AccessTime> times;
  for (auto ino : inos) {
    auto attr = queries.getattr(ino);
    if (attr.ok()) times.push_back({ino, attr->atime, attr->ctime});
  }
  return times;
}

}  // namespace

Durable CommandProposer::durabilityOf(CallOrigin caller, schema::Command::Reader command) {
  bool later = sessions_.current(caller).delaysNames && maySyncLater(queries_, command);
  return later ? Durable::SOON : Durable::NOW;
}

kj::Promise<kj::Own<PendingCommand>> CommandProposer::propose(SessionId id,
                                                              schema::Command::Reader command,
                                                              Durable when,
                                                              kj::Own<PendingCommand> pending) {
  auto stamped = stamper_.stamp(command, holders_.active());
  auto pair = kj::newPromiseAndFulfiller<kj::Own<PendingCommand>>();
  tasks_.add(run(id, kj::mv(stamped), when, kj::mv(pending), kj::mv(pair.fulfiller)));
  return kj::mv(pair.promise);
}

Task<void> CommandProposer::run(SessionId id, CommandMessage command, Durable when,
                                kj::Own<PendingCommand> pending, Done done) {
  auto inFlight = kj::mv(pending->inFlight);  // ends after `done`, whose waiter so runs first
  auto reader = command->getRoot<schema::Command>().asReader();
  bool creates = reader.getDo().isCreate();
  bool relinks = reader.getDo().isLink() || reader.getDo().isRename();
  bool reviews = holes_.distrusts(id, reader);
  if (reviews) co_await holes_.review(command->getRoot<schema::Command>().getDo().getPublish());
  if (reviews || pending->invalidation->waits() || (relinks && barrier_.pausesMoves())) {
    co_await pending->invalidation->forgotten();
    while (relinks && barrier_.pausesMoves()) co_await barrier_.changed();
    KJ_IF_MAYBE(e, recheck(id, reader)) {
      done->reject(kj::mv(*e));
      co_return;
    }
    stamper_.stampAnew(*command);
  }
  bool moves = movesDirectory(queries_, reader);
  auto newIn = directoryOfNewInode(queries_, reader);
  auto accessed = traitsOf(reader.getDo()).accessed;
  auto entersQuota = quotas_.linkedAcross(reader);
  RelinkedFiles relinked;
  relinked.add(queries_, reader);
  auto proposed = replicator_.propose(kj::mv(command), when);
  if (relinks) proposed = barrier_.trackMove(kj::mv(proposed));
  auto tried = co_await attempt(kj::mv(proposed));
  KJ_IF_MAYBE(e, tried.failure) {
    done->reject(kj::mv(*e));
    co_return;
  }
  if (moves) leases_.noteDirectoryMoved();
  if (entersQuota) leases_.startRecall(entersQuota);
  relinked.recallChanged(queries_, leases_);
  pending->outcome = kj::mv(KJ_ASSERT_NONNULL(tried.value));
  auto outcome = pending->outcome->getRoot<schema::Outcome>();
  if (creates) holders_.noteCreated(InodeId(outcome.getIno()));
  if (newIn && outcome.getErr() == Errno::OK)
    pending->invalidation->created(newIn, InodeId(outcome.getIno()));
  if (!accessed.empty())
    pending->invalidation->accessesCommitted(accessTimesOf(queries_, accessed));
  if (moves && outcome.getErr() == Errno::OK) {
    for (auto& [top, closure] : pending->closures)
      tasks_.add(quotas_.reopenAfterMove(top, kj::mv(closure)));
  }
  pending->closures.clear();
  pending->overdrafts.clear();
  done->fulfill(kj::mv(pending));
}

kj::Maybe<kj::Exception> CommandProposer::recheck(SessionId id, schema::Command::Reader command) {
  auto session = sessions_.find(id);
  if (session == nullptr || session->ending)
    return KJ_EXCEPTION(DISCONNECTED, "the session has ended");
  auto confinement = leases_.confinementOf(id);
  if (confinement && confinement->command(command) != Errno::OK)
    return KJ_EXCEPTION(OVERLOADED, "the session's rights changed while a command waited");
  return nullptr;
}

}  // namespace dfs
