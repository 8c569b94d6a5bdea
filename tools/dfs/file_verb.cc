#include "tools/dfs/file_verb.h"

#include "common/host/mount_note.h"
#include "common/program/command_failure.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"
#include "tools/files/deputy.h"

#include <unistd.h>

#include <memory>

namespace dfs {
namespace {

void readValues(FileVerb& verb) {
  if (verb.prepare) verb.prepare();
  if (!verb.directory.empty()) verb.paths = {verb.directory};
  if (!verb.at.empty()) verb.at = stateCalled(verb.at);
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
    verb.minAgeSec = durationCalled("--min-age", verb.minAgeText);
    if (!verb.minAgeSec)
      failCommand(kExitUsage,
                  verb.minAgeText + " is not a valid duration; use a value like 0s, 15m or 2h");
  }
  if (verb.setsRule() || verb.keep) verb.effect = Effect::CHANGES;
  if (verb.dryRun) verb.effect = Effect::READS;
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
  // Over TCP root's mount has deputies only if it uses a key.
  return geteuid() != 0 && first.owner == 0 &&
         access(deputySocket(first.device).c_str(), F_OK) == 0;
}

int runSteps(const Where& where, FileVerb& verb) {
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
                ("dfs " + commandName(*verb.line)).c_str());
  if (verb.effect != Effect::READS) remote.tree().prepareForChanges();
  Job job(remote, kj::mv(operands), !verb.quiet);
  auto step = [&](const Operand& operand) { return verb.step(job, verb, operand); };
  remote.run(job.each(step, verb.json));
  return job.exitCode();
}

int runVerb(const Where& where, FileVerb& verb) {
  readValues(verb);
  if (verb.questionIfUnsafe != nullptr) {
    // In two runs, because a deputy has no terminal.
    auto trial = verb;
    trial.dryRun = true;
    trial.json = false;
    auto code = runSteps(where, trial);
    if (code != kExitOk && code != kExitUnsafe && code != kExitPartial) return code;
    if (code != kExitOk) confirm(verb.questionIfUnsafe);
  }
  return runSteps(where, verb);
}

}  // namespace

FileVerb& addVerb(Tool& tool, CLI::App* line, FileStep step, Effect effect, const char* example) {
  auto verb = std::make_shared<FileVerb>();
  verb->line = addClusterOptions(tool, line, false);
  verb->step = step;
  verb->effect = effect;
  verb->quiet = true;
  line->footer(std::string(kPlaceForms) + "Example:\n  " + example);
  tool.setAction(line, [&tool, verb]() { return runVerb(tool.where, *verb); });
  return *verb;
}

}  // namespace dfs
