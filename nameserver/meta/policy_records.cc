#include "nameserver/meta/policy_records.h"

#include "common/base/limits.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>

namespace dfs::meta {
namespace {

StoragePolicy readPolicy(Reader& r) {
  return {static_cast<StorageClass>(r.u8()), r.u8()};
}

Writer& writePolicy(Writer& w, StoragePolicy policy) {
  return w.u8(static_cast<uint8_t>(policy.storageClass)).u8(policy.replicas);
}

Key<3> policyCountKey(StoragePolicy policy) {
  return key(MetaKey::POLICY_COUNT, policy.storageClass, policy.replicas);
}

StoragePolicy countedPolicy(Bytes countKey) {
  return {static_cast<StorageClass>(keyNumber(countKey, 1)),
          static_cast<uint8_t>(keyNumber(countKey, 2))};
}

void countPolicyUsers(Store& store, StoragePolicy policy, int change) {
  auto k = policyCountKey(policy);
  auto before = store.number(Table::META, k), after = before + change;
  if (after == 0) {
    store.erase(Table::META, k);
  } else {
    store.put(Table::META, k, encodeNumber(after));
  }
  if (before == 0 || after == 0) store.moveView();
}

}  // namespace

std::vector<StoragePolicy> policiesInUse(Store& store) {
  std::vector<StoragePolicy> all;
  auto prefix = key(MetaKey::POLICY_COUNT);
  for (auto at = store.from(Table::META, prefix); hasPrefix(*at, prefix); at->next())
    all.push_back(countedPolicy(at->key()));
  return all;
}

bool isInUse(Store& store, StoragePolicy policy) {
  return store.has(Table::META, policyCountKey(policy));
}

std::optional<StoragePolicy> ownPolicy(Store& store, InodeId directory) {
  if (!directory) return std::nullopt;
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::POLICY, directory.value))) {
    Reader r(*value);
    return r.endWith(readPolicy(r));
  }
  return std::nullopt;
}

std::vector<InodeId> directoriesWithPolicies(Store& store, InodeId after, size_t max) {
  std::vector<InodeId> found;
  for (auto at = store.from(Table::META, key(MetaKey::POLICY, after.value, 0));
       found.size() < max && hasPrefix(*at, key(MetaKey::POLICY)); at->next())
    found.emplace_back(keyNumber(at->key(), 1));
  return found;
}

// --- which one applies ---

NearestPolicy nearestPolicy(Store& store, InodeId directory, PolicyCache* cache) {
  if (policyCount(store) == 0) return {};
  if (cache != nullptr) {
    return cache->of(store, directory, [&store](InodeId at, NearestPolicy above) {
      auto own = ownPolicy(store, at);
      return own ? NearestPolicy{at, *own} : above;
    });
  }
  for (auto at : Ancestors(store, directory)) {
    if (auto own = ownPolicy(store, at)) return {at, *own};
  }
  return {};
}

StoragePolicy policyOf(Store& store, InodeId ino, PolicyCache* cache) {
  if (!hasHadPolicies(store)) return {};
  auto inode = store.inode(ino).orDefault({});
  if (inode.directory()) return nearestPolicy(store, ino, cache).policy;
  if (inode.nlink == 0) return orphanPolicy(store, ino).value_or(OrphanPolicy()).policy;
  if (inode.nlink == 1) return nearestPolicy(store, store.firstParent(ino), cache).policy;
  return strongestOf(store, policiesOfNames(store, ino, cache));
}

std::vector<StoragePolicy> policiesOfNames(Store& store, InodeId ino, PolicyCache* cache) {
  PolicyCache once;
  std::vector<StoragePolicy> all;
  for (auto at = nextDirectoryOf(store, ino, {}); at && all.size() < kNamesFollowedMax;
       at = nextDirectoryOf(store, ino, at))
    all.push_back(nearestPolicy(store, at, cache != nullptr ? cache : &once).policy);
  return all;
}

InodeId nextDirectoryOf(Store& store, InodeId ino, InodeId after) {
  auto link = store.from(Table::LINK, key(ino.value, after.value + 1));
  return hasPrefix(*link, key(ino.value)) ? InodeId(keyNumber(link->key(), 1)) : InodeId();
}

PoolId poolOf(Store& store, ChainId chain) {
  KJ_IF_MAYBE(value, store.get(Table::CHAIN, key(chain.value)))
    return decodeChain(chain, *value).pool;
  return {};
}

uint8_t replicasOf(Store& store, StoragePolicy policy) {
  if (policy.replicas != 0) return policy.replicas;
  auto replicas = store.cluster().orDefault(ClusterRecord()).replicas;
  if (replicas != 0) return replicas;
  return store.counts().nodes < 2 ? 1 : 2;  // auto (N5)
}

StoragePolicy strongestOf(Store& store, const std::vector<StoragePolicy>& policies) {
  if (policies.size() <= 1) return policies.empty() ? StoragePolicy() : policies[0];
  return std::ranges::max(policies, {}, [usual = replicasOf(store, {})](StoragePolicy one) {
    return std::tuple(one.replicas != 0 ? one.replicas : usual, one.replicas != 0,
                      one.storageClass == StorageClass::SSD, one.storageClass == StorageClass::HDD);
  });
}

int64_t coldDueSec(const Inode& file, ColdRule rule) {
  // Without an age, no clock matters.
  auto age = static_cast<int64_t>(rule.afterSec);
  return age == 0 ? INT64_MIN : std::min(file.ctime.sec, INT64_MAX - age) + age;
}

uint32_t coldAboveBytes(Store& store, InodeId file, int64_t nowSec, PolicyCache* cache) {
  if (!hasColdRules(store)) return kNeverCold;
  auto inode = store.inode(file).orDefault({});
  if (inode.nlink == 0 || inode.nlink > kNamesFollowedMax) return kNeverCold;
  for (auto at = nextDirectoryOf(store, file, {}); at; at = nextDirectoryOf(store, file, at)) {
    auto rule = ownColdRule(store, nearestPolicy(store, at, cache).directory);
    if (!rule || nowSec < coldDueSec(inode, rule)) return kNeverCold;
  }
  return coldThreshold(inode);
}

bool mayHoldBlocks(Store& store, InodeId ino) {
  auto inode = store.inode(ino).orDefault({});
  if (!inode.directory()) return inode.allocated != 0;
  auto totals = totalsOf(store, ino);
  return totals.usage.bytes != 0 || totals.hardLinks != 0 ||
         usageState(store) != UsageState::COMPLETE;
}

// --- cold rules ---

ColdRulesInUse coldRulesInUse(Store& store) {
  ColdRulesInUse rules;
  auto prefix = key(MetaKey::COLD_RULE);
  for (auto at = store.from(Table::META, prefix); hasPrefix(*at, prefix); at->next()) {
    InodeId directory(keyNumber(at->key(), 1));
    rules.emplace(ownColdRule(store, directory).code,
                  ownPolicy(store, directory).value_or(StoragePolicy()).replicas);
  }
  return rules;
}

bool hasColdRules(Store& store) {
  auto prefix = key(MetaKey::COLD_RULE);
  return hasPrefix(*store.from(Table::META, prefix), prefix);
}

ColdRule ownColdRule(Store& store, InodeId directory) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::COLD_RULE, directory.value))) {
    Reader r(*value);
    return r.endWith(ColdRule{{r.u8(), r.u8()}, r.u64()});
  }
  return {};
}

ColdRule coldRuleIn(Store& store, InodeId directory) {
  return ownColdRule(store, nearestPolicy(store, directory).directory);
}

void setOwnColdRule(Store& store, InodeId directory, ColdRule rule) {
  if (rule == ownColdRule(store, directory)) return;
  auto k = key(MetaKey::COLD_RULE, directory.value);
  if (rule) {
    store.put(Table::META, k,
              Writer().u8(rule.code.data).u8(rule.code.parity).u64(rule.afterSec).done());
  } else {
    store.erase(Table::META, k);
  }
}

// --- changes ---

Errno setOwnPolicy(Store& store, InodeId directory, std::optional<StoragePolicy> policy) {
  auto old = ownPolicy(store, directory);
  if (old == policy) return Errno::OK;
  auto count = policyCount(store) + (policy ? 1 : 0) - (old ? 1 : 0);
  if (count > kPoliciesMax) return Errno::NO_SPACE;
  auto k = key(MetaKey::POLICY, directory.value);
  if (policy) {
    Writer w;
    store.put(Table::META, k, writePolicy(w, *policy).done());
    countPolicyUsers(store, *policy, 1);
  } else {
    setOwnColdRule(store, directory, {});
    store.erase(Table::META, k);
  }
  if (old) countPolicyUsers(store, *old, -1);
  store.put(Table::META, key(MetaKey::POLICY, 0), encodeNumber(count));
  return Errno::OK;
}

std::optional<OrphanPolicy> orphanPolicy(Store& store, InodeId ino) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::ORPHAN_POLICY, ino.value))) {
    Reader r(*value);
    return r.endWith(OrphanPolicy{InodeId(r.u64()), readPolicy(r)});
  }
  return std::nullopt;
}

void noteOrphanPolicy(Store& store, const Inode& orphan, InodeId directory) {
  if (policyCount(store) == 0) return;
  if (orphan.directory()) setOwnPolicy(store, orphan.ino, std::nullopt);
  if (orphan.kind != Kind::FILE) return;
  auto policy = nearestPolicy(store, directory).policy;
  if (policy.isDefault() && !store.isUnnamed(orphan.ino)) return;
  Writer w;
  store.put(Table::META, key(MetaKey::ORPHAN_POLICY, orphan.ino.value),
            writePolicy(w.u64(directory.value), policy).done());
  if (!policy.isDefault()) countPolicyUsers(store, policy, 1);
}

void eraseOrphanPolicy(Store& store, InodeId ino) {
  auto record = hasHadPolicies(store) ? orphanPolicy(store, ino) : std::nullopt;
  if (!record) return;
  store.erase(Table::META, key(MetaKey::ORPHAN_POLICY, ino.value));
  if (!record->policy.isDefault()) countPolicyUsers(store, record->policy, -1);
}

CheckedPolicyRecord checkPolicyRecord(Store& store, Bytes k) {
  // Each use of a policy adds a weight, which its counter subtracts.
  constexpr uint64_t kWeightOfDirectory = 1;
  auto weightOf = [](StoragePolicy policy) { return checksum(policyCountKey(policy)); };
  switch (static_cast<MetaKey>(keyNumber(k, 0))) {
    case MetaKey::POLICY: {
      InodeId directory(keyNumber(k, 1));
      if (!directory) return {true, -policyCount(store) * kWeightOfDirectory};
      auto policy = ownPolicy(store, directory).value();
      auto inode = store.inode(directory).orDefault({});
      return {policy.isValid() && inode.directory() && inode.nlink != 0,
              weightOf(policy) + kWeightOfDirectory};
    }
    case MetaKey::COLD_RULE: {
      InodeId directory(keyNumber(k, 1));
      auto rule = ownColdRule(store, directory);
      return {rule && rule.isValid() && ownPolicy(store, directory), 0};
    }
    case MetaKey::POLICY_COUNT: {
      auto count = store.number(Table::META, k);
      return {count != 0, -count * weightOf(countedPolicy(k))};
    }
    case MetaKey::ORPHAN_POLICY: {
      InodeId ino(keyNumber(k, 1));
      auto policy = orphanPolicy(store, ino).value().policy;
      return {policy.isValid() && store.isOrphan(ino), policy.isDefault() ? 0 : weightOf(policy)};
    }
    default:
      return {};
  }
}

}  // namespace dfs::meta
