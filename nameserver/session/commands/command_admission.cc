#include "nameserver/session/commands/command_admission.h"

#include "nameserver/meta/policy.h"
#include "nameserver/meta/snapshots/preimages.h"
#include "nameserver/session/commands/policy_changes.h"

namespace dfs {
namespace {

constexpr uint32_t kTriesMax = 256;
// A waiting command holds up its client's request window, which the recalls may need.
constexpr uint64_t kCrossingDrainMs = 1'000;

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

Task<Errno> CommandAdmission::prepare(CallOrigin caller, schema::Command::Reader command,
                                      PendingCommand& pending) {
  // The queued removals and renames of an ended session are never replayed (D5).
  bool takesName = command.getDo().isUnlink() || command.getDo().isRename();
  if (takesName && command.getCredentials().getAcknowledged()) co_return Errno::CHANGED;
  if (command.getDo().isClone()) {
    auto refusal = co_await integrity_.checkClone(command);
    if (refusal != Errno::OK) co_return refusal;
  }
  for (auto directory : directoriesOpenedBy(queries_, command))
    co_await barrier_.recallDirectories(directory, caller.session);
  bool hasQuotas = quotas_.anyQuotas();
  if (hasQuotas || command.getDo().isRename())
    co_return co_await acquireAtBorders(caller, command, pending, hasQuotas);
  co_await acquireNeeds(caller.session, command, pending);
  co_return Errno::OK;
}

Task<void> CommandAdmission::acquireNeeds(SessionId id, schema::Command::Reader command,
                                          PendingCommand& pending) {
  auto& needs = pending.needs;
  for (uint32_t tries = 0; tries < kTriesMax; ++tries) {
    needs = needsOf(queries_, command);
    auto missing = std::find_if(needs.free.begin(), needs.free.end(),
                                [&pending](InodeId ino) { return !pending.holds.contains(ino); });
    if (missing != needs.free.end()) {
      auto& table = leases_.table();
      // The caller's kernel has directories locked meanwhile.
      bool changesName = command.getDo().isUnlink() || command.getDo().isRename();
      auto wanted = changesName ? table.useEvenIfStuck(*missing, id) : table.use(*missing, id);
      auto hold = co_await kj::mv(wanted);
      pending.holds[*missing] = kj::mv(hold);
      continue;
    }
    bool busy = false;
    for (auto& name : needs.names) busy |= namesInFlight_.contains(name);
    if (!busy) co_return;
    co_await namesReleased_.next();
  }
  kj::throwFatalException(
      KJ_EXCEPTION(OVERLOADED, "the directory entries that a command needs keep changing"));
}

Task<Errno> CommandAdmission::awaitQuotas(SessionId id, schema::Command::Reader command) {
  bool isExempt = QuotaAdmission::isExempt(command);
  if (!isExempt) co_await quotas_.makeRoom(id, command);
  if (command.getDo().isClone()) co_return co_await quotas_.checkClone(command);
  if (command.getDo().isSetxattr() && !isExempt)
    co_return co_await quotas_.checkSetxattr(id, command);
  co_return Errno::OK;
}

Task<Errno> CommandAdmission::acquireAtBorders(CallOrigin caller, schema::Command::Reader command,
                                               PendingCommand& pending, bool hasQuotas) {
  // Afterwards nobody holds a lease in a tree that the command moves under another quota (Q3) or policy (J4).
  for (;;) {
    auto refusal = Errno::OK;
    if (hasQuotas) refusal = co_await awaitQuotas(caller.session, command);
    if (refusal != Errno::OK) co_return refusal;
    co_await acquireNeeds(caller.session, command, pending);
    auto moved = movedAcrossPolicies(queries_, command);
    if (hasQuotas) std::ranges::copy(quotas_.crossing(command), std::back_inserter(moved));
    std::erase_if(moved, [&pending](InodeId ino) { return pending.closures.contains(ino); });
    if (moved.empty()) co_return Errno::OK;
    pending.holds.clear();
    bool drained = co_await barrier_.drain(moved[0], pending.closures, kCrossingDrainMs);
    if (!drained) co_return Errno::AGAIN;
  }
}

Errno CommandAdmission::admit(CallOrigin caller, schema::Command::Reader command,
                              PendingCommand& pending) {
  auto refusal = check(caller, command, pending);
  if (refusal != Errno::OK) return refusal;
  auto& needs = pending.needs;
  for (auto& name : needs.names)
    KJ_REQUIRE(!namesInFlight_.contains(name), "a wait came between prepare() and admit()");
  namesInFlight_.insert(needs.names.begin(), needs.names.end());
  if (needs.contents) {
    leases_.versions().beginChange(needs.contents);
    if (!isTrustedRelocation(caller, command))
      leases_.writers().note(needs.contents, caller.session);
  }
  pending.inFlight = kj::heap(kj::defer([this, reserved = kj::mv(needs)]() { release(reserved); }));
  return Errno::OK;
}

Errno CommandAdmission::check(CallOrigin caller, schema::Command::Reader command,
                              PendingCommand& pending) {
  auto& session = sessions_.current(caller);
  bool stale = false;
  for (auto ino : pending.needs.held) stale |= leases_.table().holder(ino) != session.id;
  for (auto ino : pending.needs.free) stale |= pins_.isStaleFor(caller, ino);
  if (stale) return Errno::STALE;
  bool isExempt = QuotaAdmission::isExempt(command);
  if (!isExempt && replicator_.status().full && mayAddPreimages(queries_, command))
    return Errno::NO_SPACE;  // F1
  auto confinement = leases_.confinementOf(session.id);
  if (!confinement) return Errno::OK;
  auto refusal = confinement->command(command);
  if (refusal != Errno::OK || !isExempt) return refusal;
  auto overdrafts = quotas_.overdraw(session.machine, sessions_.countOf(session.machine), command);
  if (overdrafts.ok()) pending.overdrafts = kj::mv(*overdrafts);
  return overdrafts.err();
}

bool CommandAdmission::isTrustedRelocation(CallOrigin caller, schema::Command::Reader command) {
  auto store = queries_.store();
  return command.getDo().isPublish() && meta::isRelocation(store, command.getDo().getPublish()) &&
         !sessions_.current(caller).restrictions;
}

void CommandAdmission::release(const Needs& needs) {
  for (auto& name : needs.names) namesInFlight_.erase(name);
  namesReleased_.wake();
  if (needs.contents) leases_.versions().endChange(needs.contents, needs.appendsOnly);
}

}  // namespace dfs
