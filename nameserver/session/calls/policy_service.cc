#include "nameserver/session/calls/policy_service.h"

#include "common/base/limits.h"
#include "common/text/size_text.h"
#include "nameserver/meta/subtree.h"
#include "nameserver/meta/walk_budget.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kDirectoriesNamedMax = 3;  // in a health sentence

std::optional<StoragePolicy> wantedPolicy(schema::SetPolicy::Reader set) {
  return set.hasPolicy() ? std::optional(fromWire(set.getPolicy())) : std::nullopt;
}

}  // namespace

void PolicyService::describe(meta::NearestPolicy policy, PolicyAudit::Tick scanned,
                             schema::DirectoryPolicy::Builder to) {
  auto misplaced = audit_.countOf(policy.directory);
  to.setDirectory(policy.directory.value);
  toWire(policy.policy, to.initPolicy());
  to.setMisplacedBytes(misplaced.bytes);
  to.setUnderReplicatedBytes(misplaced.underReplicatedBytes);
  to.setIsScanned(audit_.isScanned(policy.directory, scanned));
}

Task<Errno> PolicyService::serve(TreeClient client, Rpc::NearestPolicyParams::Reader params,
                                 Rpc::NearestPolicyResults::Builder results) {
  InodeId directory(params.getDirectory());
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto nearest = meta::nearestPolicy(store, directory);
  auto reply = results.initPolicy();
  describe(nearest, audit_.scannedUpTo(), reply);
  auto top = nearest.directory ? nearest.directory : kRootInode;
  if (client.restrictions && reply.getMisplacedBytes() != 0 &&
      !queries_.subtree(*client.restrictions).contains(top)) {
    // The figures include files outside.
    reply.setMisplacedBytes(0);
    reply.setUnderReplicatedBytes(0);
    reply.setIsScanned(false);
  }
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
  auto scanned = audit_.scannedUpTo();
  auto list = results.initPolicies(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [directory, path] = found[i];
    describe({directory, meta::ownPolicy(store, directory).value()}, scanned, list[i]);
    list[i].setPath(meta::bytesOf(path));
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
  if (!after.isValid()) co_return Errno::INVAL;
  toWire(after, results.initPolicy());
  toWire(cluster_.outlook(meta::policyOf(store, directory)), results.initBefore());
  toWire(cluster_.outlook(after), results.initAfter());
  co_return Errno::OK;
}

Task<Errno> PolicyService::serve(TreeClient client, Rpc::SetPolicyParams::Reader params,
                                 Rpc::SetPolicyResults::Builder) {
  auto wanted = params.getSet();
  InodeId directory(wanted.getDirectory());
  auto policy = wantedPolicy(wanted);
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  if (policy && !policy->isValid()) co_return Errno::INVAL;
  auto store = queries_.store();
  if (requests_.supports(Feature::STORAGE_CLASSES) && policy == meta::ownPolicy(store, directory))
    co_return Errno::OK;
  // Before the format rises, which cannot be undone.
  if (policy && !cluster_.outlook(*policy).obstacle.empty()) co_return Errno::RANGE;
  auto err = co_await requests_.require(Feature::STORAGE_CLASSES, policy.has_value());
  if (err != Errno::OK) co_return err;

  auto command = stamper_.own();
  auto set = command->getRoot<schema::Command>().getDo().initSetPolicy();
  set.setDirectory(directory.value);
  if (policy) toWire(*policy, set.initPolicy());
  if (wanted.hasExpected()) toWire(fromWire(wanted.getExpected()), set.initExpected());
  auto applied = co_await barrier_.proposeDrained(directory, kj::mv(command));
  co_return applied.err();
}

// --- status ---

PolicySummary PolicyService::summary(size_t listedMax) {
  auto store = queries_.store();
  PolicySummary all;
  all.count = meta::policyCount(store);
  all.isScanned = audit_.isScanned(audit_.scannedUpTo());
  auto& counts = audit_.counts();
  for (auto& [directory, one] : counts) {
    all.misplaced.bytes += one.bytes;
    all.misplaced.underReplicatedBytes += one.underReplicatedBytes;
  }
  std::vector<std::pair<InodeId, Misplaced>> listed(std::min(listedMax, counts.size()));
  std::partial_sort_copy(counts.begin(), counts.end(), listed.begin(), listed.end(),
                         [](const auto& a, const auto& b) {
                           return std::tie(a.second.underReplicatedBytes, a.second.bytes, b.first) >
                                  std::tie(b.second.underReplicatedBytes, b.second.bytes, a.first);
                         });
  for (auto directory : meta::directoriesWithPolicies(store, InodeId(), listedMax)) {
    if (listed.size() < listedMax && !counts.contains(directory))
      listed.emplace_back(directory, Misplaced());
  }
  meta::WalkBudget budget;
  for (auto& [directory, misplaced] : listed) {
    if (budget.isSpent()) break;
    budget.spend(store, directory);
    auto paths = queries_.paths(directory ? directory : kRootInode);
    auto path = paths.ok() && !paths->empty() ? paths->front().substr(0, kTargetBytesMax)
                                              : "inode " + std::to_string(directory.value);
    all.policies.push_back(
        {path, meta::ownPolicy(store, directory).value_or(StoragePolicy()), misplaced, !directory});
  }
  return all;
}

void PolicyService::addHealth(std::vector<HealthSentence>& all) {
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
                 .advice = "run `dfs policy apply DIR` on a mount, and upgrade older mounts that "
                           "write there",
                 .sinceMs = 0,
                 .notice = !isWeak});
}

}  // namespace dfs
