// dfs fsck: its options, steps and exit codes.

#include "common/program/command_failure.h"
#include "tools/admin/confirmation.h"
#include "tools/fsck/output.h"
#include "tools/fsck/repair.h"
#include "tools/fsck/scan.h"

#include <kj/debug.h>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

// fsck(8)
constexpr int kFsckOk = 0;
constexpr int kFsckCorrected = 1;
constexpr int kFsckErrorsLeft = 4;
constexpr int kFsckFailed = 8;

struct Output {
  bool json = false;
  bool verbose = false;
  bool repair = false, yes = false, discardKept = false;
};

int report(ClusterClient& cluster, const fsck::Checked& checked, const Output& output) {
  auto describe = [&](const fsck::Problem& problem) { return fsck::textOf(cluster, problem); };
  if (output.json) {
    fsck::printJson(std::cout, checked, describe, output.repair && !output.yes);
  } else {
    fsck::printText(std::cout, checked, describe, output.verbose);
  }
  return checked.count(fsck::Severity::ERROR) > 0 ? kFsckErrorsLeft : kFsckOk;
}

int run(const Where& where, const Output& output) {
  ClusterClient cluster(where);
  auto& out = output.json ? std::cerr : std::cout;
  if (output.repair && output.yes) {
    auto bad = fsck::readAllCopies(cluster);
    out << bad.replicas << " replicas ";
    if (bad.fragments != 0) out << "and " << bad.fragments << " fragments ";
    out << "were found bad in the full read\n";
  }
  auto checked = fsck::check(cluster);
  if (!output.repair) return report(cluster, checked, output);
  auto repairs = fsck::planRepairs(checked, output.discardKept);
  if (!output.yes) {
    auto code = report(cluster, checked, output);
    out << "plan: every replica is read, and bad ones are replaced; " << repairs.text() << "\n";
    sayPlanOnly(output.json);
    return code;
  }
  out << repairs.text() << "\n";
  fsck::repair(cluster, checked.picture.view, repairs);
  auto code = report(cluster, fsck::check(cluster), output);
  return code == kFsckOk && checked.count(fsck::Severity::ERROR) != 0 ? kFsckCorrected : code;
}

}  // namespace

void addFsck(Tool& tool) {
  auto output = std::make_shared<Output>();
  auto verb = addClusterOptions(
      tool, tool.app.add_subcommand("fsck", "Check metadata and stored blocks for consistency"),
      true);
  verb->add_flag("--json", output->json, "Print JSON");
  verb->add_flag("-v,--verbose", output->verbose,
                 "List each affected block and its file, not only totals");
  auto repairing = verb->add_flag(
      "--repair", output->repair,
      "Read all replicas and fragments, rebuild bad and missing ones, delete unreferenced blocks");
  verb->add_flag("-y,--yes", output->yes, "Proceed; without this only the plan is shown")
      ->needs(repairing);
  verb->add_flag("--discard-kept", output->discardKept,
                 "Also delete the blocks kept since the metadata was restored")
      ->needs(repairing);
  verb->footer(
      "Read-only without --repair; the cluster stays online. A missing replica or an unreferenced "
      "block is a warning; lost or differing data is an error.\n"
      "Exit codes as for fsck(8): 0 no errors, 1 errors were corrected, 4 errors, 8 the check "
      "itself failed.\n"
      "Example:\n"
      "  dfs fsck /mnt/dfs");
  tool.setAction(verb, [&tool, output]() {
    int code = kFsckFailed;
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { code = run(tool.where, *output); })) {
      std::cerr << "dfs: " << sentenceOfFailure(*e) << "\n";
      return kFsckFailed;
    }
    return code;
  });
}

}  // namespace dfs
