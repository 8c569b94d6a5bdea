// The sentences about cold data.

#include "common/text/size_text.h"
#include "nameserver/cluster/health/health.h"

namespace dfs {
namespace {

std::string shareOfStripes(size_t count, const HealthFacts& f) {
  return std::to_string(count) + " of " + std::to_string(f.stripes.counts.stripes) + " stripes";
}

template <typename Is> std::string namesOfStores(const View& view, Is is) {
  std::string names;
  for (auto& [id, node] : view.nodes) {
    if (is(id)) names += (names.empty() ? "" : ", ") + node.name;
  }
  return names;
}

void unreadableStripes(std::vector<HealthSentence>& all, const HealthFacts& f) {
  auto& survey = f.stripes;
  if (survey.counts.unavailable != 0) {
    auto names = namesOfStores(f.view, [&](NodeId id) { return survey.awaited.contains(id); });
    all.push_back({true, "STRIPES_UNAVAILABLE",
                   shareOfStripes(survey.counts.unavailable, f) + " have too few stores in service",
                   "reads and writes of their cold blocks wait",
                   "they resume when enough of these stores return: " + names,
                   "start these daemons with their data; `dfs node remove NAME --force` gives up "
                   "what depends on one",
                   0});
  }
  if (survey.counts.lostBlocks != 0) {
    all.push_back({true, "COLD_BLOCKS_LOST",
                   counted(survey.counts.lostBlocks, "cold block has", "cold blocks have") +
                       " too few good fragments",
                   "reads of these parts of files fail (Input/output error)",
                   "the remaining fragments are kept",
                   "start any store that is down; otherwise `dfs lost ls` lists the files: restore "
                   "them, or run `dfs lost rm`",
                   0});
  }
  if (survey.recovering != 0) {
    all.push_back({true, "MANIFESTS_RECOVERING",
                   "the chains of " + shareOfStripes(survey.recovering, f) +
                       " have lost their last complete replica",
                   "reads and writes of their older blocks wait",
                   "their cold blocks are being recovered from the fragments",
                   "wait; start the stores that are down, or remove those that are gone for good",
                   0});
  }
}

void weakenedStripes(std::vector<HealthSentence>& all, const HealthFacts& f) {
  auto& survey = f.stripes;
  if (survey.counts.degraded != 0) {
    auto& progress = f.moves.rebuilding;
    all.push_back({false, "STRIPES_DEGRADED",
                   shareOfStripes(survey.counts.degraded, f) + " lack fragments",
                   "their cold blocks survive fewer failures, and reads may be slower",
                   (progress.stands() ? "they need to be rebuilt: " : "they are being rebuilt: ") +
                       progress.text(),
                   wordsOf(progress.work().why).advice, progress.sinceMs()});
  }
  if (survey.unchecked != 0) {
    all.push_back({false, "STRIPES_UNCHECKED",
                   shareOfStripes(survey.unchecked, f) + " are not yet known to be complete",
                   "their cold blocks may survive fewer failures",
                   "the stores check their fragments, and rebuild what is missing",
                   "wait before you stop a store", 0});
  }
  if (survey.together != 0) {
    all.push_back({false, "FRAGMENTS_TOGETHER",
                   shareOfStripes(survey.together, f) + " have several stores on one host",
                   "their cold blocks survive the failure of fewer hosts",
                   "fragments move apart as far as stores elsewhere have room",
                   "if no data is moving, add a store on another host", 0});
  }
  if (survey.inFewZones != 0) {
    all.push_back(
        {false, "FRAGMENTS_TOGETHER",
         shareOfStripes(survey.inFewZones, f) + " have too many stores in one zone",
         "their cold blocks survive the failure of fewer zones than `dfs policy show` says",
         "fragments move apart as far as stores in other zones have room",
         "if no data is moving, start or add a store in another zone", 0});
  }
  for (auto code : survey.withoutZoneTolerance) {
    all.push_back({false, "CODE_LACKS_ZONES", "the zones are too few for the code " + code.text(),
                   "the loss of a zone would lose its cold blocks, though not replicated ones",
                   "fragments move apart once there are enough zones",
                   "add stores in another zone, or choose a code with more parity", 0, true});
  }
  if (survey.counts.badFragments != 0) {
    auto names = namesOfStores(f.view, [&](NodeId id) {
      auto store = f.registry.find(id);
      return store != nullptr && store->badFragments != 0 && !f.summaries.at(id).gone;
    });
    all.push_back(
        {false, "FRAGMENTS_BAD",
         counted(survey.counts.badFragments, "fragment fails its", "fragments fail their") +
             " checksums (" + names + ")",
         "reads use the other fragments", "the bad fragments are rebuilt from good ones",
         "check the disk of that store if it happens again", 0});
  }
}

}  // namespace

void stripeHealth(std::vector<HealthSentence>& all, const HealthFacts& facts) {
  unreadableStripes(all, facts);
  weakenedStripes(all, facts);
}

}  // namespace dfs
