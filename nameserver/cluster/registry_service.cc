#include "nameserver/cluster/registry_service.h"

#include "common/cluster/versions.h"

#include <algorithm>
#include <format>

namespace dfs {
namespace {

constexpr uint32_t kAsksMax = 65536;  // chains in one beat
constexpr size_t kCommandBytesMax = 8192;
constexpr size_t kRecordsPerAnswer = 64;  // that take as long as sending any answer
constexpr uint32_t kDiskSawMax = 1024;
constexpr size_t kSampledBlocksMax = 64;  // status names files from them; `count` is exact

void noteBad(StoreLiveness& store, schema::Registration::BeatParams::Reader beat, uint64_t nowMs) {
  if (store.bad.count() == 0) store.badSinceMs = nowMs;
  store.bad = readBadBlocks(beat.getBad(), beat.getDamage());
}

StoreTraffic trafficOf(schema::Registration::Traffic::Reader told) {
  auto counters = [](auto of) {
    return StoreTraffic::Counters{of.getBytes(), of.getRequests(), of.getTotalUs()};
  };
  return {told.getClockMs(), counters(told.getRead()), counters(told.getWrite())};
}

BlockSample sampleOf(schema::Registration::BlockSample::Reader told) {
  BlockSample sample{told.getCount(), {}};
  for (auto block : told.getFirst()) {
    if (sample.first.size() < kSampledBlocksMax) sample.first.emplace_back(block);
  }
  return sample;
}

std::map<ChainId, uint64_t> epochsOf(capnp::List<schema::Registration::SyncedChain>::Reader told) {
  std::map<ChainId, uint64_t> epochs;
  for (auto one : told) epochs[ChainId(one.getChain())] = one.getEpoch();
  return epochs;
}

bool noteReport(StoreLiveness& store, schema::Registration::Report::Reader told) {
  // True: it is apart from some store, or was until now.
  store.scrub = {told.getBlocks(),    told.getScrubPeriod(), told.getScrubBegan(),
                 told.getScrubRead(), told.getScrubEnded(),  told.getScrubHurried(),
                 told.getMended(),    told.getMendedAt()};
  store.diskState = {told.getFormat(),
                     told.getBlocksToConvert(),
                     told.getMetadataRepairs(),
                     told.getLastMetadataRepair().cStr(),
                     told.getLastMetadataRepairAt(),
                     told.getOutOfInodes(),
                     told.getOutOfDescriptors(),
                     told.getIndexDiskFull(),
                     sampleOf(told.getRolledBack())};
  store.setAside = sampleOf(told.getSetAside());
  std::vector<uint32_t> probes;
  for (auto us : told.getDiskProbesUs()) probes.push_back(us);
  store.lastDiskProbeUs = probes.empty() ? 0 : probes.back();
  store.latency.noteDiskProbes(kj::mv(probes));
  if (told.hasTraffic()) store.traffic = trafficOf(told.getTraffic());
  if (told.hasHeld()) {
    store.counting = false;
    store.held.clear();
    for (auto held : told.getHeld()) store.held[ChainId(held.getChain())] = held.getBytes();
  }
  auto before = std::exchange(store.faultyLinks, {});
  auto note = [&](auto numbers, LinkFault fault) {
    for (auto number : numbers) {
      auto known = before.find(NodeId(number));
      store.faultyLinks[NodeId(number)] = {
          fault, known == before.end() ? store.lastBeatMs : known->second.sinceMs};
    }
  };
  note(told.getSlow(), LinkFault::SLOW);
  note(told.getUnreached(), LinkFault::NO_ANSWER);
  note(told.getDropsLarge(), LinkFault::DROPS_LARGE);
  store.congested = told.getCongested();
  bool diskChanged = told.getDiskStalls() != (store.diskStallsMs != 0);
  if (diskChanged) store.diskStallsMs = told.getDiskStalls() ? store.lastBeatMs : 0;
  return !store.faultyLinks.empty() || !before.empty() || diskChanged;
}

bool noteColdData(StoreLiveness& store, schema::Registration::Report::Reader told) {
  // True: a write waits for the leader (Z9).
  store.badFragments = told.getBadFragments();
  if (told.hasFragments())
    store.noteFragments(std::make_shared<FragmentBytes>(fromWire(told.getFragments())));
  if (!told.hasStripes()) return false;
  store.stripes = std::make_shared<StripeReports>(fromWire(told.getStripes()));
  return std::ranges::any_of(*store.stripes,
                             [](auto& one) { return !one.second.blockers.empty(); });
}

class RegistrationServer final : public schema::Registration::Server {
  // Dropped with the daemon's connection.
 public:
  RegistrationServer(kj::Own<Leash> leash, NodeId node, uint64_t registration)
      : leash_(kj::mv(leash)), node_(node), registration_(registration) {}
  KJ_DISALLOW_COPY(RegistrationServer);

  ~RegistrationServer() noexcept(false) {
    KJ_IF_MAYBE(ends, leash_->ends()) {
      ends->registry.dropped(node_, registration_);
      ends->publisher.trigger.fire();
    }
  }

  kj::Promise<void> beat(BeatContext context) override { return answer(context); }

 private:
  Errno note(schema::Registration::BeatParams::Reader params) {
    KJ_IF_MAYBE(ends, leash_->ends()) {
      auto store = ends->registry.registered(node_, registration_);
      if (store == nullptr) return Errno::STALE;
      auto node = ends->publisher.view().node(node_);
      bool wasGone = node == nullptr || ends->registry.presence(*node) == Presence::GONE;
      if (node == nullptr || (wasGone && store->broken.empty())) {
        ends->publisher.trigger.fire();
        return Errno::STALE;
      }
      if (params.getSynced().size() > kAsksMax || params.getCompared().size() > kAsksMax)
        return Errno::INVAL;
      auto asks = epochsOf(params.getSynced());
      store->compared = epochsOf(params.getCompared());
      std::string broken(params.getBroken().begin(), params.getBroken().size());
      store->activity = params.getActivity();
      bool news = asks != store->asks || broken != store->broken || !store->compared.empty() ||
                  store->activity == schema::Registration::Activity::BLOCKED;
      if (broken.empty() && !store->broken.empty()) {
        store->silentSinceMs = 0;
        store->outAt = 0;
      }
      store->beats += 1;
      store->lastBeatMs = ends->registry.nowMs();
      store->latency.noteHeartbeat(store->lastBeatMs, node->incarnation);
      store->viewInstalled = params.getViewInstalled();
      store->viewSettled = params.getViewSettled();
      if (!store->space.full()) store->fullSinceMs = store->lastBeatMs;
      store->space = fromWire(params.getSpace());
      store->broken = kj::mv(broken);
      if (params.hasBad()) noteBad(*store, params, store->lastBeatMs);
      if (params.hasReport()) news = noteReport(*store, params.getReport()) || news;
      if (params.hasReport()) news = noteColdData(*store, params.getReport()) || news;
      store->asks = kj::mv(asks);
      if (news) ends->publisher.trigger.fire();
      ends->publisher.checkFences();
      return Errno::OK;
    }
    return Errno::NOT_LEADER;
  }

  Task<void> answer(BeatContext context) {
    auto refusal = note(context.getParams());
    if (refusal != Errno::OK) {
      context.getResults().setErr(refusal);
      co_return;
    }
    auto& replicator = KJ_ASSERT_NONNULL(leash_->ends()).replicator;
    co_await replicator.confirm();

    auto results = context.getResults();
    KJ_IF_MAYBE(ends, leash_->ends()) {
      // Asked after the wait: it may have been found silent meanwhile.
      bool stands = ends->registry.registered(node_, registration_) != nullptr;
      results.setErr(stands ? Errno::OK : Errno::STALE);
      results.setLeaseMs(stands ? kNodeLeaseMs : 0);
      ends->publisher.refresh();
      results.setView(ends->publisher.view().version);
      results.setIndex(ends->state.moment().index);
      results.setActiveMs(ends->witnesses.activeMs());
    } else {
      results.setErr(Errno::NOT_LEADER);
    }
  }

  kj::Own<Leash> leash_;
  const NodeId node_;
  const uint64_t registration_;
};

class RegistryServer final : public schema::Registry::Server {
 public:
  RegistryServer(kj::Own<Leash> leash, Origin caller) : leash_(kj::mv(leash)), caller_(caller) {}

  kj::Promise<void> register_(RegisterContext context) override { return enroll(context); }
  kj::Promise<void> view(ViewContext context) override { return answerView(context); }
  kj::Promise<void> blockFates(BlockFatesContext context) override { return answerFates(context); }
  kj::Promise<void> newStore(NewStoreContext context) override {
    auto params = context.getParams();
    context.getResults().setErr(mayBegin(params.getName(), params.getHost(), params.getWord()));
    return kj::READY_NOW;
  }

 private:
  RegistrationResult refusal(Leash::Ends& ends, schema::Registry::RegisterParams::Reader params) {
    RegistrationResult refused;
    auto version = versionOr1(params.getVersion());
    auto node = fromWire(params.getNode());
    auto of = fromWire(params.getCluster());
    auto info = ends.state.cluster();
    // A store of another cluster is refused later; what it has heard says nothing of this one.
    bool ours = !of || info == nullptr || KJ_ASSERT_NONNULL(info).uuid == of;
    if (version > kRegistryVersion) {
      refused.err = Errno::REFUSED;
      refused.why = tooNew("what this storage daemon says to a name server", version,
                           kRegistryVersion, "install the newer dfs-nameserver first")
                        .cStr();
    } else if (params.getRelease() == 0 && !params.getComparesLate()) {
      refused.err = Errno::REFUSED;
      refused.why = std::format(
          "{} runs a dfs-storaged older than {}: install the new version, and restart it",
          node.name, kPreviousRelease);
    } else if (ours && !ends.witnesses.admits(fromWire(params.getHeard()))) {
      refused.err = Errno::AGAIN;
      refused.why =
          "this name server was restored from an older copy of its data: it is recovering, and "
          "accepts connections afterwards";
    } else if (caller_ == Origin::ELSEWHERE && onlyItCalls(node.addresses)) {
      refused.err = Errno::INVAL;
      refused.why = node.name + " on " + node.host +
                    " is on another machine than its name server and advertises " +
                    node.addresses[0] + ", where only its own machine reaches it. Start it with " +
                    "--listen 0.0.0.0:PORT, or with --advertise HOST:PORT as others reach it";
    }
    return refused;
  }

  kj::Promise<RegistrationResult> ask(RegisterContext context) {
    auto params = context.getParams();
    KJ_IF_MAYBE(ends, leash_->ends()) {
      auto refused = refusal(*ends, params);
      if (refused.err != Errno::OK) return refused;
      auto node = fromWire(params.getNode());
      node.id = NodeId();
      node.since = params.getSince();
      if (node.name.empty()) {
        node.name =
            node.host.empty() ? "store-" + std::to_string(node.uuid.low % 10000) : node.host;
      }
      if (node.host.empty()) node.host = node.name;
      if (params.getDiskSaw().size() > kDiskSawMax) {
        return KJ_EXCEPTION(FAILED, "a disk has seen too many starts");
      }
      DiskReport disk;
      for (auto incarnation : params.getDiskSaw()) disk.saw.push_back(incarnation);
      disk.bad = readBadBlocks({}, params.getDamage());
      bool beforeLeap = params.getHeard().getLeap() < ends->state.moment().leap;
      disk.untouched = params.getUntouched() &&
                       !beforeLeap;  // others may have gone on without it in the lost history
      disk.isBeforeLeap = beforeLeap;
      disk.fragments = std::make_shared<FragmentBytes>(fromWire(params.getFragments()));
      if (beforeLeap) {
        for (auto chain : params.getHolds()) disk.forgotten.insert(ChainId(chain));
      }
      return ends->admission.submit(kj::mv(node), fromWire(params.getCluster()),
                                    fromWire(params.getSpace()), kj::mv(disk), params.getControl());
    }
    return RegistrationResult{Errno::NOT_LEADER};
  }

  Errno mayBegin(kj::StringPtr name, kj::StringPtr host, kj::StringPtr command) {
    if (command.size() > kCommandBytesMax) return Errno::INVAL;
    KJ_IF_MAYBE(ends, leash_->ends()) {
      auto away = ends->registry.absentNamesakes(ends->publisher.view(), name, host);
      if (away.empty()) return Errno::OK;
      ends->registry.noteEmptyDirectory(away.back(), command.cStr());
      return Errno::EXIST;
    }
    return Errno::NOT_LEADER;
  }

  Task<void> enroll(RegisterContext context) {
    auto asked = ask(context);
    auto enrolled = co_await kj::mv(asked);
    auto results = context.getResults();
    if (leash_->ends() == nullptr) enrolled.err = Errno::NOT_LEADER;
    results.setErr(enrolled.err);
    results.setWhy(enrolled.why.c_str());
    toWire(enrolled.cluster, results.initCluster());
    if (enrolled.err != Errno::OK) {
      if (enrolled.why != lastRefusal_) KJ_LOG(WARNING, "a registration was refused", enrolled.why);
      lastRefusal_ = enrolled.why;
      co_return;
    }
    results.setId(static_cast<uint32_t>(enrolled.id.value));
    results.setVersion(kRegistryVersion);
    KJ_IF_MAYBE(ends, leash_->ends()) toWire(ends->state.moment(), results.initMoment());
    results.setRegistration(
        kj::heap<RegistrationServer>(kj::addRef(*leash_), enrolled.id, enrolled.registration));
  }

  Errno refusalOfFates() {
    KJ_IF_MAYBE(ends, leash_->ends()) return ends->reclaim.isPaused() ? Errno::AGAIN : Errno::OK;
    return Errno::NOT_LEADER;
  }

  Task<void> answerFates(BlockFatesContext context) {
    auto blocks = context.getParams().getBlocks();
    auto results = context.getResults();
    results.setErr(blocks.size() > kInventoryBlocksMax ? Errno::INVAL : refusalOfFates());
    if (results.getErr() != Errno::OK) co_return;
    auto& replicator = KJ_ASSERT_NONNULL(leash_->ends()).replicator;
    co_await replicator.confirm();
    results.setErr(refusalOfFates());
    if (results.getErr() != Errno::OK) co_return;
    auto& ends = KJ_ASSERT_NONNULL(leash_->ends());
    auto fates = results.initFates(blocks.size());
    for (uint32_t i = 0; i < fates.size(); ++i)
      fates.set(i, ends.reclaim.fateOf(BlockId(blocks[i])));
    co_await ends.replicator.settled();  // covers all that was just read
    results.setErr(refusalOfFates());
  }

  kj::Promise<void> newer(uint64_t known) {
    KJ_IF_MAYBE(ends, leash_->ends()) {
      if (known != 0) return ends->publisher.viewAfter(known);
    }
    return kj::READY_NOW;
  }

  Task<void> answerView(ViewContext context) {
    auto params = context.getParams();
    auto waited = newer(params.getKnown());
    auto base = params.getAcceptsDelta() ? kj::max(params.getKnown(), params.getBase()) : 0;
    NodeId asker(params.getNode());
    context.releaseParams();
    co_await kj::mv(waited);
    auto turn = co_await leash_->viewAnswers.alone();
    auto results = context.getResults();
    KJ_IF_MAYBE(ends, leash_->ends()) {
      auto view = results.initView();
      ends->publisher.write(base, Audience::STORE, view, asker);
      co_await ends->viewBudget.spend(kRecordsPerAnswer + view.getChains().size() +
                                      view.getNodes().size());
    } else {
      results.setErr(Errno::NOT_LEADER);
    }
  }

  kj::Own<Leash> leash_;
  std::string lastRefusal_;  // who is refused comes again each second
  const Origin caller_;
};

}  // namespace

schema::Registry::Client newRegistry(kj::Own<Leash> leash, Origin caller) {
  return kj::heap<RegistryServer>(kj::mv(leash), caller);
}

schema::Registry::Client newLeaderlessRegistry() {
  return newRegistry(kj::refcounted<Leash>(), Origin::HERE);
}

}  // namespace dfs
