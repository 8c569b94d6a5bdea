#include "fuse-client/client/client_lifecycle.h"

#include "common/async/detached.h"
#include "common/text/split.h"

namespace dfs {
namespace {

constexpr uint64_t kAccessesLastMs = 1'000;

}  // namespace

kj::Promise<void> ClientLifecycle::start() {
  parts_.session.start(parts_.events);
  if (parts_.diskCache != nullptr) parts_.diskCache->start();
  if (!parts_.transfer.wasRestored()) return startFresh();
  parts_.transfer.resume();
  parts_.tasks.add(parts_.housekeeper.run());
  return kj::READY_NOW;
}

Task<void> ClientLifecycle::startFresh() {
  co_await parts_.session.ready();
  KJ_REQUIRE(!parts_.options.top || parts_.options.top == parts_.session.top(),
             "this machine has joined again with another --path since that mount began; unmount "
             "it and mount it again");
  if (parts_.session.restrictions().readOnly) parts_.accesses.disable();
  // Without the soft timeout: a name server accepts sessions while it still recovers.
  if (parts_.options.softTimeoutMs != 0) {
    kj::Promise<Outcome<Attr>> serving = parts_.attributes.stat(parts_.session.top(), 0);
    co_await parts_.session.lockout().guard(kj::mv(serving)).ignoreResult();
  }
  if (parts_.session.top() != kRootInode) co_await enterSubtree();
  co_await findRoot();
  parts_.pastTree.setRoot(parts_.refs.root());
  auto attr = co_await parts_.router.getattr(parts_.refs.root(), 0);
  KJ_REQUIRE(attr.ok(), "the root of the file system does not answer", nameOf(attr.err()));
  parts_.tasks.add(parts_.housekeeper.run());
}

Task<void> ClientLifecycle::enterSubtree() {
  parts_.refs.setRoot(parts_.session.top());
  auto found = co_await parts_.router.lookup(parts_.refs.root(), ".", false);
  auto path = parts_.session.restrictions().path.c_str();
  KJ_REQUIRE(found.err() != Errno::STALE,
             "the directory that this machine is restricted to was removed; join again with a new "
             "invitation",
             path);
  KJ_REQUIRE(found.ok(), "the directory that this machine is restricted to cannot be looked up",
             path, nameOf(found.err()));
}

Task<void> ClientLifecycle::findRoot() {
  // Each step's lookup is given back but the last one, which keeps the root in use (G4).
  auto names = split(parts_.options.subdir, '/');
  std::string upTo;
  for (auto& name : names) {
    if (name == ".") continue;
    auto found = co_await parts_.router.lookup(parts_.refs.root(), name, false);
    if (parts_.refs.root() != kRootInode) parts_.router.forget(parts_.refs.root(), 1);
    upTo += "/" + name;
    KJ_REQUIRE(found.err() != Errno::NO_ENT, "there is no such directory in the cluster",
               upTo.c_str());
    KJ_REQUIRE(found.ok(), "the directory of the cluster cannot be looked up", upTo.c_str(),
               nameOf(found.err()));
    parts_.refs.setRoot(found->ino);
    KJ_REQUIRE(found->kind != schema::Kind::SYMLINK,
               "this is a symbolic link in the cluster; name the directory that it leads to",
               upTo.c_str());
    KJ_REQUIRE(found->kind == schema::Kind::DIRECTORY, "this is no directory in the cluster",
               upTo.c_str());
  }
}

bool ClientLifecycle::isIdle() {
  for (auto file : parts_.files.all()) {
    if (file->isUnsaved() || file->errors().isDueToMount()) return false;
  }
  return parts_.oplog.empty() && !parts_.oplog.hasUnreportedLoss();
}

Task<Errno> ClientLifecycle::saveUnsaved(std::shared_ptr<uint64_t> progressMs) {
  kj::Promise<Errno> saved = parts_.syncer.saveAll(
      FileSyncer::IfAbandoned::KEEP, [this, progressMs]() { *progressMs = parts_.clock.bootMs(); });
  auto result = co_await kj::mv(saved);
  if (!parts_.oplog.allDurable()) {
    auto err = co_await parts_.oplog.durable();
    if (result == Errno::OK) result = err;
  }
  if (result != Errno::OK) co_return result;
  auto hasError = [](File* file) {
    auto copy = file->errors();
    return copy.takeForMount(true) != Errno::OK;
  };
  bool isLost =
      parts_.oplog.hasUnreportedLoss() || std::ranges::any_of(parts_.files.all(), hasError);
  co_return isLost ? Errno::IO : Errno::OK;
}

Task<Errno> ClientLifecycle::saveOwnChanges(uint64_t stallMsMax) {
  auto progressMs = std::make_shared<uint64_t>(parts_.clock.bootMs());
  auto saved = detached<Errno>(parts_.tasks, saveUnsaved(progressMs)).fork();
  for (auto nowMs = *progressMs; nowMs < *progressMs + stallMsMax; nowMs = parts_.clock.bootMs()) {
    auto stalled = parts_.clock.sleep(*progressMs + stallMsMax - nowMs).then([]() {
      return std::optional<Errno>();
    });
    auto ended = saved.addBranch().then([](Errno err) { return std::optional(err); });
    auto err = co_await ended.exclusiveJoin(kj::mv(stalled));
    if (err) co_return *err;
  }
  co_return Errno::TIMED_OUT;
}

kj::Promise<void> ClientLifecycle::syncAll() {
  return unlessLockedOut(
      detached<Errno>(parts_.tasks, parts_.syncer.syncFiles(false)).then([](Errno err) {
        KJ_REQUIRE(err == Errno::OK, "some files could not be saved", nameOf(err));
      }));
}

kj::Promise<void> ClientLifecycle::unlessLockedOut(kj::Promise<void> saving) {
  return parts_.session.lockout().guard(kj::mv(saving), [this]() {
    bool isSaved = parts_.oplog.empty() && !parts_.oplog.hasUnreportedLoss();
    for (auto file : parts_.files.all())
      isSaved = isSaved && !file->dirty() && !file->recovering() && !file->errors().unreported();
    auto reason = parts_.session.lockout().reason().c_str();
    KJ_REQUIRE(isSaved, "some files could not be saved", reason);
  });
}

Task<void> ClientLifecycle::stop() {
  auto failure = co_await attempt(unlessLockedOut(saveBeforeEnd()));
  if (parts_.session.lockout().isActive() && parts_.options.localCopies != nullptr)
    co_await parts_.recovery.keepAllLocally();
  co_await unlessLockedOut(endSession());
  if (parts_.diskCache != nullptr) co_await parts_.diskCache->flush();
  KJ_IF_MAYBE(e, failure) kj::throwFatalException(kj::mv(*e));
}

Task<void> ClientLifecycle::saveBeforeEnd() {
  auto after = [this](uint64_t ms) { return parts_.clock.sleep(ms); };
  // Access times are given up if the name server is unreachable: nobody was promised them.
  co_await parts_.accesses.allKnown().exclusiveJoin(after(kAccessesLastMs));
  co_await syncAll();
  if (parts_.reporter.hasNotes())
    co_await kj::Promise<void>(parts_.reporter.sendNotes()).exclusiveJoin(after(kAccessesLastMs));
  co_await parts_.oplog.caughtUp();
  if (parts_.oplog.inDoubt() && parts_.session.attached()) {
    // Y9. Like the end of the session, this does not wait for a name server that has gone away.
    kj::Promise<Errno> synced = parts_.oplog.durable();
    auto givenUp = after(kSessionLeaseMs).then([]() { return Errno::OK; });
    co_await synced.exclusiveJoin(kj::mv(givenUp));
  }
  KJ_REQUIRE(!parts_.oplog.hasUnreportedLoss(),
             "some files could not be saved: metadata changes were lost");
}

Task<void> ClientLifecycle::endSession() {
  co_await parts_.oplog.caughtUp();
  parts_.cache.invalidateAll();
  co_await parts_.kernel.invalidated();
  co_await parts_.session.end();
}

}  // namespace dfs
