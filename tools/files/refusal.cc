#include "tools/files/refusal.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/offsite.h"

namespace dfs {

void explainRefusal(const Operand& operand, Errno err, Reasons reasons) {
  if (err == Errno::OK) return;
  for (auto [known, reason] : reasons) {
    if (err == known) failCommand(exitCodeOf(toHost(err)), operand.given + ": " + reason);
  }
  if (err == Errno::BUSY) {
    failCommand(
        kExitTimeout,
        operand.given +
            ": a client did not save its writes there in time, or it is in a mirror that is being "
            "updated; see `dfs status`, and try again");
  }
  failErrno(operand.given, err);
}

Task<void> requireAdministrator(Job& job, Operand operand, const char* action) {
  // Only the name server knows who is one, and this is its cheapest call for them alone.
  auto records =
      co_await job.remote().answered(job.tree().vfs().offsite().records(job.tree().caller()));
  if (records.err() != Errno::PERM) co_return explainRefusal(operand, records.err());
  failCommand(kExitDenied, operand.given + ": only an administrator can " + action +
                               ": root or the owner of the cluster's root directory, on an "
                               "unrestricted machine");
}

void explainNoSnapshot(const Operand& operand, Errno err) {
  explainRefusal(
      operand, err,
      {{Errno::PERM, kWhoTakesSnapshots},
       {Errno::EXIST, "a snapshot of that name already exists"},
       {Errno::OVERFLOW, "it or the cluster has too many snapshots; remove some"},
       {Errno::NO_SPACE,
        "no snapshot is taken while less than a tenth of the cluster is free, or of the class that "
        "the directory's policy names"}});
}

Task<NearbySnapshots> snapshotsNear(Job& job, Operand operand) {
  auto found = co_await job.remote().answered<Outcome<NearbySnapshots>>(
      findSnapshots(job.tree(), operand.path));
  if (found.err() == Errno::RO_FS)
    failCommand(kExitUsage, operand.given + ": name the directory itself, without .snap");
  explainRefusal(operand, found.err());
  co_return kj::mv(*found);
}

void failNoSnapshot(const Operand& operand, const std::string& name) {
  failCommand(kExitNotFound, operand.given + " has no snapshot named " + name +
                                 "; `dfs snapshot ls` lists them with their directories");
}

}  // namespace dfs
