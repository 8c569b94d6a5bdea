#include "nameserver/admin/damage_audit.h"

#include "common/async/retry.h"
#include "common/async/work_budget.h"
#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kAuditPauseMs = 1'000;
constexpr uint64_t kAuditPeriodMs = 600'000;
constexpr uint64_t kAuditAnswerMs = 5'000;
constexpr uint64_t kAuditCatchUpMs = 500;
constexpr uint64_t kAuditRestPerWork = 4;
constexpr uint32_t kAuditRowsAtOnce = 1024;
constexpr size_t kAuditChainsPerSlice = 512;
constexpr size_t kDamagedPerChainMax = 4096;
static_assert(kAuditRowsAtOnce <= kInventoryBlocksMax);

}  // namespace

DamageAudit::DamageAudit(Env& env, Kv& kv, Cluster& cluster)
    : env_(env),
      kv_(kv),
      cluster_(cluster),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([](kj::Exception&& e) {
        KJ_LOG(ERROR, "damaged files are not counted until the next start", e);
      })) {}

kj::Promise<void> DamageAudit::catchUp() {
  if (due(true).empty()) return kj::READY_NOW;
  wanted_.wake();
  return roundEnded_.next().exclusiveJoin(
      env_.clock.timer().afterDelay(kAuditCatchUpMs * kj::MILLISECONDS));
}

Task<void> DamageAudit::run() {
  for (uint64_t tookMs = 0;;) {
    auto pauseMs = std::clamp(kAuditRestPerWork * tookMs, kAuditPauseMs, 30 * kAuditPauseMs);
    co_await env_.clock.timer()
        .afterDelay(pauseMs * kj::MILLISECONDS)
        .exclusiveJoin(wanted_.next());
    auto beganMs = env_.clock.bootMs();
    auto chains = due(false);
    WorkBudget budget(env_.clock.timer(), kAuditChainsPerSlice);
    for (auto& chain : chains) {
      co_await budget.spend(1);
      auto failure = co_await attempt(kj::Promise<void>(check(chain.first, kj::mv(chain.second))));
      KJ_IF_MAYBE(e, failure) {
        if (!mayRetry(*e))
          KJ_LOG(WARNING, "a chain cannot be checked for lost data", chain.first, *e);
      }
    }
    tookMs = env_.clock.bootMs() - beganMs;
    roundEnded_.wake();
  }
}

std::vector<std::pair<ChainId, DamageAudit::Blocks>> DamageAudit::due(bool onlyChanged) {
  std::map<ChainId, Blocks> reported;
  std::set<NodeId> unreachable;
  for (auto& node : cluster_.nodes()) {
    if (!node.beating) unreachable.insert(node.id);
    for (auto& [block, lost] : node.bad) {
      if (lost) reported[block.chain()].insert(block);
    }
  }
  auto hinders = [&](auto& m) {
    return m.state == MemberState::SERVING && unreachable.contains(m.node);
  };
  std::vector<std::pair<ChainId, Blocks>> chains;
  auto nowMs = env_.clock.bootMs();
  auto next = results_.begin();
  for (auto& [id, chain] : cluster_.view().chains) {
    next = results_.try_emplace(next, id);
    auto& last = next++->second;
    auto lost = reported.contains(id) ? reported[id] : Blocks();
    bool changed = last.epoch != chain.epoch || last.reported != lost;
    bool again = !last.files.empty() || !last.history.empty() || !lost.empty() ||
                 nowMs >= last.atMs + kAuditPeriodMs;
    if (!changed && (!again || onlyChanged)) continue;
    if (chain.servingCount() != 0 && std::ranges::none_of(chain.members, hinders))
      chains.emplace_back(id, kj::mv(lost));
  }
  return chains;
}

std::vector<NodeId> DamageAudit::servers(ChainId chain) {
  std::vector<NodeId> nodes;
  for (auto& m : cluster_.view().chains.at(chain).members) {
    if (m.state != MemberState::SERVING) continue;
    if (cluster_.control(m.node) == nullptr) return {};
    nodes.push_back(m.node);
  }
  return nodes;
}

Task<void> DamageAudit::check(ChainId chain, Blocks reported) {
  auto nodes = servers(chain);
  if (nodes.empty()) co_return;
  Result result{
      cluster_.view().chains.at(chain).epoch, env_.clock.bootMs(), kj::mv(reported), {}, {}};
  for (BlockUse after{BlockId(chain, 0)};;) {
    auto beganMs = env_.clock.bootMs();
    auto uses = blockUses(kv_, after, kAuditRowsAtOnce, chain);
    std::vector<Suspect> suspects;
    suspects.reserve(uses.size());
    for (auto& use : uses) suspects.push_back({use});
    for (auto node : nodes) {
      if (!suspects.empty()) co_await ask(node, result.reported, suspects);
    }
    for (auto& suspect : suspects) {
      // The row is read again: the file may have been cut or removed meanwhile.
      auto user = userOf(kv_, suspect.use, suspect.intact);
      auto& into = user == BlockUser::FILE ? result.files : result.history;
      if (user != BlockUser::NOBODY && into.size() < kDamagedPerChainMax)
        into.insert(suspect.use.ino);
    }
    if (uses.size() < kAuditRowsAtOnce) break;
    after = uses.back();
    auto restMs = kAuditRestPerWork * (env_.clock.bootMs() - beganMs);
    co_await env_.clock.timer().afterDelay(restMs * kj::MILLISECONDS);
  }
  results_[chain] = kj::mv(result);
}

Task<void> DamageAudit::ask(NodeId node, const Blocks& reported, std::vector<Suspect>& suspects) {
  using Answer = capnp::Response<schema::NodeControl::IntactResults>;
  auto control = cluster_.control(node);
  if (control == nullptr)
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a store is unreachable"));
  auto request = KJ_ASSERT_NONNULL(control).intactRequest();
  auto blocks = request.initBlocks(static_cast<uint32_t>(suspects.size()));
  for (uint32_t i = 0; i < blocks.size(); ++i) blocks.set(i, suspects[i].use.block.value);
  auto tried = co_await attempt(withTimeout<Answer>(env_, kAuditAnswerMs, request.send()));
  KJ_IF_MAYBE(e, tried.failure) {
    if (errnoOf(*e) != Errno::NOT_SUP) kj::throwFatalException(kj::mv(*e));
    // Of an older store only what it reports by itself is known.
    std::erase_if(suspects, [&](auto& s) { return reported.count(s.use.block) == 0; });
    co_return;
  }
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  auto bytes = answer.getBytes();
  if (answer.getErr() != Errno::OK || bytes.size() != suspects.size())
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a store does not serve the chain yet"));
  for (uint32_t i = 0; i < bytes.size(); ++i)
    suspects[i].intact = std::max(suspects[i].intact, bytes[i]);
  std::erase_if(suspects, [](auto& s) { return s.intact >= s.use.end; });
}

size_t DamageAudit::count(std::set<InodeId> Result::*which) const {
  std::vector<InodeId> all;
  for (auto& [id, result] : results_)
    all.insert(all.end(), (result.*which).begin(), (result.*which).end());
  std::sort(all.begin(), all.end());
  return static_cast<size_t>(std::unique(all.begin(), all.end()) - all.begin());
}

void DamageAudit::amendHealth(std::vector<HealthSentence>& all) {
  size_t unchecked = 0;
  bool newlyLost = false, capped = false;
  for (auto& [id, reported] : due(true)) {
    unchecked += results_[id].epoch == 0;
    newlyLost = newlyLost || results_[id].reported != reported;
  }
  for (auto& [id, result] : results_) capped = capped || result.files.size() == kDamagedPerChainMax;
  if (auto files = damagedFiles()) {
    all.insert(all.begin(),
               {true, "FILES_DAMAGED",
                (capped ? "at least " : "") + std::to_string(files) +
                    (files == 1 ? " file is" : " files are") +
                    " damaged: some data has no readable replica",
                "reading the lost parts fails (Input/output error)",
                "the errors persist until these parts are overwritten or truncated",
                "list the files with `dfs fsck --verbose`, then restore or remove them, and remove snapshots that contain them", 0});
  } else if (!newlyLost) {
    std::erase_if(all, [](auto& s) { return s.code == "BLOCKS_LOST"; });
  }
  if (auto old = count(&Result::history)) {
    all.push_back({false, "HISTORY_DAMAGED",
                   "deleted files and old versions with unreadable parts: " + std::to_string(old),
                   "they cannot be restored in full", "they expire as usual",
                   "`dfs fsck --verbose` lists them, `dfs trash purge` drops them", 0, true});
  }
  if (unchecked != 0) {
    all.push_back({false, "FILES_UNCHECKED", "files are being compared with the stored blocks",
                   "missing data may not be reported yet",
                   std::to_string(unchecked) + " chains remain", "wait", 0, true});
  }
}

}  // namespace dfs
