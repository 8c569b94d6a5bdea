// dfs set-aside: lists, extracts and drops the versions that stores keep after a power failure (C17, B14).

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/set_aside_versions.h"
#include "tools/files/report.h"

#include <iostream>
#include <memory>

namespace dfs {
namespace {

struct SetAsideOptions {
  std::string only, directory;
  bool json = false, yes = false, blocks = false;
};

void printSetAside(const SetAsideSurvey& survey, bool json) {
  JsonList list;
  if (!json && !survey.stores.empty())
    std::cout << "STATE        STORE               OFFSET  PATH\n";
  for (const auto& of : survey.stores) {
    for (const auto& version : of.versions) {
      const auto* state = version.isRolledBack ? "rolled-back" : "set-aside";
      for (const auto& place :
           version.places.empty() ? std::vector<VersionPlace>(1) : version.places) {
        if (json) {
          JsonObject record;
          record.update({{"state", state}, {"store", of.store.name}, {"path", place.path}});
          record.update({{"ino", place.ino.value}, {"offset", place.offset}});
          record["block"] = blockFileName(version);
          std::cout << list.next(record);
          continue;
        }
        std::cout << alignLeft(state, 13) << alignLeft(shown(of.store.name), 12)
                  << alignRight(std::to_string(place.offset), 14) << "  "
                  << (place.path.empty() ? "(in no live file)" : shown(place.path)) << "\n";
      }
    }
  }
  std::cout << (json ? list.end() : "") << std::flush;
}

size_t leaveOut(SetAsideSurvey& survey, bool SetAsideVersion::*flag) {
  size_t count = 0;
  for (auto& of : survey.stores)
    count += std::erase_if(of.versions, [flag](auto& version) { return version.*flag; });
  std::erase_if(survey.stores, [](auto& of) { return of.versions.empty(); });
  return count;
}

int sayWhatIsUnknown(const SetAsideSurvey& survey) {
  if (survey.stores.empty()) std::cerr << "no version is set aside\n";
  for (const auto& name : survey.down) std::cerr << shown(name) << " is down, and was not asked\n";
  for (const auto& name : survey.silent) std::cerr << "dfs: no answer from " << shown(name) << "\n";
  return survey.silent.empty() ? kExitOk : kExitPartial;
}

int listSetAside(const Where& where, const SetAsideOptions& options) {
  ClusterClient cluster(where);
  auto survey = surveySetAside(cluster, options.only);
  printSetAside(survey, options.json);
  return sayWhatIsUnknown(survey);
}

int extractSurveyed(const Where& where, const SetAsideOptions& options) {
  SetAsideSurvey survey;
  {
    // It ends before the extraction makes its own event loop.
    ClusterClient cluster(where);
    survey = surveySetAside(cluster, options.only);
  }
  leaveOut(survey, &SetAsideVersion::isRolledBack);
  auto code = sayWhatIsUnknown(survey);
  if (survey.stores.empty()) return code == kExitOk ? kExitNotFound : code;
  bool isComplete =
      extractSetAside(findNameservers(where), survey, options.directory, options.blocks);
  return isComplete ? code : kExitPartial;
}

void dropAt(ClusterClient& cluster, const StoreVersions& of) {
  auto admin = cluster.store(of.store).adminRequest().send().getAdmin();
  constexpr size_t kDroppedAtOnce = 256;
  for (size_t from = 0; from < of.versions.size(); from += kDroppedAtOnce) {
    auto request = admin.dropSetAsideRequest();
    auto list = request.initVersions(std::min(kDroppedAtOnce, of.versions.size() - from));
    for (uint32_t i = 0; i < list.size(); ++i) of.versions[from + i].toWire(list[i]);
    if (cluster.ask(request.send()).getErr() != Errno::OK)
      failCommand(kExitFailed, of.store.name + " cannot drop its versions: check its disk");
  }
}

int dropSetAside(const Where& where, const SetAsideOptions& options) {
  ClusterClient cluster(where);
  auto survey = surveySetAside(cluster, options.only);
  auto code = sayWhatIsUnknown(survey);
  if (auto shared = leaveOut(survey, &SetAsideVersion::hasOtherPlaces)) {
    std::cerr << "dfs: " << counted(shared, "version stays", "versions stay")
              << ", since files outside " << shown(options.only) << " share these blocks\n";
    code = kExitPartial;
  }
  printSetAside(survey, false);
  if (survey.stores.empty()) return code;
  if (!options.yes && !isOnTerminal()) {
    sayPlanOnly();
    return code;
  }
  if (!options.yes) confirm("Drop these versions permanently?");
  size_t dropped = 0;
  for (const auto& of : survey.stores) {
    dropAt(cluster, of);
    dropped += of.versions.size();
  }
  std::cout << "dropped " << counted(dropped, "version", "versions") << "\n";
  return code;
}

}  // namespace

void addSetAside(Tool& tool) {
  auto family = tool.addFamily("set-aside",
                               "List, extract or drop other versions kept after a power failure");
  family->footer(
      "Example:\n"
      "  dfs set-aside ls; dfs set-aside extract /root/versions; dfs set-aside drop --yes");
  auto options = std::make_shared<SetAsideOptions>();
  auto add = [&](const char* name, const char* help, auto run) {
    auto verb = addClusterOptions(tool, family->add_subcommand(name, help), false);
    // An unset variable in a script must not mean the whole cluster.
    verb->add_option("--only", options->only, "Only this file or directory, as `ls` shows paths")
        ->type_name("PATH")
        ->check([](const std::string& text) {
          return text.starts_with('/') ? "" : "it must begin with /, the cluster's root";
        });
    tool.setAction(verb, [&tool, options, run]() { return run(tool.where, *options); });
    return verb;
  };
  add("ls", "List the files of which another version may have been synced", listSetAside)
      ->add_flag("--json", options->json, "Print JSON");
  auto extract =
      add("extract", "Write the files, with the set-aside bytes in them, to a local directory",
          extractSurveyed);
  extract->add_option("dir", options->directory, "A new directory")->type_name("DIR")->required();
  extract->add_flag("--blocks", options->blocks, "Write only the blocks, not the whole files");
  add("drop", "Delete the set-aside versions, and end what status says of them", dropSetAside)
      ->add_flag("-y,--yes", options->yes, "Proceed; without this it asks, or only shows the plan");
}

}  // namespace dfs
