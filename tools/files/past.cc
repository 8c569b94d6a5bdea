// dfs log, trash, restore and keep.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "fuse-client/paths/history.h"
#include "fuse-client/vfs/snapshots.h"
#include "tools/files/files.h"
#include "tools/restore/restore.h"

#include <filesystem>

namespace dfs {
namespace {

template <typename T> Task<T> ofPast(Job& job, kj::Promise<Outcome<T>> asked, Operand operand) {
  auto result = co_await job.remote().answered(kj::mv(asked));
  if (!result.ok()) failPast(operand.given, "", result.err());
  co_return kj::mv(*result);
}

const char* endingWord(schema::Ending ending) {
  switch (ending) {
    case schema::Ending::NONE:
      return "current";
    case schema::Ending::DELETED:
      return "deleted";
    case schema::Ending::OVERWRITTEN:
      return "overwritten";
    case schema::Ending::MOVED:
      return "moved";
    default:
      return "replaced";
  }
}

std::string destinationOf(const PastEntry& entry, const Operand& place) {
  // In the form in which the operand was typed.
  std::filesystem::path given = place.given;
  auto inTree = std::filesystem::path("/" + place.path).lexically_normal();
  if (!given.has_filename()) given = given.parent_path();
  if (!inTree.has_filename()) inTree = inTree.parent_path();
  while (inTree.has_filename() && given.filename() == inTree.filename()) {
    given = given.parent_path();
    inTree = inTree.parent_path();
  }
  return given / std::filesystem::path(entry.movedTo).lexically_relative(inTree);
}

std::string pastRecord(Job& job, const PastEntry& entry, const Operand& place) {
  JsonObject record;
  record["path"] = place.given;
  addAttributes(entry.attr, record);
  record["at"] = jsonTime(entry.at);
  record.update({{"since", jsonTime(entry.since)},
                 {"until", jsonTime(entry.until)},
                 {"state", endingWord(entry.ending)}});
  if (entry.ending != schema::Ending::NONE) record["by"] = entry.by;
  if (!entry.movedTo.empty()) record["movedTo"] = destinationOf(entry, place);
  return job.records().next(record);
}

struct Folded {
  uint64_t entries = 0;  // below it
  uint64_t bytes = 0;
};

std::map<std::string, Folded> fold(const Trash& trash, bool intoDirectories) {
  // By the paths that get a line. The directory that was asked for is not folded.
  std::set<std::string> directories;
  for (auto& [path, entry] : trash.items) {
    if (intoDirectories && entry.attr.kind == schema::Kind::DIRECTORY) directories.insert(path);
  }
  std::map<std::string, Folded> lines;
  for (auto& [path, entry] : trash.items) {
    auto end = path.find('/', 1);
    while (end != std::string::npos && !directories.contains(path.substr(0, end)))
      end = path.find('/', end + 1);
    auto& line = lines[path.substr(0, end)];
    line.entries += end != std::string::npos;
    if (entry.attr.kind == schema::Kind::FILE) line.bytes += entry.attr.size;
  }
  return lines;
}

std::string trashTable(Job& job, const Trash& trash, const Operand& operand, bool folded) {
  auto lines = fold(trash, folded);
  std::vector<Cells> rows = {{"DELETED", "BY", "SIZE", "PATH"}};
  for (auto& [path, entry] : trash.items) {
    auto line = lines.find(path);
    if (line == lines.end()) continue;
    auto [entries, bytes] = line->second;
    bool directory = entry.attr.kind == schema::Kind::DIRECTORY;
    auto name = operand.below(directory ? path + "/" : path).given;
    if (entries > 0) name += "  (" + entriesText(entries) + ")";
    auto size = directory && entries == 0 ? "" : sizeText(static_cast<double>(bytes));
    rows.push_back({localTime(entry.until), job.owners().user(entry.by), size, name});
  }
  return job.paragraph() + tableText(kj::mv(rows), 2);
}

std::string ruleText(const KeepRule& rule) {
  std::string whose = rule.inherited ? " (inherited)" : "";
  bool enforced = rule.enforced.value_or(false);
  if (enforced) whose += ", enforced by an administrator";
  if (rule.days == 0 && (enforced || rule.enforcedAbove)) return "nothing is kept" + whose;
  if (rule.days == 0)
    return "nothing is kept" + whose + "; `dfs keep DIR --days 7` enables history";
  auto text = "what is deleted or overwritten is kept for " + counted(rule.days, "day", "days");
  if (rule.minAgeSec > 0)
    text +=
        " if it existed for at least " + durationText(rule.minAgeSec) + ", else for a grace period";
  return text + whose + "; history reaches back to " + localTime(rule.since);
}

Task<std::string> restOfTrash(Job& job, std::string path) {
  auto trash = co_await trashOf(job.tree(), path, true);
  if (!trash.ok()) co_return "";
  auto left = std::count_if(trash->items.begin(), trash->items.end(),
                            [](auto& item) { return !item.entry.temporary; });
  if (left == 0) co_return "";
  co_return "; the trash still has " + entriesText(left) +
      " deleted there earlier, which --all restores";
}

KeepRule wantedRule(const FileOptions& options, const KeepRule& old) {
  bool enablesHistory =
      old.days == 0 && options.minAgeSec && !options.enforce && !old.enforced.value_or(false);
  KeepRule rule{options.days.value_or(enablesHistory ? kKeepDays : old.days),
                options.minAgeSec.value_or(old.minAgeSec), options.inherit};
  if (options.enforce || options.unenforce) rule.enforced = options.enforce;
  return rule;
}

bool hasOwnEnforcedRule(const KeepRule& rule) {
  return rule.enforced.value_or(false) && !rule.inherited;
}

std::string whyRuleIsDenied(const FileOptions& options, const KeepRule& old) {
  std::string above = old.enforcedAbove && !options.enforce
                          ? "; below an enforced rule, only another enforced rule can keep more"
                          : "";
  if (options.enforce || hasOwnEnforcedRule(old))
    return "only an administrator, on an unrestricted machine, can enforce a rule or change an "
           "enforced one" +
           above;
  if (old.enforcedAbove)
    return "a directory above has an enforced rule: the owner can keep less than that, and only "
           "an administrator more, with --enforce";
  return "only its owner sets what is kept; in a cluster that keeps nothing yet, only the owner of "
         "the root";
}

Task<void> mentionSnapshots(Job& job, Operand operand, InodeId directory) {
  auto all = co_await job.remote().answered(
      job.tree().vfs().snapshots().below(directory, job.tree().caller()));
  if (!all.ok() || all->empty()) co_return;
  job.progress().say(
      "dfs: " + operand.given + " still has " + counted(all->size(), "snapshot", "snapshots") +
      ", which the rule does not remove; see `dfs snapshot ls` and `dfs snapshot rm`");
}

Task<void> refuseIfKeepingLess(Job& job, const FileOptions& options, Operand operand,
                               HeldInode directory, KeepRule old) {
  auto& vfs = job.tree().vfs();
  auto rule = wantedRule(options, old);
  if (options.inherit) {
    auto parent = co_await job.remote().must(
        hold(job.tree().host(), vfs.lookup(directory->ino, "..")), operand.given);
    rule = co_await ofPast(job, vfs.past().keeping(parent->ino), operand);
  }
  if (old.days == 0 || (rule.days >= old.days && rule.minAgeSec <= old.minAgeSec)) co_return;
  failCommand(kExitUnsafe,
              operand.given + ": this keeps less than the present rule, by which " + ruleText(old));
}

Task<KeepRule> changeRule(Job& job, const FileOptions& options, Operand operand, InodeId directory,
                          KeepRule old) {
  if (options.unenforce && !hasOwnEnforcedRule(old)) {
    if (old.enforcedAbove)
      failCommand(kExitFailed,
                  operand.given +
                      ": the enforced rule is that of a directory above; use --no-enforce there");
    if (!options.days && !options.minAgeSec) co_return old;
  }
  auto rule = wantedRule(options, old);
  auto set = co_await job.remote().answered(
      job.tree().vfs().past().keep(directory, rule, job.tree().caller()));
  if (set.ok()) co_return kj::mv(*set);
  if (set.err() == Errno::PERM)
    failCommand(kExitDenied, operand.given + ": " + whyRuleIsDenied(options, old));
  if (set.err() == Errno::INVAL && options.inherit) {
    failCommand(kExitUsage,
                operand.given + ": the root has no parent to inherit from; --days 0 keeps nothing");
  }
  if (set.err() == Errno::NO_SPACE) {
    failCommand(kExitFailed,
                operand.given +
                    ": there is no room for another rule (a user has at most 256); --inherit drops "
                    "that of another directory, and a purge that of a deleted one");
  }
  failPast(operand.given, "", set.err());
}

}  // namespace

Task<void> listVersions(Job& job, const FileOptions& options, Operand operand) {
  auto versions =
      co_await ofPast<std::vector<PastEntry>>(job, versionsOf(job.tree(), operand.path), operand);
  std::string text;
  if (options.json) {
    for (auto& one : versions) text += pastRecord(job, one, operand);
    co_return co_await job.print(text);
  }
  std::vector<Cells> rows = {{"AT", "SIZE", "MODIFIED", "STATE"}};
  for (auto& one : versions) {
    std::string state = endingWord(one.ending);
    bool stands = one.ending == schema::Ending::NONE;
    if (!stands) state += " " + localTime(one.until) + " by " + job.owners().user(one.by);
    if (!one.movedTo.empty()) state += " to " + destinationOf(one, operand);
    auto size = one.attr.kind == schema::Kind::FILE ? sizeText(static_cast<double>(one.attr.size))
                                                    : kindWord(one.attr.kind);
    rows.push_back({exactTime(one.at), size, localTime(one.attr.mtime), state});
  }
  if (job.operands() > 1) text = job.paragraph() + shown(operand.given) + ":\n";
  co_await job.print(text + tableText(kj::mv(rows), 1));
}

Task<void> listTrash(Job& job, const FileOptions& options, Operand operand) {
  auto trash = co_await ofPast<Trash>(job, trashOf(job.tree(), operand.path, true), operand);
  std::string text;
  if (options.json) {
    for (auto& item : trash.items) text += pastRecord(job, item.entry, operand.below(item.path));
  } else if (trash.items.empty()) {
    job.progress().say(operand.given +
                       ": nothing is in the trash; `dfs keep DIR` says what is kept");
  } else {
    text = trashTable(job, trash, operand, !options.recursive);
  }
  co_await job.print(kj::mv(text));
}

Task<void> restoreFile(Job& job, const FileOptions& options, Operand operand) {
  auto place = options.target.value_or(operand);
  auto at = co_await job.remote().resolveState(operand.path, options.at);
  Restoring how{.at = at, .all = options.all};
  if (options.target) {
    how.to = "/" + place.path;
    auto spot = co_await job.remote().must(job.tree().locate(how.to, LastLink::KEEP), place.given);
    if (spot.inode)
      failCommand(kExitFailed, place.given + " already exists; use --to with a new name");
  }
  Tally tally(job, place, options.verbose ? "restored" : nullptr);
  if (!options.target) tally.restorePoliciesFirst();
  auto err = co_await tally.watch(restore(job.tree(), operand.path, how, tally));
  if (!options.target) co_await tally.restoreSettings(SettingsRestorer::Mode::APPLY, options.quiet);
  if (!options.target && (err == Errno::PERM || job.exitCode() == kExitDenied)) {
    job.progress().say(
        "cannot restore into a directory that is more permissive than the deleted one, or another "
        "user's; use --to with another path");
  }
  if (err == Errno::EXIST || err == Errno::IS_DIR || err == Errno::NOT_DIR) {
    failCommand(
        kExitFailed,
        place.given +
            ": something else is in its place; move that away, or restore --to another name");
  }
  if (err != Errno::OK) failPast(operand.given, at, err);
  JsonObject record{{"path", place.given}, {"restored", tally.entries()}};
  if (options.json) co_return co_await job.print(job.records().next(record));
  auto text = shown(place.given) + ": " + entriesText(tally.entries()) + " restored";
  if (tally.entries() == 0 && job.exitCode() == kExitOk) {
    text += namesSnapshot(at) ? "; nothing has changed since the snapshot"
                              : "; no kept version differs (writing in place creates no version)";
  }
  if (options.at.empty() && !options.target && job.exitCode() == kExitOk && tally.entries() > 1) {
    auto rest = co_await restOfTrash(job, place.path);
    text += rest;
  }
  if (!options.quiet) co_await job.print(text + "\n");
}

Task<void> purgeTrash(Job& job, const FileOptions& options, Operand operand) {
  JsonObject record{{"path", operand.given}};
  auto text = shown(operand.given) + ": ";
  if (options.yes) {
    auto done = co_await ofPast<Past::Purged>(
        job, purgePast(job.tree(), operand.path, options.before), operand);
    record.update({{"purged", done.purged}, {"denied", done.denied}});
    text += entriesText(done.purged) + " purged\n";
    if (done.purged > 0) job.succeeded();
    if (done.denied > 0) {
      job.failed(kExitDenied, operand.given + ": " + entriesText(done.denied) +
                                  " of others left; their owners or root can purge them");
    }
  } else {
    auto trash = co_await ofPast<Trash>(job, trashOf(job.tree(), operand.path, true), operand);
    uint64_t due = 0;
    for (auto& item : trash.items)
      due += options.before == Time() || item.entry.until < options.before;
    record.update({{"purged", 0}, {"inTrash", due}});
    text += "up to " + entriesText(due) +
            " in the trash, and old versions, would be removed permanently\n";
    job.endsAsPlan();
  }
  if (options.json) text = job.records().next(record);
  co_await job.print(text);
}

Task<void> keepPast(Job& job, const FileOptions& options, Operand operand) {
  // An administrator need not be root.
  if (options.enforce || options.unenforce) job.tree().followOnlyTrustedLinks();
  auto directory = co_await job.remote().must(job.tree().find(operand.path + "/"), operand.given);
  auto rule = co_await ofPast(job, job.tree().vfs().past().keeping(directory->ino), operand);
  if (options.dryRun)
    co_return co_await refuseIfKeepingLess(job, options, operand, directory, rule);
  if (options.setsRule()) rule = co_await changeRule(job, options, operand, directory->ino, rule);
  if (options.enforce) co_await mentionSnapshots(job, operand, directory->ino);
  if (!options.json)
    co_return co_await job.print(shown(operand.given) + ": " + ruleText(rule) + "\n");
  JsonObject record{{"path", operand.given}, {"days", rule.days}};
  record.update({{"minAgeSec", rule.minAgeSec},
                 {"inherited", rule.inherited},
                 {"since", jsonTime(rule.since)},
                 {"enforced", rule.enforced.value_or(false)}});
  co_await job.print(job.records().next(record));
}

}  // namespace dfs
