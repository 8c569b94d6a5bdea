#include "storaged/chain/bad_blocks.h"

#include "common/limits.h"

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kName = "bad-blocks";
constexpr const char* kNewName = "bad-blocks.new";
constexpr const char* kLost = "lost";
constexpr size_t kListBytesMax = kBadBlocksMax * 32;
constexpr uint64_t kTendMs =
    2'000;  // between looks at one of them: others may have a good copy again

}  // namespace

BadBlocks::BadBlocks(Env& env, ViewKeeper& keeper, BlockStore& store, Forward& forward,
                     BlockTurns& turns)
    : env_(env), keeper_(keeper), store_(store), forward_(forward), turns_(turns), tasks_(*this) {}

void BadBlocks::taskFailed(kj::Exception&& e) {
  KJ_LOG(ERROR, "work on bad copies ended", e);
  tending_ = false;
}

bool BadBlocks::stillBad(BlockId block) const {
  auto known = bad_.find(block);
  if (known == bad_.end()) return false;
  KJ_IF_MAYBE(stored, store_.find(block)) return stored->at == known->second.at;
  return false;
}

size_t BadBlocks::lost() const {
  return static_cast<size_t>(
      std::count_if(bad_.begin(), bad_.end(), [](auto& entry) { return entry.second.lost; }));
}

void BadBlocks::note(BlockId block, Bad now) {
  auto known = bad_.find(block);
  if (known == bad_.end() && bad_.size() >= kBadBlocksMax) return;
  if (known != bad_.end() && known->second == now) return;
  bad_[block] = now;
  ++changes_;
  if (tending_) return;
  tending_ = true;
  tasks_.add(tend());
}

void BadBlocks::forget(BlockId block) {
  if (bad_.erase(block) != 0) ++changes_;
}

void BadBlocks::repaired(BlockId block) {
  ++repaired_;
  repairedAtSec_ = env_.clock.wallTime().sec;
  forget(block);
}

Task<Errno> BadBlocks::takeFrom(NodeId node, BlockId block) {
  auto turn = co_await turns_.exclusive(block);
  bool bothServe =
      keeper_.serves(block.chain()) && node != keeper_.self() &&
      keeper_.view().chain(block.chain())->stateOf(node).orDefault(MemberState::OFFLINE) ==
          MemberState::SERVING;
  if (!bothServe) co_return Errno::WRONG_EPOCH;
  BlockVersion here;
  KJ_IF_MAYBE(stored, store_.find(block)) here = stored->at;
  auto err = co_await forward_.installFrom(node, block, here, true);
  if (err == Errno::OK) err = co_await store_.sync();
  if (err == Errno::OK) repaired(block);
  co_return err;
}

void BadBlocks::found(BlockId block) {
  KJ_IF_MAYBE(stored, store_.find(block)) {
    auto known = bad_.find(block);
    if (known == bad_.end()) {
      note(block, {stored->at, false});
      found_.wake();
    }
    if (mending_.insert(block).second) tasks_.add(mend(block, stored->at));
  }
}

Task<void> BadBlocks::mend(BlockId block, BlockVersion at) {
  auto turn = co_await turns_.exclusive(block);
  KJ_DEFER(mending_.erase(block));
  bool still = false;
  KJ_IF_MAYBE(s, store_.find(block)) still = s->at == at;
  auto chain = keeper_.view().chain(block.chain());
  if (!still || chain == nullptr || !keeper_.serves(block.chain())) co_return;
  auto others = kj::heap<std::vector<NodeId>>();
  for (auto& m : chain->members) {
    // Whatever its state: a copy that is not older and matches its sums is what this one was.
    auto node = keeper_.view().node(m.node);
    if (node != nullptr && node->online && m.node != keeper_.self()) others->push_back(m.node);
  }
  bool allAsked = others->size() + 1 == chain->members.size();
  auto err = co_await forward_.repair(block, kj::mv(others), at, true);
  if (err == Errno::OK) {
    repaired(block);
    co_return;
  }
  Bad now{at, allAsked && err == Errno::NO_BLOCK};
  auto known = bad_.find(block);
  if (now.lost && (known == bad_.end() || !known->second.lost)) {
    KJ_LOG(ERROR, "a bad copy of a block cannot be replaced: no other member has a good one",
           block);
  }
  note(block, now);
}

Task<void> BadBlocks::tend() {
  while (!bad_.empty() || saved_ != changes_) {
    if (saved_ != changes_) co_await save();
    co_await env_.clock.timer().afterDelay(kTendMs * kj::MILLISECONDS);
    std::vector<BlockId> gone;
    for (auto& [block, bad] : bad_) {
      if (store_.find(block) == nullptr) gone.push_back(block);
    }
    for (auto block : gone) forget(block);
    // Where one could be mended the others probably can.
    for (size_t before = SIZE_MAX; !bad_.empty() && bad_.size() < before;) {
      before = bad_.size();
      co_await tendNext();
    }
  }
  tending_ = false;
}

Task<void> BadBlocks::tendNext() {
  auto next = bad_.upper_bound(last_);
  if (next == bad_.end()) next = bad_.begin();
  auto block = last_ = next->first;
  auto err = co_await verify(block);
  if (err != Errno::CORRUPT) {
    forget(block);  // it was written to since, or the disk gives the right bytes again
    co_return;
  }
  KJ_IF_MAYBE(stored, store_.find(block)) {
    if (mending_.insert(block).second) co_await mend(block, stored->at);
  }
}

Task<Errno> BadBlocks::verify(BlockId block) {
  auto turn = co_await turns_.shared(block);
  co_return co_await store_.verify(block);
}

Task<void> BadBlocks::save() {
  auto changes = changes_;
  std::string text = "1\n";
  for (auto& [block, bad] : bad_) {
    text += std::to_string(block.value) + (bad.lost ? std::string(" ") + kLost : "") + "\n";
  }
  auto opened = co_await env_.disk.open(kNewName, OpenMode::CREATE);
  auto err = opened.err();
  if (opened.ok()) {
    auto& file = **opened;
    err = co_await file.truncate(0);
    if (err == Errno::OK) err = co_await file.write(0, kj::StringPtr(text.c_str()).asBytes());
    if (err == Errno::OK) err = co_await file.sync();
  }
  if (err == Errno::OK) err = co_await env_.disk.rename(kNewName, kName);
  if (err == Errno::OK) err = co_await env_.disk.syncDirectory("");
  // On a full disk it is tried again with the next change.
  if (err != Errno::OK) KJ_LOG(WARNING, "the list of bad blocks cannot be written", nameOf(err));
  saved_ = changes;
}

Task<void> BadBlocks::load() {
  auto opened = co_await env_.disk.open(kName, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return;
  auto size = kj::min<uint64_t>((*opened)->size(), kListBytesMax);
  auto bytes = kj::heapArray<kj::byte>(size);
  auto got = co_await (*opened)->read(0, bytes);
  if (!got.ok()) co_return;
  std::istringstream lines(std::string(reinterpret_cast<char*>(bytes.begin()), *got));
  std::string version, line;
  if (!std::getline(lines, version) || version != "1") co_return;
  while (std::getline(lines, line)) {
    std::istringstream words(line);
    uint64_t id = 0;
    std::string lost;
    words >> id >> lost;
    KJ_IF_MAYBE(stored, store_.find(BlockId(id))) note(BlockId(id), {stored->at, lost == kLost});
  }
}

}  // namespace dfs
