#include "nameserver/cluster/reclaim.h"

#include "common/async/retry.h"
#include "nameserver/cluster/store_blocks.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kRoundMs = 1'000;
constexpr uint64_t kReportedWithinMs = 4 * kBeatMs;
constexpr size_t kFreedPagesPerRound = 64;  // then trims and ended sessions have their turn
constexpr size_t kRereadBlocksMax = 65536;  // in each round
constexpr size_t kSkippedChainsPerPage = 1024;
constexpr uint32_t kTrimsPerRound = 64;

}  // namespace

Reclaim::Reclaim(Env& env, ClusterState& state, Proposer& proposer, StoreRegistry& registry,
                 ViewPublisher& publisher)
    : env_(env), state_(state), proposer_(proposer), registry_(registry), publisher_(publisher) {
  tasks_.add(runFreed());
}

kj::Promise<void> Reclaim::guarded(kj::Promise<void> work, kj::StringPtr what) {
  return work.catch_([what](kj::Exception&& e) {
    // A daemon or the lead went away: the next round starts from the state as it is then.
    KJ_LOG(WARNING, "a round of block deletion failed and will be repeated", what,
           e.getDescription());
  });
}

Task<void> Reclaim::runFreed() {
  for (;;) {
    auto pauseMs = std::exchange(hasMoreFreed_, false) ? 1 : kRoundMs;
    co_await env_.clock.timer().afterDelay(pauseMs * kj::MILLISECONDS);
    if (!proposer_.leading()) co_return;
    if (paused_) continue;
    auto work = guarded(freedRound(), "reclaim");
    co_await kj::mv(work);
  }
}

Task<void> Reclaim::freedRound() {
  co_await trimRound();
  co_await deleteFreed();
  co_await endedRound();
  hasMoreFreed_ = above_ != BlockId();
}

Task<void> Reclaim::trimRound() {
  for (auto ino : state_.trims(InodeId(), kTrimsPerRound)) {
    bool more = true;
    while (more && !paused_) {
      auto message = proposer_.command();
      auto trim = message->getRoot<schema::Command>().getDo().initTrim();
      trim.setIno(ino.value);
      trim.setRowsMax(kRowsPerTrim);
      auto outcome = co_await proposer_.propose(kj::mv(message));
      auto answer = outcome->getRoot<schema::Outcome>().asReader();
      more = answer.getErr() == Errno::OK && answer.getCount() != 0;
      if (answer.getErr() != Errno::OK) {
        KJ_LOG(WARNING, "the blocks of a removed file could not be released", ino,
               nameOf(answer.getErr()));
      }
    }
  }
}

Task<void> Reclaim::endedRound() {
  auto now = registry_.nowMs();
  publisher_.refresh();
  auto unfenced = state_.unfencedSessions();
  std::map<SessionId, Ended> ended;
  std::vector<SessionId> over;
  for (auto session : state_.endedSessions()) {
    auto known = ended_.find(session);
    auto first = known == ended_.end() ? Ended{now, publisher_.view().version} : known->second;
    if (ended.size() < kSessionsMax) ended[session] = first;
    bool old = now - first.seenMs >= kRangesKeptMs;
    bool fenced = std::find(unfenced.begin(), unfenced.end(), session) == unfenced.end();
    if (fenced ? old : mayFence(session, first.view, old)) over.push_back(session);
  }
  ended_ = kj::mv(ended);
  for (auto session : over) {
    if (paused_) co_return;
    co_await clearUnnamed(session);
    co_await forget(session);
  }
}

bool Reclaim::mayFence(SessionId session, uint64_t view, bool old) {
  if (!publisher_.unsettledBecause(view).empty()) return false;
  if (old) return true;
  // Who is away would keep what nobody names, until the search for orphans comes by.
  for (auto& range : state_.blockRanges(session)) {
    auto chain = publisher_.view().chain(range.first.chain());
    if (chain != nullptr && !allHere(*chain)) return false;
  }
  return true;
}

Task<void> Reclaim::forget(SessionId session) {
  bool more = true;
  while (more && !paused_) {
    auto message = proposer_.command();
    message->getRoot<schema::Command>().getDo().setForgetSession(session.value);
    auto outcome = co_await proposer_.propose(kj::mv(message));
    auto answer = outcome->getRoot<schema::Outcome>().asReader();
    more = answer.getErr() == Errno::OK && answer.getCount() != 0;
  }
}

// --- freed blocks ---

bool Reclaim::allHere(const ChainInfo& chain) {
  if (chain.servingCount() == 0) return false;  // its members may be comparing what they have
  for (auto& m : chain.members) {
    auto node = publisher_.view().node(m.node);
    bool here = node != nullptr && registry_.presence(*node) == Presence::ALIVE;
    if (!here && !isOut(m)) return false;
  }
  return true;
}

bool Reclaim::isOut(const ChainMember& member) {
  auto node = publisher_.view().node(member.node);
  return member.state == MemberState::OFFLINE && node != nullptr &&
         registry_.presence(*node) == Presence::GONE;
}

bool Reclaim::isShortOfSpace(NodeId node) {
  auto store = registry_.find(node);
  return store != nullptr && store->space.free < 2 * store->space.reserve;
}

bool Reclaim::isShortOfSpace(const ChainInfo& chain) {
  auto isShort = [this](auto& member) { return this->isShortOfSpace(member.node); };
  auto hasOne = [&](auto& of) { return std::ranges::any_of(of.members, isShort); };
  return hasOne(chain) || std::ranges::any_of(chain.stripes, hasOne);
}

bool Reclaim::waitsForGrace() {
  // A large backlog is not read again before it is due.
  return inGrace_ > kRereadBlocksMax && registry_.nowMs() < walkEndedMs_ + kReclaimGraceMs &&
         std::ranges::none_of(publisher_.view().nodes,
                              [this](auto& node) { return isShortOfSpace(node.first); });
}

Reclaim::Blocks Reclaim::nextDue() {
  auto& view = publisher_.view();
  auto isAway = [&](ChainId id) { return view.chain(id) != nullptr && !allHere(*view.chain(id)); };
  for (size_t skipped = 0;; ++skipped) {
    if (skipped == kSkippedChainsPerPage) return {};
    auto first = state_.reclaims(above_, 1);
    if (first.empty() || !isAway(first[0].block.chain())) break;
    above_ = lastBlockOf(first[0].block.chain());  // invariant 2
  }
  auto freed = state_.reclaims(above_, kBlocksPerReclaimMax);
  Blocks due;
  ChainId id;
  bool away = false, urgent = false;
  for (auto [block, stamp] : freed) {
    if (std::exchange(id, block.chain()) != block.chain()) {
      away = isAway(id);
      urgent = view.chain(id) != nullptr && isShortOfSpace(*view.chain(id));
    }
    if (away) continue;
    if (grace_.isOver(stamp) || urgent) {
      due.push_back(block);
    } else {
      ++inGrace_;
    }
  }
  above_ = freed.size() < kBlocksPerReclaimMax ? BlockId() : freed.back().block;
  return due;
}

Task<void> Reclaim::deleteFreed() {
  if (above_ == BlockId()) {
    if (waitsForGrace()) co_return;
    inGrace_ = 0;
    grace_.beginWalk(registry_.nowMs());
  }
  for (size_t page = 0; page < kFreedPagesPerRound && !paused_; ++page) {
    auto blocks = nextDue();
    if (above_ == BlockId()) grace_.endWalk(walkEndedMs_ = registry_.nowMs());
    if (!blocks.empty()) {
      co_await proposer_.settled();  // a removal that a power cut takes back would need them
      if (paused_) co_return;
      co_await removeEverywhere(kj::mv(blocks));
    }
    if (above_ == BlockId()) co_return;
    co_await env_.clock.timer().afterDelay(kj::MILLISECONDS);
  }
}

Task<void> Reclaim::removeEverywhere(Blocks blocks) {
  std::map<NodeId, Blocks> perNode;
  std::map<BlockId, uint32_t> missing;  // members that have yet to say that it is gone
  std::map<ChainId, uint64_t> epochs;   // in which they were asked
  for (auto block : blocks) {
    missing[block] = 0;
    auto chain = publisher_.view().chain(block.chain());
    if (chain == nullptr) continue;
    epochs[chain->id] = chain->epoch;
    for (auto& m : chain->members) {
      if (isOut(m)) continue;
      perNode[m.node].push_back(block);
      missing[block] += 1;
    }
  }
  kj::Vector<kj::Promise<void>> calls;
  for (auto& [node, theirs] : perNode) {
    calls.add(guarded(removeAt(node, theirs, &missing), "removal of blocks"));
  }
  auto all = kj::joinPromises(calls.releaseAsArray());
  co_await kj::mv(all);
  if (paused_) co_return;

  Blocks gone;
  for (auto& [block, count] : missing) {
    // Who has come back meanwhile may have got it again.
    auto chain = publisher_.view().chain(block.chain());
    if (count == 0 && (chain == nullptr || chain->epoch == epochs[chain->id])) gone.push_back(block);
  }
  if (gone.empty()) co_return;
  auto message = proposer_.command();
  auto list = message->getRoot<schema::Command>().getDo().initReclaimed().initBlocks(
      static_cast<uint32_t>(gone.size()));
  for (uint32_t i = 0; i < gone.size(); ++i) list.set(i, gone[i].value);
  deletedBytes_ = bytesJustDeleted() + gone.size() * kBlockBytes;
  deletedReportedMs_ = registry_.nowMs() + kReportedWithinMs;
  co_await proposer_.propose(kj::mv(message));
}

uint64_t Reclaim::bytesJustDeleted() {
  return registry_.nowMs() < deletedReportedMs_ ? deletedBytes_ : 0;
}

Task<void> Reclaim::removeAt(NodeId node, Blocks blocks, std::map<BlockId, uint32_t>* missing) {
  // `missing` lives in removeEverywhere, which waits for all calls or drops them first.
  auto store = registry_.find(node);
  if (store == nullptr || store->control == nullptr) co_return;
  auto control = KJ_ASSERT_NONNULL(registry_.liveness(node).control);
  auto request = control.removeRequest();
  auto list = request.initBlocks(static_cast<uint32_t>(blocks.size()));
  for (uint32_t i = 0; i < blocks.size(); ++i) list.set(i, blocks[i].value);
  auto answered =
      withTimeout(env_, kSessionLeaseMs,
                  kj::Promise<capnp::Response<schema::NodeControl::RemoveResults>>(request.send()));
  auto answer = co_await kj::mv(answered);
  std::set<BlockId> asked(blocks.begin(), blocks.end());
  for (auto removed : answer.getRemoved()) {
    if (asked.erase(BlockId(removed)) != 0) (*missing)[BlockId(removed)] -= 1;
  }
}

}  // namespace dfs
