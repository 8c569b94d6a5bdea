#include "nameserver/blocks/cold_selector.h"

#include "nameserver/blocks/chain_class.h"
#include "nameserver/meta/block_references.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kColdReadsPerSlice = 1024;
constexpr int64_t kWriterQuietSec = kPublishAfterMs / 1000 + 2;  // a busy one commits sooner (Y4)

bool hasFurtherUses(meta::Store& store, const BlockUse& use) {
  auto at =
      store.from(meta::Table::BLOCK, meta::key(use.block.value, use.ino.value, use.index + 1));
  return meta::hasPrefix(*at, meta::key(use.block.value));
}

const char* conversionObstacle(Errno err) {
  if (err == Errno::NO_SPACE) return "some stores are full: free some space, or add a store";
  if (err == Errno::AGAIN) return "some stores are down, missing or being repaired";
  return "some conversions have failed and are repeated: see the logs of the stores";
}

ColdProgress progressFrom(const ColdSelector::Figures& figures, uint64_t countedAgoMs) {
  auto worst =
      std::ranges::max_element(figures.obstacles, {}, [](auto& one) { return one.second; });
  return {figures.counts, worst == figures.obstacles.end() ? "" : worst->first, countedAgoMs};
}

}  // namespace

struct ColdSelector::Walks {
  // Of one page. Whatever outdates them also has the chain scanned again.
  meta::PolicyCache policies;
  std::map<InodeId, ColdDemand> files;
};

ColdSelector::ColdSelector(Env& env, Queries& queries, StripeControl& cluster, Leases leases)
    : env_(env),
      queries_(queries),
      cluster_(cluster),
      leases_(kj::mv(leases)),
      slices_(env.clock.timer(), kColdReadsPerSlice),
      schedule_(env.clock, queries, cluster) {}

void ColdSelector::request(ScanRequests& requests) {
  schedule_.request(requests);
  obstacles_.clear();
}

void ColdSelector::begin(ChainId chain) {
  schedule_.begin(chain);
  cluster_.forgetConversions(chain);
  if (schedule_.isActive()) passes_[chain] = {BlockId(chain, 0)};
}

kj::Promise<void> ColdSelector::visit(const ScanPage& page) {
  auto pass = passes_.find(page.chain);
  if (page.blocks.empty() || pass == passes_.end()) return kj::READY_NOW;
  return select(page, pass->second);
}

Task<void> ColdSelector::select(const ScanPage& page, Pass& pass) {
  auto candidates = co_await gather(page, pass);
  if (candidates.empty()) co_return;
  auto facts = factsOf(page.chain);
  for (auto& [stored, demand, choice, isAdmitted] : candidates) {
    choice = chooseCold(demand, stored, facts);
    if (choice.state == ColdState::OPEN) askBackIfQuiet(demand.leased, facts.nowSec);
    if (choice.state != ColdState::WAITING) continue;
    auto withTail = facts;
    withTail.tail = tailOf(stored);
    choice = chooseCold(demand, stored, withTail);
  }
  co_await askHead(page.chain, candidates, pass);
  for (auto& one : candidates) count(one, facts.replicas, pass);
  for (auto code : pass.tally.codes) cluster_.wantStripe(page.chain, code);
}

// --- what the files ask for ---

Task<std::vector<ColdSelector::Candidate>> ColdSelector::gather(const ScanPage& page, Pass& pass) {
  auto order = [](const BlockUse& use) { return std::tuple(use.block, use.ino, use.index); };
  std::vector<Candidate> all;
  if (pass.unfinished.stored.block != BlockId()) all.push_back(std::exchange(pass.unfinished, {}));
  Walks walks;
  for (auto& block : page.blocks) {
    for (auto& use : block.uses) {
      if (order(use) <= order(pass.last)) continue;
      pass.last = use;
      if (all.empty() || all.back().stored.block != block.id) all.push_back({block.head});
      if (slices_.exhausts(1)) co_await slices_.pause();
      if (auto store = queries_.store(); meta::liveEnd(store, use) == 0) continue;
      if (!walks.files.contains(use.ino)) {
        auto found = co_await demandOf(use.ino, walks);
        walks.files[use.ino] = kj::mv(found);
      }
      all.back().demand.add(walks.files[use.ino]);
    }
  }
  if (auto store = queries_.store(); !all.empty() && hasFurtherUses(store, pass.last)) {
    pass.unfinished = kj::mv(all.back());
    all.pop_back();
  }
  co_return kj::mv(all);
}

Task<ColdDemand> ColdSelector::demandOf(InodeId file, Walks& walks) {
  auto inode = queries_.store().inode(file).orDefault({});
  ColdDemand demand;
  demand.threshold = meta::coldThreshold(inode);
  if (leases_.isHeld(file)) demand.leased = file;
  for (InodeId at;;) {
    auto store = queries_.store();
    at = meta::nextDirectoryOf(store, file, at);
    if (!at) co_return kj::mv(demand);
    auto known = walks.policies.size();
    auto owner = meta::nearestPolicy(store, at, &walks.policies).directory;
    auto rule = demand.rules[owner] = meta::ownColdRule(store, owner);
    demand.dueSec = std::max(demand.dueSec, meta::coldDueSec(inode, rule));
    if (slices_.exhausts(1 + walks.policies.size() - known)) co_await slices_.pause();
  }
}

ColdFacts ColdSelector::factsOf(ChainId id) {
  auto& view = cluster_.view();
  auto& chain = view.chains.at(id);
  auto pool = chain.pool.storageClass;
  bool isOnHardDisks = pool == StorageClass::ANY
                           ? !hasMemberOn(view, chain.members, StorageClass::SSD)
                           : pool == StorageClass::HDD;
  return {chain.replicas, isOnHardDisks, env_.clock.wallTime().sec};
}

BlockTail ColdSelector::tailOf(const StoredExtent& stored) {
  auto store = queries_.store();
  if (meta::referencesTo(store, stored.block, stored.length).length >= stored.length)
    return BlockTail::NONE;
  auto epoch = backupEpoch(store, stored.block.chain());
  return mayHoldForgottenWrites(stored.epoch, epoch, cluster_.view().version) ? BlockTail::KEPT
                                                                              : BlockTail::TO_TRIM;
}

void ColdSelector::askBackIfQuiet(InodeId file, int64_t nowSec) {
  // A client keeps the lease long after a file is closed, and for as long as it reads it.
  if (queries_.store().inode(file).orDefault({}).ctime.sec <= nowSec - kWriterQuietSec)
    leases_.askBack(file);
}

// --- the head ---

bool ColdSelector::admit(std::vector<Candidate>& candidates, Tally& tally) {
  bool hasAdded = false;
  for (auto& one : candidates) {
    if (!one.choice.convertTo || one.isAdmitted) continue;
    auto verdict = cluster_.admitConversion(one.conversion());
    one.isAdmitted = verdict.isAdmitted;
    hasAdded |= verdict.isAdmitted;
    if (!verdict.obstacle.empty()) tally.obstacle = kj::mv(verdict.obstacle);
  }
  return hasAdded;
}

Task<void> ColdSelector::askHead(ChainId chain, std::vector<Candidate>& candidates, Pass& pass) {
  auto above = std::exchange(pass.askedUpTo, candidates.back().stored.block);
  bool asks = admit(candidates, pass.tally) || schedule_.mayHaveQueue(chain);
  while (asks) {
    StoredExtents wanted;
    for (auto& one : candidates) {
      if (one.isAdmitted) wanted.emplace_back(one.stored).code = one.conversion().to;
    }
    Outcome<ConversionAnswer> answer = Errno::AGAIN;
    auto replicas = servingReplicas(cluster_.view(), chain);
    if (!replicas.empty())
      answer = co_await askConversions(env_, cluster_, replicas[0], above, pass.askedUpTo,
                                       kj::mv(wanted));
    auto failure = answer.ok() ? answer->lastFailure : answer.err();
    if (failure != Errno::OK) pass.tally.failure = failure;
    if (answer.err() == Errno::AGAIN) pass.findings.hasDue = pass.findings.hasQueued = true;
    if (!answer.ok()) co_return;
    std::ranges::sort(answer->unsuitable);
    bool hasRefunded = false;
    for (auto& one : candidates) {
      if (!one.isAdmitted || !std::ranges::binary_search(answer->unsuitable, one.stored.block))
        continue;
      cluster_.refundConversion(one.conversion());
      one.choice = {ColdState::SKIPPED};
      one.isAdmitted = false;
      hasRefunded = true;
    }
    // Otherwise the same unsuitable blocks would use up a tight budget in every pass.
    asks = hasRefunded && admit(candidates, pass.tally);
  }
}

void ColdSelector::explain(ChainId chain, Tally& tally) {
  for (auto code : tally.codes) {
    if (cluster_.view().chains.at(chain).stripe(code) != nullptr) continue;
    auto [known, isNew] = obstacles_.try_emplace(code);
    if (isNew) known->second = cluster_.stripeOutlook(code).obstacle;
    if (tally.obstacle.empty()) tally.obstacle = known->second;
    tally.failure = Errno::OK;  // without a stripe the head had to fail
  }
  // Each change of the chain or its stripes causes a passing AGAIN.
  bool isPassing = tally.failure == Errno::AGAIN && finished_[chain].failure != Errno::AGAIN;
  if (tally.failure != Errno::OK && !isPassing) tally.obstacle = conversionObstacle(tally.failure);
}

// --- counting ---

void ColdSelector::count(const Candidate& block, uint8_t replicas, Pass& pass) {
  auto& [state, convertTo] = block.choice;
  auto& findings = pass.findings;
  ++findings.blocks;
  if (state == ColdState::NONE) return;
  auto counts = countCold(state, block.stored, replicas);
  pass.tally.total += counts;
  for (auto& [directory, rule] : block.demand.rules) {
    if (rule || block.stored.code) pass.tally.byPolicy[directory] += counts;
  }
  if (convertTo.value_or(ErasureCode())) pass.tally.codes.insert(*convertTo);
  if (state == ColdState::RECENT)
    findings.nextDueSec = std::min(findings.nextDueSec, block.demand.dueSec);
  findings.hasDue |= counts.dueBytes() != 0;
  findings.hasQueued |= block.isAdmitted;
}

void ColdSelector::finish(ChainId chain) {
  auto node = passes_.extract(chain);
  if (!node) return;
  auto& pass = node.mapped();
  pass.findings.hasDue |= pass.unfinished.stored.block != BlockId();  // its uses have changed
  schedule_.finish(chain, pass.findings);
  explain(chain, pass.tally);
  account(pass.tally, 1);
  account(std::exchange(finished_[chain], kj::mv(pass.tally)), -1);
}

void ColdSelector::account(const Tally& tally, int sign) {
  auto change = [&](Figures& figures, const ColdCounts& counts) {
    if (sign > 0) {
      figures.counts += counts;
    } else {
      figures.counts -= counts;
    }
    if (tally.obstacle.empty() || counts.waitingBytes + counts.returningBytes == 0) return;
    auto chains = figures.obstacles[tally.obstacle] += sign;
    if (chains == 0) figures.obstacles.erase(tally.obstacle);
  };
  change(total_, tally.total);
  for (auto& [directory, counts] : tally.byPolicy) {
    auto& figures = byPolicy_[directory];
    change(figures, counts);
    if (figures.counts == ColdCounts()) byPolicy_.erase(directory);
  }
}

ColdProgress ColdSelector::progressOf(InodeId directory, uint64_t countedAgoMs) const {
  auto found = byPolicy_.find(directory);
  return progressFrom(found == byPolicy_.end() ? Figures() : found->second, countedAgoMs);
}

ColdProgress ColdSelector::total() {
  return progressFrom(total_, countedAgoMs());
}

}  // namespace dfs
