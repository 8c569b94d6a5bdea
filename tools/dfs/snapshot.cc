// The command line of dfs snapshot.

#include "common/program/command_failure.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/file_verb.h"

#include <unistd.h>
#include <memory>

namespace dfs {
namespace {

void offerSnapshot(FileVerb& verb) {
  verb.oneDirectory();
  verb.option("name", verb.snapshot, "NAME", "The snapshot's name")->required();
  verb.offerJson();
}

void readInterval(const std::string& every, FileOptions& options) {
  if (every.empty()) return;
  options.everySec = intervalCalled(every);
  if (!options.keep) failCommand(kExitUsage, "--every requires --keep or --off");
}

void offerDiff(FileVerb& verb) {
  verb.oneDirectory();
  verb.option("from", verb.snapshot, "A", "A snapshot that contains the directory")->required();
  verb.option("to", verb.otherSnapshot, "B", "Another one, usually newer")->required();
  verb.offerJson();
  verb.line->add_flag("-0,--null", verb.nulTerminated, "End each field with NUL; escape nothing")
      ->excludes("--json");
  verb.line->footer(
      "Each line is + (created), - (removed), M (changed) or R (renamed), a tab, and a path from\n"
      "DIR; after R, the old path, a tab and the new one.\n\n" +
      verb.line->get_footer());
}

void offerSchedule(FileVerb& verb) {
  auto interval = std::make_shared<std::string>();
  verb.oneDirectory();
  auto every = verb.option("--every", *interval, "DURATION", "The interval, like 15m, 1h or 7d");
  auto keep = verb.line->add_option_function<uint32_t>(
      "--keep", [&verb](uint32_t n) { verb.keep = n; }, "How many of its snapshots to keep");
  keep->check(CLI::Range(1U, kScheduleKeepMax))->needs(every);
  auto off = verb.line->add_flag_callback(
      "--off", [&verb]() { verb.keep = 0; }, "End the schedule of --every, or all; snapshots stay");
  off->excludes(keep);
  auto owner = std::make_shared<std::string>();
  verb.option("--owner", *owner, "USER", "As root, set it in the name of the directory's owner")
      ->needs(keep);
  verb.offerJson();
  verb.prepare = [&verb, interval, owner]() {
    readInterval(*interval, verb);
    if (owner->empty()) return;
    if (geteuid() != 0) failCommand(kExitDenied, "only root can set a schedule for another user");
    verb.owner = userCalled(*owner);
  };
}

}  // namespace

void addSnapshot(Tool& tool) {
  auto snapshot = tool.addFamily("snapshot", "Create, restore and schedule snapshots");
  snapshot->footer(
      "Example:\n  dfs snapshot create /mnt/dfs/db before-upgrade\n"
      "  ls /mnt/dfs/db/.snap/before-upgrade");

  auto& create =
      addVerb(tool, snapshot->add_subcommand("create", "Take an atomic snapshot of a directory"),
              takeSnapshot, Effect::CHANGES, "dfs snapshot create /mnt/dfs/db before-upgrade");
  offerSnapshot(create);
  create.prepare = [&create]() {
    if (isSnapshotName(create.snapshot)) return;
    failCommand(kExitUsage, create.snapshot +
                                " is not a valid snapshot name; use a file name that is not a time "
                                "or an age, like daily-2026-01-31");
  };

  auto& ls = addVerb(tool, snapshot->add_subcommand("ls", "List snapshots, oldest first"),
                     listSnapshots, Effect::READS, "dfs snapshot ls /mnt/dfs");
  ls.operands("Directories to search, including everything below them");
  ls.offerJson();
  ls.line->footer(
      "HELD is the data that no file, history or newer snapshot uses. It is measured in the\n"
      "background; until then, a block of 4 MiB counts whole even if only 4 KiB were "
      "overwritten.\n\n" +
      ls.line->get_footer());

  auto& rm = addVerb(tool, snapshot->add_subcommand("rm", "Permanently remove a snapshot"),
                     deleteSnapshot, Effect::CHANGES, "dfs snapshot rm /mnt/dfs/db before-upgrade");
  offerSnapshot(rm);
  rm.flag("-f,--force", rm.force, "Also if it is in use; copies from it then fail");
  rm.flag("-y,--yes", rm.yes, "Do not ask first on a terminal");
  rm.prepare = [&rm]() {
    if (!rm.yes && !rm.force && isTypedOnTerminal())
      confirm("Data that only the snapshot " + rm.snapshot + " has will be lost. Remove it?");
  };

  offerSnapshot(addVerb(tool, snapshot->add_subcommand("hold", "Protect a snapshot from removal"),
                        holdSnapshot, Effect::CHANGES,
                        "dfs snapshot hold /mnt/dfs/db before-upgrade"));
  offerSnapshot(addVerb(tool, snapshot->add_subcommand("release", "End the hold on a snapshot"),
                        releaseSnapshot, Effect::CHANGES,
                        "dfs snapshot release /mnt/dfs/db before-upgrade"));

  offerDiff(
      addVerb(tool, snapshot->add_subcommand("diff", "List what differs between two snapshots"),
              diffSnapshots, Effect::READS, "dfs snapshot diff /mnt/dfs/home monday tuesday"));

  auto& back = addVerb(
      tool,
      snapshot->add_subcommand("restore", "Roll a directory back; newer files go to the trash"),
      revertToSnapshot, Effect::COPIES,
      "dfs snapshot restore /mnt/dfs/db before-upgrade --to /mnt/dfs/db.old");
  offerSnapshot(back);
  back.option("--to", back.to, "PLACE", "Restore into this new or empty directory instead");
  back.flag("-n,--dry-run", back.dryRun, "List what would change, and change nothing");
  back.flag("-f,--force", back.force, "If the name is ambiguous, use the nearest snapshot");
  back.offerProgress();

  offerSchedule(addVerb(tool,
                        snapshot->add_subcommand("schedule", "Show or set automatic snapshots"),
                        scheduleSnapshots, Effect::READS,
                        "dfs snapshot schedule /mnt/dfs/home --every 1h --keep 24"));
  addSnapshotRun(tool, *snapshot);

  addVerb(tool,
          tool.app.add_subcommand("settings",
                                  "Print quotas, policies, schedules and retention as a script"),
          exportSettings, Effect::READS, "dfs settings /mnt/dfs/home > settings.sh")
      .oneDirectory();
}

}  // namespace dfs
