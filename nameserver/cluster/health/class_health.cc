// The sentences about storage classes.

#include "common/text/size_text.h"
#include "nameserver/cluster/capacity.h"
#include "nameserver/cluster/class_assignment.h"
#include "nameserver/cluster/health/health.h"
#include "nameserver/cluster/placement.h"

namespace dfs {
namespace {

void offerClasses(std::vector<HealthSentence>& all, const HealthFacts& f) {
  if (f.pools.settings().usesClasses) return;
  auto then = f.pools.withClasses();
  if (then.of({}).size() < 2) return;
  auto bytes = assignClasses(f.view, f.view.chains, f.summaries, then).bytesToMove;
  all.push_back({false, "CLASSES_OFF", "the cluster has SSDs and hard disks, and treats them alike",
                 "small files wait for hard disks", "no data moves until you decide",
                 "to keep new small files on SSDs, which first moves " +
                     sizeText(static_cast<double>(bytes)) + ": dfs classes on",
                 0, true});
}

void mismatchedChains(std::vector<HealthSentence>& all, const HealthFacts& f, StorageClass wanted) {
  size_t chains = 0;
  uint64_t bytes = 0;
  auto stores = storesOfClass(f.view, wanted);
  for (auto& [id, chain] : f.view.chains) {
    if (chain.pool.storageClass != wanted) continue;
    auto outside = membersOutside(chain, stores);
    auto held = outside == 0 ? 0 : outside * bytesOf(chain, f.summaries);
    chains += held != 0;
    bytes += held;
  }
  // Without stores of that class there is nothing to wait for.
  if (chains == 0 || f.pools.domains(wanted).stores == 0) return;
  std::string name = className(wanted);
  all.push_back({false, "CLASS_MISMATCH",
                 sizeText(static_cast<double>(bytes)) + " in " + std::to_string(chains) + " " +
                     name + " chains is on stores of the other class",
                 "redundancy is not affected",
                 "it moves as far as " + name + " stores on enough hosts have room",
                 "if no data is moving, add an " + name + " store", 0, true});
}

void fullClass(std::vector<HealthSentence>& all, const HealthFacts& f, StorageClass storageClass) {
  auto space = classSpace(f.view, f.registry, f.pools, storageClass);
  if (space.bytesFree >= space.bytes / kBackgroundShare) return;
  std::string name = className(storageClass);
  all.push_back(
      {false, "CLASS_FULL",
       "the " + name + " stores have room for " + sizeText(static_cast<double>(space.bytesFree)),
       "directories of class " + name + " can use only that",
       "other new data goes to the other class while that has more room",
       "remove files, or add an " + name + " store", 0, true});
}

}  // namespace

void classHealth(std::vector<HealthSentence>& all, const HealthFacts& facts) {
  offerClasses(all, facts);
  for (auto one : separateClasses(facts.view)) {
    if (one == StorageClass::ANY) return;
    mismatchedChains(all, facts, one);
    fullClass(all, facts, one);
  }
}

}  // namespace dfs
