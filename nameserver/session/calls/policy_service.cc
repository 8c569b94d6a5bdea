#include "nameserver/session/calls/policy_service.h"

#include "common/base/limits.h"
#include "common/text/size_text.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/history/past.h"
#include "nameserver/meta/subtree.h"
#include "nameserver/meta/walk_budget.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kDirectoriesNamedMax = 3;  // in a health sentence

std::optional<StoragePolicy> wantedPolicy(schema::SetPolicy::Reader set) {
  return set.hasPolicy() ? std::optional(fromWire(set.getPolicy())) : std::nullopt;
}

ColdRule wantedCold(meta::Store& store, schema::SetPolicy::Reader set) {
  if (set.hasPolicy() && set.hasCold()) return fromWire(set.getCold());
  return meta::coldRuleIn(store, InodeId(set.getDirectory()));
}

void hideFigures(schema::DirectoryPolicy::Builder of, bool hasColdCounts) {
  of.setHidesColdCounts(hasColdCounts);
  of.initColdCounts();
  of.setColdObstacle("");
  if (of.getMisplacedBytes() == 0) return;
  of.setMisplacedBytes(0);
  of.setUnderReplicatedBytes(0);
  of.setIsScanned(false);
}

}  // namespace

ColdOutlook PolicyService::coldOutlook(ColdRule rule, uint8_t replicas) {
  if (!rule) return {};
  auto code = rule.codeFor(replicas);
  auto of = stripes_.stripeOutlook(code);
  return {code,       of.bytes,    of.bytesFree,      of.tolerance.disks, of.tolerance.hosts,
          of.canHeal, of.obstacle, of.tolerance.zones};
}

bool PolicyService::canMeet(InodeId directory, StoragePolicy policy, ColdRule cold) {
  // Only what changes is checked, so that the rest can be changed while stores are missing.
  auto store = queries_.store();
  auto outlook = cluster_.outlook(policy);
  if (!outlook.obstacle.empty() && policy != meta::ownPolicy(store, directory)) return false;
  auto replicasBefore = meta::replicasOf(store, meta::policyOf(store, directory));
  return cold.codeFor(outlook.replicas) ==
             meta::coldRuleIn(store, directory).codeFor(replicasBefore) ||
         coldOutlook(cold, outlook.replicas).obstacle.empty();
}

void PolicyService::describe(meta::NearestPolicy policy, Scanned scanned,
                             schema::DirectoryPolicy::Builder to) {
  auto misplaced = audit_.countOf(policy.directory);
  to.setDirectory(policy.directory.value);
  toWire(policy.policy, to.initPolicy());
  to.setMisplacedBytes(misplaced.bytes);
  to.setUnderReplicatedBytes(misplaced.underReplicatedBytes);
  to.setIsScanned(audit_.isScanned(policy.directory, scanned.upTo));
  auto store = queries_.store();
  auto progress = cold_.progressOf(policy.directory, scanned.coldAgoMs);
  toWire(meta::ownColdRule(store, policy.directory), to.initCold());
  toWire(progress.counts, to.initColdCounts());
  to.setColdObstacle(progress.obstacle.c_str());
  to.setColdCountedAgoMs(progress.countedAgoMs);
}

Task<Errno> PolicyService::serve(TreeClient client, Rpc::NearestPolicyParams::Reader params,
                                 Rpc::NearestPolicyResults::Builder results) {
  InodeId directory(params.getDirectory());
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto nearest = meta::nearestPolicy(store, directory);
  auto reply = results.initPolicy();
  describe(nearest, scanState(), reply);
  auto top = nearest.directory ? nearest.directory : kRootInode;
  if (!client.restrictions || queries_.subtree(*client.restrictions).contains(top))
    co_return Errno::OK;
  hideFigures(reply, cold_.byPolicy().contains(nearest.directory));  // they include files outside
  co_return Errno::OK;
}

Task<Errno> PolicyService::serve(TreeClient client, Rpc::PoliciesParams::Reader params,
                                 Rpc::PoliciesResults::Builder results) {
  InodeId top(params.getDirectory());
  if (auto err = requests_.checkDirectory(top); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto looked = meta::directoriesWithPolicies(store, InodeId(params.getAfter()),
                                              TreeRequests::kListedPerCall);
  if (looked.size() == TreeRequests::kListedPerCall) results.setNext(looked.back().value);
  std::vector<std::pair<InodeId, std::string>> found;
  meta::WalkBudget budget;
  for (auto one : looked) {
    if (auto path = requests_.pathTo(one, top, client, params.getCredentials()))
      found.emplace_back(one, *path);
    budget.spend(store, one);
    if (!budget.isSpent()) continue;
    results.setNext(one.value);
    break;
  }
  auto scanned = scanState();
  meta::Caller user{rightsOf(params.getCredentials()), store};
  auto list = results.initPolicies(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [directory, path] = found[i];
    describe({directory, meta::ownPolicy(store, directory).value()}, scanned, list[i]);
    list[i].setPath(meta::bytesOf(path));
    // As with quotas, the usage of a directory is shown to those who can list it.
    if (user.may(meta::heldInode(store, directory), meta::kMayRead | meta::kMaySearch)) continue;
    hideFigures(list[i], true);
    list[i].setIsScanned(false);  // true would tell that nothing is misplaced
  }
  co_return Errno::OK;
}

Task<Errno> PolicyService::serve(TreeClient, Rpc::PlanPolicyParams::Reader params,
                                 Rpc::PlanPolicyResults::Builder results) {
  InodeId directory(params.getSet().getDirectory());
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto parent = directory == kRootInode ? InodeId() : store.inode(directory).orDefault({}).parent;
  auto after = wantedPolicy(params.getSet()).value_or(meta::nearestPolicy(store, parent).policy);
  auto cold = params.getSet().hasPolicy() ? wantedCold(store, params.getSet())
                                          : meta::coldRuleIn(store, parent);
  if (!after.isValid() || !cold.isValid()) co_return Errno::INVAL;
  toWire(after, results.initPolicy());
  toWire(cluster_.outlook(meta::policyOf(store, directory)), results.initBefore());
  toWire(cluster_.outlook(after), results.initAfter());
  toWire(cold, results.initCold());
  toWire(coldOutlook(meta::coldRuleIn(store, directory), results.getBefore().getReplicas()),
         results.initColdBefore());
  toWire(coldOutlook(cold, results.getAfter().getReplicas()), results.initColdAfter());
  results.setNameServers(static_cast<uint8_t>(requests_.nameServers()));
  co_return Errno::OK;
}

Task<Errno> PolicyService::serve(TreeClient client, Rpc::SetPolicyParams::Reader params,
                                 Rpc::SetPolicyResults::Builder results) {
  results.setKnowsCold(true);
  auto wanted = params.getSet();
  InodeId directory(wanted.getDirectory());
  auto policy = wantedPolicy(wanted);
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto cold = wantedCold(store, wanted);
  if ((policy && !policy->isValid()) || !cold.isValid()) co_return Errno::INVAL;
  if (policy == meta::ownPolicy(store, directory) && cold == meta::coldRuleIn(store, directory))
    co_return Errno::OK;
  if (policy && !canMeet(directory, *policy, cold)) co_return Errno::RANGE;

  auto command = stamper_.own();
  auto set = command->getRoot<schema::Command>().getDo().initSetPolicy();
  set.setDirectory(directory.value);
  if (policy) toWire(*policy, set.initPolicy());
  if (wanted.hasExpected()) toWire(fromWire(wanted.getExpected()), set.initExpected());
  if (wanted.hasCold()) toWire(cold, set.initCold());
  if (wanted.hasExpectedCold()) toWire(fromWire(wanted.getExpectedCold()), set.initExpectedCold());
  auto applied = co_await barrier_.proposeDrained(directory, kj::mv(command));
  co_return applied.err();
}

// --- status ---

std::vector<InodeId> PolicyService::mostNotable(size_t max) {
  auto store = queries_.store();
  auto& counts = audit_.counts();
  std::vector<std::pair<InodeId, Misplaced>> worst(std::min(max, counts.size()));
  std::partial_sort_copy(counts.begin(), counts.end(), worst.begin(), worst.end(),
                         [](const auto& a, const auto& b) {
                           return std::tie(a.second.underReplicatedBytes, a.second.bytes, b.first) >
                                  std::tie(b.second.underReplicatedBytes, b.second.bytes, a.first);
                         });
  std::vector<InodeId> listed;
  auto add = [&](InodeId directory) {
    if (listed.size() < max && std::ranges::count(listed, directory) == 0)
      listed.push_back(directory);
  };
  for (auto& one : worst) add(one.first);
  for (auto& [directory, figures] : cold_.byPolicy()) {
    if (listed.size() == max) break;
    if (!directory || meta::ownPolicy(store, directory)) add(directory);
  }
  for (auto directory : meta::directoriesWithPolicies(store, InodeId(), max)) add(directory);
  return listed;
}

PolicySummary PolicyService::summary(size_t listedMax) {
  auto store = queries_.store();
  PolicySummary all;
  all.count = meta::policyCount(store);
  all.isScanned = audit_.isScanned(audit_.scannedUpTo());
  for (auto& [directory, one] : audit_.counts()) {
    all.misplaced.bytes += one.bytes;
    all.misplaced.underReplicatedBytes += one.underReplicatedBytes;
  }
  auto cold = cold_.total();
  if (cold.counts != ColdCounts() || meta::hasColdRules(store)) all.cold = cold;
  meta::WalkBudget budget;
  for (auto directory : mostNotable(listedMax)) {
    if (budget.isSpent()) break;
    budget.spend(store, directory);
    auto paths = queries_.paths(directory ? directory : kRootInode);
    auto path = paths.ok() && !paths->empty() ? paths->front().substr(0, kTargetBytesMax)
                                              : "inode " + std::to_string(directory.value);
    all.policies.push_back({path, meta::ownPolicy(store, directory).value_or(StoragePolicy()),
                            audit_.countOf(directory), !directory,
                            meta::ownColdRule(store, directory),
                            cold_.progressOf(directory, cold.countedAgoMs)});
  }
  return all;
}

void PolicyService::addHealth(std::vector<HealthSentence>& all) {
  if (auto cold = cold_.total(); !cold.obstacle.empty()) {
    all.push_back({false, "CONVERSION_HELD_UP",
                   sizeText(static_cast<double>(cold.counts.dueBytes())) +
                       " of data waits to change its form",
                   "it keeps its replicas or its code",
                   "it continues by itself when the cause is gone", cold.obstacle, 0, true});
  }
  if (audit_.counts().empty()) return;
  auto worst = summary(kDirectoriesNamedMax);
  bool isWeak = worst.misplaced.underReplicatedBytes != 0;
  auto bytesIn = [isWeak](const Misplaced& one) {
    return isWeak ? one.underReplicatedBytes : one.bytes;
  };
  std::erase_if(worst.policies, [&](auto& one) { return bytesIn(one.misplaced) == 0; });
  size_t count =
      std::ranges::count_if(audit_.counts(), [&](auto& one) { return bytesIn(one.second) != 0; });
  std::string names;
  for (auto& one : worst.policies) names += (names.empty() ? "" : ", ") + one.path;
  if (count > worst.policies.size())
    names += " and " + std::to_string(count - worst.policies.size()) + " more";
  auto amount = (worst.isScanned ? "" : "at least ") +
                sizeText(static_cast<double>(bytesIn(worst.misplaced)));
  all.push_back({.critical = false,
                 .code = "POLICY_NOT_MET",
                 .what = "files in " + names +
                         (isWeak ? " have fewer replicas than their policy asks for: "
                                 : " are not stored as their policy asks: ") +
                         amount,
                 .effect = isWeak
                               ? "they survive fewer failures than their directory promises"
                               : "they have enough replicas, but may be slower or take more space",
                 .doing = "existing data does not move by itself",
                 .advice = "run `dfs policy apply DIR` on a mount",
                 .sinceMs = 0,
                 .notice = !isWeak});
  all.back().hide(names);
}

}  // namespace dfs
