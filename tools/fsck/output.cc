#include "tools/fsck/output.h"

#include "common/text/name_text.h"
#include "tools/admin/confirmation.h"

#include <nlohmann/json.hpp>
#include <ostream>

namespace dfs::fsck {
namespace {

const char* labelOf(Severity severity) {
  if (severity == Severity::NOTE) return "note, history only";
  return severity == Severity::ERROR ? "error" : "warning";
}

}  // namespace

void printText(std::ostream& out, const Checked& checked, const Describe& describe, bool verbose) {
  std::map<std::pair<Severity, std::string>, std::vector<const Problem*>> causes;
  for (auto& [key, p] : checked.problems)
    causes[{p.severity, p.block == BlockId() ? p.one : p.many}].push_back(&p);
  for (auto& [cause, all] : causes) {
    auto label = labelOf(cause.first);
    if (verbose || all.size() == 1 || all[0]->block == BlockId()) {
      for (auto problem : all) out << label << ": " << shown(describe(*problem)) << "\n";
    } else {
      out << label << ": " << all.size() << " blocks " << shown(cause.second)
          << (all[0]->ino == 0 ? "" : "; --verbose lists their files") << "\n";
    }
  }
  out << checked.inodes << " inodes, " << checked.rows << " blocks referenced, "
      << checked.picture.stores.size() << " stores: " << checked.count(Severity::ERROR)
      << " errors, " << checked.count(Severity::WARNING) << " warnings\n";
}

void printJson(std::ostream& out, const Checked& checked, const Describe& describe, bool planOnly) {
  auto problems = nlohmann::json::array(), notes = nlohmann::json::array();
  for (auto& [key, problem] : checked.problems) {
    if (problem.severity == Severity::NOTE) {
      notes.push_back(describe(problem));
    } else {
      problems.push_back({{"severity", labelOf(problem.severity)}, {"text", describe(problem)}});
    }
  }
  nlohmann::json all = {{"schema", 1},
                        {"inodes", checked.inodes},
                        {"rows", checked.rows},
                        {"errors", checked.count(Severity::ERROR)},
                        {"warnings", checked.count(Severity::WARNING)},
                        {"problems", problems},
                        {"notes", notes}};
  if (planOnly) all.update({{"planOnly", true}, {"message", kPlanOnly}});
  out << dumped(std::move(all)) << "\n";
}

}  // namespace dfs::fsck
