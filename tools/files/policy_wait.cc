// dfs policy wait. Only `apply` moves misplaced blocks, so it waits for these only while one runs.
// The cluster repairs chains and converts cold data by itself.

#include "common/async/waiting.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/size_text.h"
#include "fuse-client/vfs/quotas.h"
#include "tools/files/leader_calls.h"
#include "tools/files/placement_walk.h"
#include "tools/files/policies.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kApplyStartMs = 3'000;      // for an `apply` that was started at the same time
constexpr uint64_t kUnseenApplyMs = 30'000;    // without progress, if sessions cannot be listed
constexpr uint64_t kStandstillMs = 3'600'000;  // without a timeout
constexpr uint64_t kWaitPauseMs = 500;
constexpr uint64_t kPausePerWalk = 3;  // so it walks for a quarter of the time
constexpr uint64_t kRemindMs = 10'000;

bool hasAllReplicas(const LeaderCalls::Overview& cluster, const ChainInfo& chain) {
  auto isGood = [&](const ChainMember& member) {
    auto* node = cluster.view.node(member.node);
    return member.state == MemberState::SERVING && node != nullptr &&
           node->isIn(chain.pool.storageClass);
  };
  uint32_t wanted = chain.pool.replicas;
  if (wanted == 0) wanted = cluster.status.settings.effectiveReplicas.value_or(chain.replicas);
  return std::ranges::count_if(chain.members, isGood) >= wanted;
}

uint64_t incompleteChains(const LeaderCalls::Overview& cluster,
                          const std::set<StoragePolicy>& policies) {
  return std::ranges::count_if(cluster.view.chains, [&](auto& entry) {
    auto accepts = [&](StoragePolicy policy) { return policy.accepts(entry.second.pool); };
    return std::ranges::any_of(policies, accepts) && !hasAllReplicas(cluster, entry.second);
  });
}

class PolicyWait {
 public:
  PolicyWait(Job& job, const FileOptions& options, Operand operand)
      : job_(job), options_(options), operand_(kj::mv(operand)), leader_(job.remote()) {}

  Task<void> run(HeldInode top);  // throws unless the policies are met in the end
  JsonObject record() const;

 private:
  Task<void> walk(HeldInode top);
  Task<void> lookAtCluster();
  Task<std::vector<DirectoryPolicy>> policiesOver(InodeId top);
  Task<void> lookAtColdData(InodeId top);
  Task<void> remind(InodeId top);
  void giveUpIfFutile();
  std::string reason() const;
  bool awaitsStripes() const { return mayLackFragments_ && cold_.counts.coldBytes != 0; }
  uint64_t nowMs() const { return job_.remote().env().clock.bootMs(); }

  Job& job_;
  const FileOptions& options_;
  const Operand operand_;
  LeaderCalls leader_;
  kj::Own<PlacementSurvey> survey_;
  uint64_t chains_ = 0;
  bool mayLackFragments_ = false;  // anywhere in the cluster
  uint64_t fragmentBytes_ = 0;
  ColdProgress cold_;  // of all policies that apply in the tree
  bool isColdCounted_ = false;
  std::optional<uint64_t>
      committedMs_;          // what was written before the command was committed by then
  bool seesCluster_ = true;  // not on a restricted machine
  bool seesColdData_ = true;
  bool isApplyRunning_ = false;
  const uint64_t beganMs_ = nowMs();
  uint64_t progressMs_ = beganMs_, applySeenMs_ = beganMs_, walkedMs_ = 0, nextWalkMs_ = 0;
};

Task<void> PolicyWait::walk(HeldInode top) {
  walkedMs_ = nowMs();
  auto survey = kj::heap<PlacementSurvey>(job_, operand_);
  co_await survey->through(kj::mv(top));
  nextWalkMs_ = nowMs() + kPausePerWalk * (nowMs() - walkedMs_);
  if (survey_.get() != nullptr && survey->bytes < survey_->bytes) progressMs_ = nowMs();
  survey_ = kj::mv(survey);
}

Task<void> PolicyWait::lookAtCluster() {
  LeaderCalls::Overview cluster;
  auto failure = co_await attempt(kj::Promise<void>(leader_.look(cluster)));
  KJ_IF_MAYBE(e, failure) {
    if (exitCodeOf(*e) != kExitDenied) kj::throwFatalException(kj::mv(*e));
    seesCluster_ = false;
    job_.progress().say("dfs: this machine may not see whether stores are down or being repaired");
  }
  auto chains = incompleteChains(cluster, survey_->inUse);
  if (chains < std::exchange(chains_, chains)) progressMs_ = nowMs();
  auto bytes = cluster.status.stripes.value_or(status::Stripes()).fragmentBytes;
  if (bytes > std::exchange(fragmentBytes_, bytes) && awaitsStripes()) progressMs_ = nowMs();
  mayLackFragments_ = std::ranges::any_of(cluster.status.health.issues, [](auto& issue) {
    return issue.code.starts_with("STRIPES_") || issue.code == "MANIFESTS_RECOVERING";
  });
  isApplyRunning_ =
      std::ranges::any_of(cluster.status.sessions, [](const status::Session& session) {
        return session.attached && session.what.starts_with(kApplySession);
      });
  if (isApplyRunning_) applySeenMs_ = nowMs();
}

Task<std::vector<DirectoryPolicy>> PolicyWait::policiesOver(InodeId top) {
  auto& policies = job_.tree().vfs().policies();
  auto all = co_await job_.remote().answered(policies.list(top, job_.tree().caller()));
  explainPolicyRefusal(operand_, all.err());
  auto nearest = co_await job_.remote().answered(policies.nearest(top));
  explainPolicyRefusal(operand_, nearest.err());
  if (nearest->directory != top) all->push_back(*nearest);
  co_return kj::mv(*all);
}

Task<void> PolicyWait::lookAtColdData(InodeId top) {
  auto askedMs = nowMs();
  auto all = co_await policiesOver(top);
  if (!committedMs_ && std::ranges::any_of(all, [](auto& one) { return bool(one.cold); })) {
    // This makes mounts commit what they have written. If it fails, only committed data counts.
    [[maybe_unused]] auto usage = co_await job_.remote().answered(
        job_.tree().vfs().quotas().usage(top, Quotas::Freshness::CURRENT));
    committedMs_ = askedMs = nowMs();
    all = co_await policiesOver(top);
  }
  auto before = std::exchange(cold_, {}).counts;
  for (auto& one : all) {
    cold_.counts += one.coldProgress.counts;
    cold_.countedAgoMs = std::max(cold_.countedAgoMs, one.coldProgress.countedAgoMs);
    if (cold_.obstacle.empty()) cold_.obstacle = one.coldProgress.obstacle;
    if (one.hidesFigures && std::exchange(seesColdData_, false))
      job_.progress().say("dfs: this machine may not see the cold data of the enclosing policy");
  }
  isColdCounted_ = cold_.countedAgoMs <= askedMs - committedMs_.value_or(beganMs_);
  if (cold_.counts.dueBytes() < before.dueBytes()) progressMs_ = nowMs();
}

std::string PolicyWait::reason() const {
  if (survey_->files > 0) return "`dfs policy apply` to convert " + survey_->misplacedText();
  if (auto due = cold_.counts.dueBytes(); due != 0) {
    return "the conversion of " + sizeText(static_cast<double>(due)) +
           (cold_.obstacle.empty() ? "" : "; " + cold_.obstacle);
  }
  if (chains_ == 0 && awaitsStripes()) return "the repair of cold data; see `dfs status`";
  if (chains_ == 0) return "the name server to count the cold data";
  return "the repair of " + counted(chains_, "chain", "chains") + "; see `dfs status`";
}

Task<void> PolicyWait::remind(InodeId top) {
  job_.progress().say(operand_.given + ": waiting for " + reason());
  for (auto policy : survey_->inUse) {
    auto plan = co_await job_.remote().answered(job_.tree().vfs().policies().plan(top, policy));
    if (plan.ok() && !plan->after.obstacle.empty())
      job_.progress().say(operand_.given + ": not met: " + plan->after.obstacle);
  }
}

void PolicyWait::giveUpIfFutile() {
  // The walk must have begun after the last `apply` ended.
  auto quietSinceMs = std::max(applySeenMs_, progressMs_);
  bool isAbandoned = walkedMs_ >= quietSinceMs + (seesCluster_ ? kApplyStartMs : kUnseenApplyMs);
  if (survey_->files > 0 && isAbandoned) {
    failCommand(kExitFailed, operand_.given + ": " + survey_->misplacedText() +
                                 " misplaced, and no conversion is running; run " +
                                 applyCommand(operand_));
  }
  auto endMs =
      options_.timeoutSec ? beganMs_ + *options_.timeoutSec * 1000 : progressMs_ + kStandstillMs;
  if (nowMs() >= endMs)
    failCommand(kExitTimeout, operand_.given + ": timed out waiting for " + reason());
}

Task<void> PolicyWait::run(HeldInode top) {
  for (uint64_t remindMs = 0;;) {
    if (survey_.get() == nullptr || (survey_->files > 0 && nowMs() >= nextWalkMs_))
      co_await walk(top);
    if (survey_->unseen > 0) failCommand(kExitPartial, survey_->unseenText());
    if (seesCluster_) co_await lookAtCluster();
    co_await lookAtColdData(top->ino);
    if (survey_->files == 0 && chains_ == 0 && !awaitsStripes() && isColdCounted_ &&
        cold_.counts.dueBytes() == 0)
      co_return;
    giveUpIfFutile();
    if (nowMs() >= remindMs) {
      co_await remind(top->ino);
      remindMs = nowMs() + std::max(kRemindMs, (nowMs() - beganMs_) / 4);
    }
    auto pauseMs = std::clamp((nowMs() - beganMs_) / 20, kWaitPauseMs, kRemindMs);
    co_await job_.remote().env().clock.sleep(pauseMs);
  }
}

JsonObject PolicyWait::record() const {
  JsonObject record{{"path", operand_.given}};
  if (survey_.get() == nullptr) return record;
  record.update({{"files", survey_->files}, {"bytes", survey_->bytes}});
  record["underReplicatedBytes"] = survey_->underReplicatedBytes;
  record.update({{"coldBytes", cold_.counts.coldBytes}, {"dueBytes", cold_.counts.dueBytes()}});
  record["awaitsStripes"] = awaitsStripes();
  record.update({{"incompleteChains", chains_}, {"applyRunning", isApplyRunning_}});
  return record;
}

}  // namespace

Task<void> awaitPolicies(Job& job, const FileOptions& options, Operand operand) {
  auto top = co_await job.findDirectory(operand, kToRead | kToSearch);
  PolicyWait wait(job, options, operand);
  auto failure = co_await attempt(kj::Promise<void>(wait.run(top)));
  bool isMet = failure == nullptr;
  if (isMet || options.json) {
    auto record = wait.record();
    record["met"] = isMet;
    co_await job.report(options.json, record, operand.given + ": all files meet their policies");
  }
  KJ_IF_MAYBE(e, failure) job.failed(exitCodeOf(*e), sentenceOfFailure(*e));
}

}  // namespace dfs
