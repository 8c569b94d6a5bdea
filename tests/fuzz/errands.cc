// What any user of a machine can send to the privileged helper. An input is the bytes on its socket.

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tests/fuzz/fuzzing.h"
#include "tools/files/errand.h"

#include <cstdlib>

// The parser needs only the addresses of the steps. The real ones would bring the client library along.
#define DFS_UNCALLED_STEP(name)                                  \
  dfs::Task<void> dfs::name(Job&, const FileOptions&, Operand) { \
    abort();                                                     \
  }
// NOLINTBEGIN(performance-unnecessary-value-param)
DFS_UNCALLED_STEP(listFiles)
DFS_UNCALLED_STEP(describeFile)
DFS_UNCALLED_STEP(printFile)
DFS_UNCALLED_STEP(watchTree)
DFS_UNCALLED_STEP(listVersions)
DFS_UNCALLED_STEP(listTrash)
DFS_UNCALLED_STEP(restoreFile)
DFS_UNCALLED_STEP(purgeTrash)
DFS_UNCALLED_STEP(keepPast)
DFS_UNCALLED_STEP(showUsage)
DFS_UNCALLED_STEP(setQuota)
DFS_UNCALLED_STEP(showQuota)
DFS_UNCALLED_STEP(listQuotas)
DFS_UNCALLED_STEP(listSnapshots)
DFS_UNCALLED_STEP(takeSnapshot)
DFS_UNCALLED_STEP(deleteSnapshot)
DFS_UNCALLED_STEP(revertToSnapshot)
DFS_UNCALLED_STEP(scheduleSnapshots)
DFS_UNCALLED_STEP(holdSnapshot)
DFS_UNCALLED_STEP(releaseSnapshot)
DFS_UNCALLED_STEP(diffSnapshots)
DFS_UNCALLED_STEP(setPolicy)
DFS_UNCALLED_STEP(showPolicy)
DFS_UNCALLED_STEP(listPolicies)
DFS_UNCALLED_STEP(removePolicy)
DFS_UNCALLED_STEP(applyPolicies)
DFS_UNCALLED_STEP(awaitPolicies)
// NOLINTEND(performance-unnecessary-value-param)

namespace dfs::fuzz {
namespace {

void runErrands(std::string_view input, kj::WaitScope&) {
  Errand errand;
  KJ_IF_MAYBE(e, failureOf([&]() { errand = decodeErrand(std::string(input)); })) {
    verify(exitCodeOf(*e) == kExitUsage, "a bad errand is a usage error");
    return;
  }
  auto& zone = errand.zone;
  verify(isErrand(errand.step), "the step is one that a deputy does");
  verify(!zone.starts_with('/') && !zone.starts_with(':') && zone.find("..") == zone.npos,
         "the time zone names no file");
  verify(errand.options.days.value_or(0) <= kKeepDaysMax, "the days are within their limit");
  auto bytes = encodeErrand(errand);
  verify(bytes.size() <= input.size(), "an errand is no larger than its input");
  auto again = decodeErrand(bytes);
  verify(again.changes() == errand.changes() && encodeErrand(again) == bytes,
         "an errand survives a round trip");
}

Seeds errandSeeds(kj::WaitScope&) {
  Errand plain;
  plain.step = listFiles;
  plain.operands = {{"a", "/a"}};
  Errand full = plain;
  full.step = restoreFile;
  full.operands.push_back({"../b", "/b"});
  full.umask = 022;
  full.zone = "Europe/Berlin";
  full.options.at = "2026-01-31T12:00:00Z";
  full.options.target = Operand{"c", "/c"};
  full.options.before = {1'769'860'800, 5};
  full.options.days = 30;
  full.options.minAgeSec = 60;
  return {encodeErrand(plain), encodeErrand(full)};
}

}  // namespace

const FuzzTarget kErrands{"errands", runErrands, errandSeeds};

}  // namespace dfs::fuzz
