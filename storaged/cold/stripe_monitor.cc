#include "storaged/cold/stripe_monitor.h"

namespace dfs {
namespace {

constexpr size_t kReconciledAtOnce = 4, kRebuiltAtOnce = 2;
constexpr uint64_t kScheduleMs = 250;
constexpr uint64_t kReleaseWaitMs = 2'000;

}  // namespace

struct StripeMonitor::Pass {
  StripeId id;
  uint64_t generation;
  IdRange left = {};  // of the range that it compares
  Setbacks setbacks = {};
  std::map<BlockId, Findings> work = {};  // of the last page
  uint64_t coldBlocks = 0, pages = 0;
};

StripeMonitor::StripeMonitor(const ColdParts& parts, AskFates askFates)
    : parts_(parts),
      askFates_(kj::mv(askFates)),
      turns_(kReconciledAtOnce, UINT32_MAX),
      pacedTurns_(kRebuiltAtOnce, UINT32_MAX) {
  parts_.keeper.onInstall([this]() { viewChanged(); });
  tasks_.add(schedule());
}

void StripeMonitor::viewChanged() {
  auto& keeper = parts_.keeper;
  for (auto chain : keeper.reconfigured()) {
    for (const auto& stripe : keeper.view().chain(chain)->stripes) stateOf({chain, stripe.code});
  }
  for (auto& [id, entry] : stripes_) {
    if (keeper.stripe(id) != nullptr && keeper.isHead(id.chain)) {
      entry.state.see(keeper.view(), *keeper.view().chain(id.chain));
    } else {
      entry.state.retire();
    }
  }
  if (!stripes_.empty()) due_.wake();
}

std::vector<StripeId> StripeMonitor::activeIn(ChainId chain) const {
  std::vector<StripeId> ids;
  for (auto at = stripes_.lower_bound({chain, {}}); at != stripes_.end(); ++at) {
    if (at->first.chain != chain) break;
    if (at->second.state.isActive()) ids.push_back(at->first);
  }
  return ids;
}

StripeReports StripeMonitor::reports() {
  StripeReports all;
  for (auto& [id, entry] : stripes_) {
    if (entry.state.isActive()) all[id] = entry.state.report(id.code);
  }
  return all;
}

std::optional<uint32_t> StripeMonitor::lostFrom(const Manifest& manifest) {
  StripeId id{manifest.block.chain(), manifest.code};
  if (!parts_.keeper.isHead(id.chain)) return std::nullopt;
  return parts_.keeper.stripe(id) == nullptr ? 0 : stateOf(id).lostFrom(manifest.block);
}

// --- passes ---

Task<void> StripeMonitor::schedule() {
  co_await due_.next();
  for (;;) {
    for (auto& [id, entry] : stripes_) {
      if (!parts_.keeper.mayServe() || !parts_.keeper.serves(id.chain)) continue;
      if (!entry.isPassing && entry.state.isPassDue(now())) tasks_.add(pass(id));
      if (!entry.isChecking && entry.state.hasSuspects()) tasks_.add(checkSuspects(id));
    }
    auto tick = parts_.env.clock.sleep(kScheduleMs);
    co_await tick.exclusiveJoin(due_.next());
  }
}

Task<void> StripeMonitor::pass(StripeId id) {
  auto& entry = stripes_.at(id);
  auto& state = entry.state;
  entry.isPassing = true;
  KJ_DEFER(entry.isPassing = false);
  auto beganMs = now();
  state.beginPass(beganMs);
  Pass pass{id, state.generation()};
  for (auto left = idsOf(id.chain); left.above < left.upTo;) {
    ChangedRanges ranges(parts_, id, left, pass.setbacks);
    {
      auto turn = co_await turns_.reserve(1);
      if (state.generation() != pass.generation) co_return;
      co_await ranges.find();
    }
    if (state.generation() != pass.generation) co_return;
    note(id, ranges.skipped(), pass.setbacks);
    pass.coldBlocks += ranges.skippedColdBlocks();
    for (auto range : ranges.changed()) {
      pass.left = range;
      co_await compareRange(pass, ranges);
      if (state.generation() != pass.generation) co_return;
    }
    co_await ranges.confirm();
    if (state.generation() != pass.generation) co_return;
    left.above = ranges.upTo();
  }
  state.endPass(now(), now() - beganMs, pass.coldBlocks);
}

Task<void> StripeMonitor::compareRange(Pass& pass, ChangedRanges& ranges) {
  auto id = pass.id;
  auto& state = stateOf(id);
  for (; pass.left.above < pass.left.upTo; ++pass.pages) {
    // Clients wait for lost manifests.
    if (pass.pages != 0 && manifestsLostAt(*parts_.keeper.view().chain(id.chain)) == 0)
      co_await parts_.pace.turn();
    co_await comparePage(pass, ranges);
    auto work = std::exchange(pass.work, {});
    for (const auto& one : work) {
      kj::Own<Admission::Room> turn;
      RepairPace::Transfer transfer;
      if (one.second.needsReading) {
        turn = co_await pacedTurns_.reserve(1);
        transfer = co_await parts_.pace.transferTurn(kBlockBytes);
      }
      if (state.generation() != pass.generation) break;
      (void)co_await reconcileIn(id, one.first, pass.setbacks);
    }
    if (state.generation() != pass.generation) co_return;
  }
}

Task<void> StripeMonitor::comparePage(Pass& pass, ChangedRanges& ranges) {
  // The chain's blocks come first: one that becomes cold later has its fragments listed, or gets them
  // from an encoding that reconciles it.
  auto turn = co_await turns_.reserve(1);
  auto id = pass.id;
  auto& state = stateOf(id);
  auto range = pass.left;
  auto page = co_await readBlockPage(parts_.env.clock, parts_.store, range, kInventoryBlocksMax,
                                     Digests::WITHOUT);
  if (state.generation() != pass.generation) co_return;
  if (!page.atEnd) range.upTo = page.blocks.rbegin()->first;
  auto epoch = parts_.keeper.epochOf(id.chain);
  auto listing =
      co_await listStripe(parts_.client, *parts_.keeper.stripe(id), epoch, range, pass.setbacks);
  pass.left.above = listing.upTo;
  co_await dropFreed(page, listing);

  std::map<BlockId, std::optional<uint64_t>> manifests;
  for (const auto& entry : listing.blocks) manifests.try_emplace(entry.first);
  for (const auto& [block, listed] : page.blocks) {
    if (block > listing.upTo) break;
    auto manifest = Manifest::decode(listed.state.label);
    if (manifest && manifest->code == id.code) manifests[block] = manifest->id();
  }
  auto settled = assess(id.code, listing.none, std::nullopt, epoch);
  for (auto [block, manifest] : manifests) {
    pass.coldBlocks += manifest.has_value();
    ranges.noteBlock(block, listing.of(block), manifest);
    auto found = assess(id.code, listing.of(block), manifest, epoch);
    if (found.needsWork || state.lostFrom(block)) {
      pass.work[block] = found;
    } else {
      settled.add(found);
    }
  }
  note(id, settled, pass.setbacks);
}

Task<void> StripeMonitor::dropFreed(const BlockPage& page, StripeListing& listing) {
  // A member that was away may have many, which would take long one by one.
  std::vector<BlockId> absent;
  for (const auto& entry : listing.blocks) {
    if (!page.blocks.contains(entry.first) && absent.size() < kBlocksPerReclaimMax)
      absent.push_back(entry.first);
  }
  if (absent.empty()) co_return;
  auto fates = co_await askFates_(absent);
  for (size_t member = 0; fates.ok() && member < listing.none.size(); ++member) {
    std::vector<FragmentRef> refs;
    for (size_t i = 0; i < absent.size(); ++i) {
      const auto& fragment = listing.of(absent[i])[member].fragment;
      if (fragment && fates->at(i) == BlockFate::FREED) refs.push_back(fragment->ref);
    }
    if (refs.empty()) continue;
    auto err = co_await removeFreed(listing.none[member].member.node, refs);
    if (err != Errno::OK) continue;
    for (const auto& ref : refs) listing.blocks[ref.block][member].fragment.reset();
  }
}

void StripeMonitor::note(StripeId id, Findings found, const Setbacks& setbacks) {
  // The return of a member that is offline causes a pass anyway.
  for (auto node : setbacks.silent) found.hasFailed |= parts_.keeper.isOnline(node);
  found.hasFailed |= !setbacks.full.empty();
  stateOf(id).note(found, now());
}

// --- single blocks ---

Task<Findings> StripeMonitor::reconcileIn(StripeId id, BlockId block, Setbacks& setbacks) {
  auto turn = co_await turns_.reserve(1);
  auto& state = stateOf(id);
  auto generation = state.generation();
  BlockReconciler reconciler(parts_, askFates_, setbacks, block, id.code);
  auto tried = co_await attempt(kj::Promise<Findings>(reconciler.run()));
  KJ_IF_MAYBE(e, tried.failure) KJ_LOG(ERROR, "a cold block cannot be reconciled", block, *e);
  auto found = tried.value.orDefault(Findings::unknown());
  if (state.generation() != generation) {
    if (state.isActive()) state.suspect(block);
    co_return Findings::unknown();
  }
  if (!found.hasFailed || reconciler.lost().any()) state.noteLost(block, reconciler.lost());
  note(id, found, setbacks);
  co_return found;
}

void StripeMonitor::suspect(BlockId block) {
  for (auto id : activeIn(block.chain())) stateOf(id).suspect(block);
}

Task<void> StripeMonitor::checkSuspects(StripeId id) {
  auto& entry = stripes_.at(id);
  entry.isChecking = true;
  KJ_DEFER(entry.isChecking = false);
  Setbacks setbacks;
  for (auto generation = entry.state.generation(); auto block = entry.state.takeSuspect();) {
    if (generation != entry.state.generation()) setbacks = {};
    generation = entry.state.generation();
    (void)co_await reconcileIn(id, *block, setbacks);
  }
}

Task<Errno> StripeMonitor::reconcile(BlockId block) {
  if (!parts_.keeper.isHead(block.chain())) co_return Errno::WRONG_EPOCH;
  auto result = Errno::OK;
  auto ids = activeIn(block.chain());
  // Its own code comes first: another one's fragments stay until these are sealed.
  auto code = manifestOf(parts_.store, block).value_or(Manifest()).code;
  std::stable_partition(ids.begin(), ids.end(), [code](StripeId id) { return id.code == code; });
  for (auto id : ids) {
    Setbacks setbacks;
    auto found = co_await reconcileIn(id, block, setbacks);
    if (!found.hasFailed && stateOf(id).lostFrom(block)) co_return Errno::CORRUPT;
    if (found.hasFailed || found.needsWork || found.degraded.any()) result = Errno::AGAIN;
  }
  co_return result;
}

kj::Promise<void> StripeMonitor::release(const Freed& freed) {
  std::map<std::pair<NodeId, ChainId>, std::vector<FragmentRef>> removals;
  for (const auto& [block, manifest] : freed) {
    for (auto id : activeIn(block.chain())) {
      auto& state = stateOf(id);
      if (state.hasLeftovers() || parts_.fragmentLocks.updated(block)) state.suspect(block);
      if (!manifest || manifest->code != id.code) continue;
      state.noteLost(block, {});
      state.noteColdBlocks(-1);
      auto ref = FragmentRef::of(*manifest, 0);
      for (auto member : parts_.keeper.stripe(id)->members) {
        ref.position = member.position;
        removals[{member.node, id.chain}].push_back(ref);
      }
    }
  }
  if (removals.empty()) return kj::READY_NOW;
  kj::Vector<kj::Promise<Errno>> calls;
  for (auto& [to, refs] : removals) calls.add(removeFreed(to.first, kj::mv(refs)));
  auto all = kj::joinPromises(calls.releaseAsArray()).ignoreResult().fork();
  tasks_.add(all.addBranch());
  return all.addBranch().exclusiveJoin(parts_.env.clock.sleep(kReleaseWaitMs));
}

Task<Errno> StripeMonitor::removeFreed(NodeId node, std::vector<FragmentRef> refs) {
  FragmentClient::To to{node, parts_.keeper.epochOf(refs[0].block.chain())};
  auto err = co_await parts_.client.remove(to, refs);
  if (err == Errno::OK || !parts_.keeper.isOnline(node)) co_return err;
  for (const auto& ref : refs) suspect(ref.block);
  co_return err;
}

}  // namespace dfs
