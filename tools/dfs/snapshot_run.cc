// The command line of dfs snapshot run.

#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/backup/run.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

struct RunArguments : SnapshotRunOptions {
  std::string directory, overdueText;
  bool forget = false;
};

void setBackupEnvironment() {
  // A run may get another device number than the last, which GNU tar would take for a new tree.
  const char* others = getenv("TAR_OPTIONS");
  auto options = std::string("--no-check-device ") + (others == nullptr ? "" : others);
  setenv("TAR_OPTIONS", options.c_str(), 1);
}

void warnOfLink(const RunArguments& run) {
  if (!std::filesystem::is_symlink(run.directory)) return;
  if (std::find(run.command.begin(), run.command.end(), run.directory) == run.command.end()) return;
  std::cerr
      << "dfs: " << shown(run.directory)
      << " is a symbolic link, and most backup programs would save only that; give the command "
      << shown(run.localPath) << "\n";
}

int runSnapshotRun(RunArguments& run) {
  if (run.command.empty() != run.forget)
    failCommand(kExitUsage, "give either a command after --, or --forget");
  if (!run.overdueText.empty()) run.overdueSec = intervalCalled(run.overdueText);
  if (!isSnapshotName(run.jobName))
    failCommand(kExitUsage, run.jobName + " is not a valid name; use one like usb or s3");
  if (dfsMountHolding(mountPath(run.directory)) == nullptr)
    failCommand(kExitUsage, run.directory + " is not in a mount; the command needs its usual path");
  auto given = placeIn(Where(), run.directory, true);
  run.localPath = std::filesystem::canonical(run.directory);
  auto place = placeIn(Where(), run.localPath, true);
  run.nameservers = place.nameservers;
  run.clusterPath = place.subdir + "/" + place.path;
  refuseClosedSockets(place.nameservers);
  setBackupEnvironment();
  warnOfLink(run);

  Remote remote(given.nameservers, {given.subdir, given.top}, "dfs snapshot run");
  remote.tree().followOnlyTrustedLinks();
  auto directory =
      remote.must(remote.tree().find(given.path + "/"), run.directory).wait(remote.io().waitScope);
  if (remote.tree().isPast(*directory)) failErrno(run.directory, Errno::RO_FS);
  if (!run.forget) return runOnSnapshot(remote, directory, run);
  remote.run(forgetBackupJob(remote, directory, run));
  return kExitOk;
}

}  // namespace

void addSnapshotRun(Tool& tool, CLI::App& snapshot) {
  auto run = std::make_shared<RunArguments>();
  run->jobName = "backup";
  auto line = snapshot.add_subcommand("run", "Run a backup program on a fresh snapshot");
  line->add_option("dir", run->directory, "A directory in a mount")->type_name("DIR")->required();
  line->add_option("command", run->command, "After --; it sees the snapshot in place of DIR")
      ->type_name("COMMAND");
  line->add_option("--overdue", run->overdueText,
                   "Warn in `dfs status` if no run succeeds for so long")
      ->type_name("DURATION");
  line->add_option("--name", run->jobName, "For that warning, if DIR has several backups (backup)")
      ->type_name("NAME");
  line->add_option("--on-success", run->onSuccess,
                   "Shell command that marks the backup as complete")
      ->type_name("COMMAND");
  line->add_flag("--forget", run->forget, "Run nothing, and end that warning");
  line->footer(
      "It returns the command's exit code.\nExample:\n"
      "  dfs snapshot run /mnt/dfs/home --overdue 2d -- restic backup /mnt/dfs/home");
  tool.setAction(line, [run]() { return runSnapshotRun(*run); });
}

}  // namespace dfs
