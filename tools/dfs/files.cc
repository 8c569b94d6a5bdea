// The command lines of the verbs on files and on their past. tools/files does their work.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/file_verb.h"
#include "tools/files/watch.h"

namespace dfs {
namespace {

std::string inDays(const std::string& word) {
  // "30d" and "2w" become numbers. Anything else is left to the option's own check.
  constexpr uint64_t kDaySec = 86'400;
  auto seconds = parseDuration(word);
  bool hasUnit = word.find_first_not_of("0123456789 ") != std::string::npos;
  return hasUnit && seconds && *seconds % kDaySec == 0 ? std::to_string(*seconds / kDaySec) : word;
}

void addReading(Tool& tool) {
  auto& ls = addVerb(tool, tool.app.add_subcommand("ls", "List directories, without a mount"),
                     listFiles, Effect::READS, "dfs ls -l host1:7400:/home --at 2h");
  ls.operands("Directories or files");
  ls.flag("-l,--long", ls.longForm, "Show mode, owner, size and time");
  ls.flag("-a,--all", ls.all, "Include names that begin with a dot");
  ls.flag("-R,--recursive", ls.recursive, "List subdirectories recursively");
  ls.flag("-d,--directory", ls.itself, "List a directory itself, not its contents");
  ls.flag("-H,--human-readable", ls.human, "Show sizes like 1.5 GiB");
  ls.flag("-t", ls.byTime, "Sort by time, newest first");
  ls.flag("-S", ls.bySize, "Sort by size, largest first");
  ls.offerAt();
  ls.offerJson();

  auto& cat = addVerb(tool, tool.app.add_subcommand("cat", "Print files, without a mount"),
                      printFile, Effect::READS, "dfs cat host1:7400:/notes.txt");
  cat.operands("Files")->required();
  cat.offerAt();

  auto& info =
      addVerb(tool, tool.app.add_subcommand("info", "Show file attributes, without a mount"),
              describeFile, Effect::READS, "dfs info host1:7400:/iso/big.iso");
  info.operands("Files or directories")->required();
  info.offerAt();
  info.offerJson();
}

void addWatch(Tool& tool) {
  auto& watch = addVerb(
      tool,
      tool.app.add_subcommand("watch", "Print the changes in a directory tree as they happen"),
      watchTree, Effect::READS, "dfs watch /mnt/dfs/inbox --json");
  watch.oneDirectory();
  watch.option("--since", watch.since, "CURSOR", "Resume after the event with this cursor");
  watch.flag("--once", watch.once, "Print what has happened since the cursor, and exit");
  watch.flag("--cursors", watch.cursors, "Begin each line with its cursor");
  watch.flag("--json", watch.json, "Print a JSON object on each line");
  watch.prepare = [&watch]() {
    if (!watch.since.empty() && !parseCursor(watch.since))
      failCommand(
          kExitUsage,
          watch.since +
              " is not a cursor; use one that `dfs watch --json` or `--cursors` has printed");
  };
}

void offerTarget(FileVerb& verb) {
  verb.operands("The sources, then the target")->required();
  verb.lastIsTarget = true;
  verb.flag("-f,--force", verb.force, "Replace a file even if it is not writable");
  verb.flag("-n,--no-clobber", verb.noClobber, "Do not overwrite existing files");
  verb.flag("-T,--no-target-directory", verb.exactTarget,
            "Treat the target as the new name, even if it is a directory");
  verb.offerProgress();
}

void addChanging(Tool& tool) {
  auto& cp = addVerb(
      tool, tool.app.add_subcommand("cp", "Copy files within a cluster, sharing their blocks"),
      copyFile, Effect::COPIES, "dfs cp -rp host1:7400:/data host1:7400:/data.copy");
  offerTarget(cp);
  cp.flag("-r,-R,--recursive", cp.recursive, "Copy directories recursively");
  cp.flag("-p,--preserve", cp.preserve,
          "Preserve times, modes, ACLs, extended attributes, hard links, and owners if permitted");
  cp.line->add_flag_callback(
      "-a,--archive", [&cp]() { cp.recursive = cp.preserve = true; }, "Same as -rp");
  cp.offerAt();

  offerTarget(addVerb(tool, tool.app.add_subcommand("mv", "Move or rename files, without a mount"),
                      moveFile, Effect::CHANGES,
                      "dfs mv --nameserver host1:7400 /in/a /in/b /done"));

  auto& rm = addVerb(tool, tool.app.add_subcommand("rm", "Remove files, without a mount"),
                     removeFile, Effect::CHANGES, "dfs rm -r host1:7400:/scratch/run7");
  rm.operands("Files or directories to remove")->required();
  rm.flag("-r,-R,--recursive", rm.recursive, "Remove directories recursively");
  rm.flag("-d,--dir", rm.emptyDirectories, "Remove empty directories");
  rm.flag("-f,--force", rm.force, "Ignore missing files");
  rm.offerProgress();

  auto& mk = addVerb(tool, tool.app.add_subcommand("mkdir", "Create directories, without a mount"),
                     makeDirectory, Effect::CHANGES, "dfs mkdir -p host1:7400:/projects/new");
  mk.operands("Directories to create")->required();
  mk.flag("-p,--parents", mk.parents,
          "Create missing parents; an existing directory is not an error");
  mk.option("-m,--mode", mk.modeText, "MODE", "Mode in octal; the umask does not apply");
}

void offerRestoring(FileVerb& verb) {
  verb.operands("Original paths of the files or directories")->required();
  verb.option("--to", verb.to, "PLACE", "Restore to this new path instead");
  verb.offerProgress();
  verb.offerJson();
}

void addTrash(Tool& tool) {
  auto trash = tool.addFamily("trash", "List, restore and purge deleted files");
  auto& ls = addVerb(tool, trash->add_subcommand("ls", "List deleted files, newest first"),
                     listTrash, Effect::READS, "dfs trash ls /mnt/dfs/home/ann");
  ls.operands("Paths to search, including everything below them");
  ls.flag("-R,--recursive", ls.recursive, "List every entry of a deleted directory");
  ls.offerJson();

  auto& back =
      addVerb(tool, trash->add_subcommand("restore", "Restore deleted files and directories"),
              restoreFile, Effect::COPIES, "dfs trash restore /mnt/dfs/home/ann/thesis");
  offerRestoring(back);
  back.flag("--all", back.all,
            "Restore everything in the trash there, not only the latest deletion");

  auto& purge = addVerb(
      tool, trash->add_subcommand("purge", "Permanently remove deleted files and old versions"),
      purgeTrash, Effect::CHANGES, "dfs trash purge /mnt/dfs/scratch --before 2d --yes");
  purge.operands("Paths to search, including everything below them")->required();
  purge.option("--before", purge.beforeText, "TIME",
               "Purge only what was deleted or overwritten before this time");
  purge.flag("-y,--yes", purge.yes, "Proceed; without this only the plan is shown");
  purge.offerJson();
}

}  // namespace

void addFiles(Tool& tool) {
  addReading(tool);
  addChanging(tool);
  addWatch(tool);
}

void addPast(Tool& tool) {
  addTrash(tool);
  auto& log = addVerb(tool, tool.app.add_subcommand("log", "List the versions of a file"),
                      listVersions, Effect::READS, "dfs log /mnt/dfs/notes.txt");
  log.operands("Files, including deleted ones")->required();
  log.offerJson();

  auto& back = addVerb(
      tool,
      tool.app.add_subcommand("restore", "Restore a file or directory tree to an earlier state"),
      restoreFile, Effect::COPIES,
      "dfs restore /mnt/dfs/notes.txt --at 2h --to /mnt/dfs/notes.old");
  offerRestoring(back);
  back.offerAt()->required();

  auto& keep = addVerb(
      tool, tool.app.add_subcommand("keep", "Show or set how long a directory's history is kept"),
      keepPast, Effect::READS, "dfs keep /mnt/dfs/home --days 30");
  keep.operands("Directories")->required();
  auto days = keep.line->add_option_function<uint32_t>(
      "--days", [&keep](uint32_t n) { keep.days = n; }, "Retention in days; 0 keeps nothing");
  days->transform(inDays)->check(CLI::Range(0u, kKeepDaysMax));
  auto age =
      keep.option("--min-age", keep.minAgeText, "DURATION",
                  "Keep versions that existed for less than DURATION only for the grace period");
  auto enforce = keep.line->add_flag("--enforce", keep.enforce,
                                     "Forbid longer rules and users' snapshots below it");
  auto unenforce =
      keep.line->add_flag("--no-enforce", keep.unenforce, "Allow them again")->excludes(enforce);
  keep.line->add_flag("--inherit", keep.inherit, "Inherit the rule of the parent directory")
      ->excludes(days, age, enforce, unenforce);
  keep.flag("-y,--yes", keep.yes, "Do not ask first on a terminal");
  keep.offerJson();
  keep.prepare = [&keep]() {
    bool mayKeepLess = keep.days || keep.inherit || !keep.minAgeText.empty();
    if (mayKeepLess && !keep.yes && isTypedOnTerminal())
      keep.questionIfUnsafe = "Drop the history that the new rule does not keep?";
  };
}

}  // namespace dfs
