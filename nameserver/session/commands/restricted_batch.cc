#include "nameserver/session/commands/restricted_batch.h"

#include "common/posix/restricted_commands.h"
#include "nameserver/meta/policy_records.h"
#include "nameserver/session/commands/needs.h"

#include <algorithm>

namespace dfs {

RestrictedBatch::RestrictedBatch(Queries& queries, LeaseTable& leases, QuotaAdmission& quotas,
                                 const LiveSession& session, size_t sessionsOfMachine)
    : queries_(queries),
      leases_(leases),
      quotas_(quotas),
      session_(session.id),
      machine_(session.machine),
      sessionsOfMachine_(sessionsOfMachine) {}

Errno RestrictedBatch::admit(Confinement& confinement, schema::Command::Reader command) {
  auto what = command.getDo();
  if (!restrictedMayQueue(what)) return Errno::PERM;
  for (auto ino : needsOf(queries_, command).free) {
    if (created_.contains(ino) || existing_.contains(ino)) continue;
    if (!holds(confinement, ino)) return Errno::STALE;
    existing_.insert(ino);
  }
  if (what.isCreate()) return admitCreate(confinement, what.getCreate());
  return what.isRename() ? admitRename(what.getRename()) : Errno::OK;
}

bool RestrictedBatch::isStillAdmitted(Confinement& confinement) {
  // A directory may have been released, moved under another quota or policy, and offered again.
  return std::ranges::all_of(existing_, [&](InodeId ino) { return holds(confinement, ino); }) &&
         std::ranges::all_of(moves_, [this](const Move& move) { return crossesNoBorder(move); });
}

Errno RestrictedBatch::admitCreate(Confinement& confinement, schema::Create::Reader create) {
  InodeId ino(create.getIno());
  if (!confinement.isUnusedNumber(ino) || created_.contains(ino)) return Errno::INVAL;
  auto ancestor = existingAncestor(create.getParent());
  auto overdrafts = quotas_.overdrawByCreate(machine_, sessionsOfMachine_, ancestor);
  if (!overdrafts.ok()) return overdrafts.err();
  for (auto& one : *overdrafts) overdrafts_.push_back(kj::mv(one));
  created_[ino] = ancestor;
  return Errno::OK;
}

Errno RestrictedBatch::admitRename(schema::Rename::Reader rename) {
  Move move{existingAncestor(rename.getFromParent()), existingAncestor(rename.getToParent())};
  if (!crossesNoBorder(move)) return Errno::X_DEV;
  moves_.insert(move);
  // Also within one parent: a later command may take it further under its new name.
  auto moved = queries_.lookup(InodeId(rename.getFromParent()), rename.getFromName());
  if (moved.ok() && moved->kind == schema::Kind::DIRECTORY) mayMoveDirectory_ = true;
  return Errno::OK;
}

bool RestrictedBatch::crossesNoBorder(const Move& move) {
  if (move.first == move.second) return true;
  auto store = queries_.store();
  return quotas_.quotaOf(move.first) == quotas_.quotaOf(move.second) &&
         meta::policyOf(store, move.first) == meta::policyOf(store, move.second);
}

bool RestrictedBatch::holds(Confinement& confinement, InodeId ino) {
  // A lease on a file that was moved out covers only its contents (A14).
  return leases_.holder(ino) == session_ && confinement.tree().reach(ino) == Errno::OK &&
         confinement.mayHold(ino);
}

InodeId RestrictedBatch::existingAncestor(uint64_t directory) const {
  auto found = created_.find(InodeId(directory));
  return found == created_.end() ? InodeId(directory) : found->second;
}

}  // namespace dfs
