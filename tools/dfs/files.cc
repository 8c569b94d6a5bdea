// The command lines of the verbs on files and on their past. tools/files does their work.

#include "tools/files/files.h"

#include "common/host/mount_note.h"
#include "common/program/command_failure.h"
#include "common/text/time_text.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/files/deputy.h"

#include <unistd.h>

#include <memory>

namespace dfs {
namespace {

enum class Effect { READS, COPIES, CHANGES };  // COPIES: only the target changes, if there is one

struct FileVerb : FileOptions {
  CLI::App* line = nullptr;
  FileStep step = nullptr;
  Effect effect = Effect::READS;
  bool lastIsTarget = false;
  std::vector<std::string> paths;
  std::string to, beforeText, modeText, minAgeText;

  void flag(const char* names, bool& value, const char* help) {
    line->add_flag(names, value, help);
  }
  CLI::Option* option(const char* names, std::string& value, const char* type, const char* help) {
    // An unset variable in a script must not mean "everything", or "in its own place".
    auto filled = [](const std::string& text) { return text.empty() ? "it is empty" : ""; };
    return line->add_option(names, value, help)->type_name(type)->check(filled);
  }
  CLI::Option* operands(const char* help) {
    return line->add_option("path", paths, help)->type_name("PLACE");
  }
  CLI::Option* offerAt() {
    return option("--at", at, "TIME",
                  "Use the state at this time: 2026-01-31T12:00, or an age like 2h");
  }
  void offerJson() { flag("--json", json, "Print JSON"); }
  void offerProgress() {
    quiet = false;
    flag("-q,--quiet", quiet, "Do not show progress");
    flag("-v,--verbose", verbose, "Print each entry on stderr");
  }
};

void readValues(FileVerb& verb) {
  if (!verb.at.empty()) verb.at = exactTime(timeCalled(verb.at));
  if (!verb.beforeText.empty())
    verb.before = std::max(timeCalled(verb.beforeText), Time{0, 1});  // zero means all
  if (!verb.modeText.empty()) {
    if (verb.modeText.size() > 4 ||
        verb.modeText.find_first_not_of("01234567") != std::string::npos) {
      failCommand(kExitUsage, verb.modeText + " is not a valid mode; use octal, like 750");
    }
    verb.mode = std::stoul(verb.modeText, nullptr, 8);
  }
  if (!verb.minAgeText.empty()) {
    verb.minAgeSec = parseDuration(verb.minAgeText);
    if (!verb.minAgeSec)
      failCommand(kExitUsage,
                  verb.minAgeText + " is not a valid duration; use a value like 0s, 15m or 2h");
  }
  if (verb.setsRule()) verb.effect = Effect::CHANGES;
}

std::vector<Operand> inOneTree(const std::vector<std::string>& words, std::vector<Place>& places) {
  // That of the first place from then on: of their mount if they share it, else the cluster's.
  auto& first = places.front();
  bool oneMount =
      std::all_of(places.begin(), places.end(), [&](auto& p) { return p.subdir == first.subdir; });
  std::vector<Operand> operands;
  for (size_t i = 0; i < places.size(); ++i) {
    if (i > 0 && !inOneCluster(places[i - 1], places[i])) {
      failCommand(
          kExitUsage,
          words[0] + " and " + words[i] +
              " are in different clusters; use `dfs get` and `dfs put` to copy between them");
    }
    if (first.top == 0) first.top = places[i].top;
    if (places[i].top != 0 && places[i].top != first.top) {
      failCommand(kExitUsage, words[0] + " and " + words[i] +
                                  " are in mounts with different rights; use cp or mv instead");
    }
    auto path = oneMount ? places[i].path : places[i].subdir + "/" + places[i].path;
    // The root of a mount and "." have no name of their own, wherever they lead.
    if (baseName(words[i]).empty() || baseName(places[i].path).empty()) path += "/.";
    operands.push_back({words[i], path});
  }
  if (!oneMount) first.subdir.clear();
  return operands;
}

bool needsDeputy(const FileVerb& verb, const std::vector<Place>& places) {
  auto& first = places.front();
  auto inFirst = [&](auto& p) { return p.device == first.device && p.bound == first.bound; };
  if (!isErrand(verb.step) || first.device == 0 || !std::ranges::all_of(places, inFirst)) {
    return false;
  }
  if (first.nameservers.front().starts_with("unix:")) return areClosedSockets(first.nameservers);
  // Over TCP a mount has deputies only if it uses a key.
  return geteuid() != 0 && access(deputySocket(first.device).c_str(), F_OK) == 0;
}

int runVerb(const Where& where, FileVerb& verb) {
  readValues(verb);
  auto words = verb.paths;
  if (words.empty()) words.push_back(defaultPlace(where));
  if (verb.lastIsTarget && words.size() < 2) failCommand(kExitUsage, "the target is missing");
  if (!verb.to.empty() && words.size() > 1)
    failCommand(kExitUsage, "--to is for one path at a time");
  if (!verb.to.empty()) words.push_back(verb.to);
  bool hasTarget = verb.lastIsTarget || !verb.to.empty();
  std::vector<Place> places;
  for (auto& word : words) {
    bool onlyRead = verb.effect == Effect::READS ||
                    (verb.effect == Effect::COPIES && hasTarget && &word != &words.back());
    places.push_back(placeIn(where, word, !onlyRead));
  }
  auto operands = inOneTree(words, places);
  bool byDeputy = needsDeputy(verb, places);
  if (byDeputy) {
    for (auto& operand : operands) operand.path.insert(0, places[0].bound);
  }
  if (hasTarget) {
    verb.target = operands.back();
    operands.pop_back();
  }
  if (byDeputy) return askDeputy(places[0].device, verb.step, verb, kj::mv(operands));
  refuseClosedSockets(places[0].nameservers);
  Remote remote(places[0].nameservers, {places[0].subdir, places[0].top},
                ("dfs " + verb.line->get_name()).c_str());
  Job job(remote, kj::mv(operands), !verb.quiet);
  auto step = [&](const Operand& operand) { return verb.step(job, verb, operand); };
  remote.run(job.each(step, verb.json));
  return job.exitCode();
}

FileVerb& addVerb(Tool& tool, CLI::App* line, FileStep step, Effect effect, const char* example) {
  auto verb = std::make_shared<FileVerb>();
  verb->line = addClusterOptions(tool, line, false);
  verb->step = step;
  verb->effect = effect;
  verb->quiet = true;
  line->footer(std::string(kPlaceForms) + "Example:\n  " + example);
  line->callback(
      [&tool, verb]() { tool.action = [&tool, verb]() { return runVerb(tool.where, *verb); }; });
  return *verb;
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
  auto trash = tool.app.add_subcommand("trash", "List, restore and purge deleted files");
  trash->require_subcommand(1);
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
  days->check(CLI::Range(0u, kKeepDaysMax));
  auto age =
      keep.option("--min-age", keep.minAgeText, "DURATION",
                  "Keep versions that existed for less than DURATION only for the grace period");
  keep.line->add_flag("--inherit", keep.inherit, "Inherit the rule of the parent directory")
      ->excludes(days, age);
  keep.offerJson();
}

}  // namespace dfs
