#include "storaged/service/heartbeat.h"

#include "common/base/limits.h"
#include "common/cluster/versions.h"
#include "common/net/trust.h"
#include "common/storage/clone_mark.h"
#include "storaged/chain/strays.h"
#include "storaged/service/known_members.h"

#include <algorithm>
#include <format>

namespace dfs {
namespace {

constexpr uint64_t kAnswerMs = kNodeLeaseMs;  // a later answer to a beat is of no use
constexpr uint64_t kCountMs = 2'000;   // after which those on the same disk are counted again
constexpr uint64_t kReportMs = 1'000;
constexpr uint64_t kRememberMs = 3'000;  // what was heard is on the disk soon after
constexpr uint64_t kRememberIdleMs = 600'000;  // if only its time has moved on
constexpr uint64_t kRegisterMs = 5'000;  // it is put into the log before it is answered

kj::Promise<bool> unlessFails(kj::Promise<bool> p, kj::Function<void(kj::Exception&&)> failed) {
  return p.catch_([failed = kj::mv(failed)](kj::Exception&& e) mutable {
    failed(kj::mv(e));
    return false;
  });
}

void listEpochs(const std::map<ChainId, uint64_t>& epochs,
                capnp::List<schema::Registration::SyncedChain>::Builder list) {
  uint32_t listed = 0;
  for (auto [chain, epoch] : epochs) {
    list[listed].setChain(static_cast<uint32_t>(chain.value));
    list[listed++].setEpoch(epoch);
  }
}

void listBadBlocks(const BadBlocks& bad, schema::Registration::BeatParams::Builder beat) {
  auto list = beat.initBad(std::min<size_t>(bad.all().size() - bad.fragments(),
                                            schema::Registration::LISTED_BAD_BLOCKS_MAX));
  auto next = bad.all().begin();  // fragments come last
  for (auto entry : list) {
    entry.setBlock(next->first.value);
    entry.setLost(next->second.lost);
    ++next;
  }
}

void describeDamage(const BadBlocks& bad, schema::Damage::Builder damage) {
  damage.setUnverified(bad.isUnverified());
  const auto& all = bad.countsByChain();
  auto list = damage.initChains(std::distance(all.begin(), all.upper_bound(kLastBlock.chain())));
  auto next = all.begin();
  for (auto entry : list) {
    entry.setChain(static_cast<uint32_t>(next->first.value));
    entry.setRepairable(next->second.repairable);
    entry.setLost(next->second.lost);
    ++next;
  }
}

}  // namespace

Heartbeat::Heartbeat(Env& env, Announcement announcement, ViewKeeper& keeper, BlockStore& store,
                     WritePipeline& pipeline, ColdData& cold, BadBlocks& bad,
                     SecurityFiles& security, schema::NodeControl::Client control, Adopt adopt)
    : env_(env),
      announcement_(kj::mv(announcement)),
      keeper_(keeper),
      store_(store),
      pipeline_(pipeline),
      cold_(cold),
      bad_(bad),
      security_(security),
      control_(kj::mv(control)),
      adopt_(kj::mv(adopt)),
      backoff_(env, 50, 1'000),
      tasks_([this](kj::Exception&& e) {
        KJ_LOG(ERROR, "the connection to the name server is lost", e);
        giveUp(kj::mv(e));
      }) {
  tasks_.add(run());
  tasks_.add(settle());
}

void Heartbeat::giveUp(kj::Exception&& e) {
  if (failed_.fulfiller->isWaiting()) failed_.fulfiller->reject(kj::mv(e));
}

void Heartbeat::storeBroke(std::string why) {
  broken_ = kj::mv(why);
  keeper_.loseRight();
}

void Heartbeat::trouble(kj::StringPtr what, const kj::Exception& e) {
  std::string now(what.cStr());
  now += ": ";
  now += e.getDescription().cStr();
  if (now != lastError_) KJ_LOG(WARNING, "trouble with the name server", what, e);
  lastError_ = kj::mv(now);
}

Task<void> Heartbeat::linkToLeader() {
  GroupMemory memory;
  memory.remembered.cluster = announcement_.identity.cluster;
  if (memory.remembered.cluster) memory.remembered.addresses = co_await readKnownMembers(&env_);
  memory.save = [this](const KnownGroup& group) {
    auto own = announcement_.identity.cluster;
    if (own && own != group.cluster) return;
    savingMembers_ = nullptr;
    savingMembers_ = writeKnownMembers(&env_, group.addresses);
  };
  leader_ = kj::heap<LeaderLink>(env_, announcement_.nameservers, kj::mv(memory));
}

Task<void> Heartbeat::run() {
  co_await refuseIfMarked(env_.disk);
  heard_ = co_await readMoment(&env_);
  tasks_.add(remember());
  co_await linkToLeader();
  for (;;) {
    badTold_ = 0;  // as when nothing has ever been bad
    reportAtMs_ = 0;
    heldTold_.reset();
    stripesTold_.reset();
    kj::Promise<bool> registering = registerAnew();
    auto tried =
        unlessFails(withTimeout(env_, kRegisterMs, kj::mv(registering)), [this](kj::Exception&& e) {
          auto why = leader_->lastError();
          trouble("register", isDenial(why) ? KJ_EXCEPTION(FAILED, why.c_str()) : kj::mv(e));
          leader_->disconnect();
        });
    auto ok = co_await kj::mv(tried);
    if (isClone_) co_await markAsClone(env_.disk);
    if (!ok) {
      co_await backoff_.wait();
      continue;
    }
    backoff_.reset();
    registered_ = true;
    lastError_.clear();
    kj::Promise<void> beating = beats();
    kj::Promise<void> following = follow();
    // Either ends when this registration is of no more use.
    auto both = beating.exclusiveJoin(kj::mv(following));
    co_await kj::mv(both);
  }
}

Task<void> Heartbeat::remember() {
  // Also beyond a power cut; a full disk has no room for it, and it is tried again.
  auto kept = heard_;
  for (;;) {
    co_await env_.clock.timer().afterDelay(kRememberMs * kj::MILLISECONDS);
    auto now = heard_, sameTime = heard_;
    sameTime.activeMs = kept.activeMs;
    if (sameTime == kept && now.activeMs < kept.activeMs + kRememberIdleMs) continue;
    auto err = co_await writeMoment(&env_, now);
    if (err == Errno::OK) kept = now;
  }
}

void Heartbeat::fill(schema::Space::Builder b) {
  // Its share: added up, those of all stores on a disk are the disk.
  auto now = env_.clock.bootMs();
  if (announcement_.sharers && now >= sharersAtMs_ + kCountMs) {
    sharers_ = kj::max(1u, announcement_.sharers());
    sharersAtMs_ = now;
  }
  auto space = store_.space();
  b.setTotal(space.totalBytes / sharers_);
  b.setFree(space.freeBytes / sharers_);
  b.setReserve(store_.reserveBytes() / sharers_);
  b.setSharers(sharers_);
  b.setDisk(announcement_.diskId);
}

void Heartbeat::fill(schema::Registration::Report::Builder b) {
  reportAtMs_ = env_.clock.bootMs() + kReportMs;
  announcement_.report(b);
  b.setBadFragments(bad_.fragments());
  if (auto stripes = cold_.monitor.reports(); stripesTold_ != stripes) {
    toWire(stripes, b.initStripes(stripes.size()));
    stripesTold_ = kj::mv(stripes);
  }
  auto counted = store_.held();
  KJ_IF_MAYBE(held, counted) {
    held->erase(held->upper_bound(kLastBlock.chain()), held->end());
    auto fragments = cold_.fragments.held();
    if (heldTold_ == *held && fragmentsTold_ == fragments) return;
    toWire(fragments, b.initFragments(fragments.size()));
    fragmentsTold_ = kj::mv(fragments);
    auto list = b.initHeld(static_cast<uint32_t>(held->size()));
    uint32_t i = 0;
    for (auto& [chain, bytes] : *held) {
      list[i].setChain(static_cast<uint32_t>(chain.value));
      list[i++].setBytes(bytes);
    }
    heldTold_ = kj::mv(*held);
  }
}

Task<bool> Heartbeat::registerAnew() {
  auto door = co_await leader_->connected();
  auto registry = door.castAs<schema::NameDoor>().registryRequest().send().getRegistry();
  if (awaitsUpgrade_) {
    // Each registration would keep this store online in chains that it does not serve.
    auto probed = co_await registry.viewRequest().send();
    if (probed.getErr() != Errno::OK) leader_->disconnect();
    if (probed.getErr() != Errno::OK || !acceptFormat(probed.getView().getFormat()))
      co_return false;
  }
  auto chains = co_await chainsOn(store_);
  auto req = registry.registerRequest();
  auto node = req.initNode();
  toWire(announcement_.identity.store, node.initUuid());
  node.setHost(announcement_.host);
  node.setZone(announcement_.zone);
  node.setStorageClass(announcement_.storageClass);
  node.setName(announcement_.name);
  node.setHttp(announcement_.http);
  node.setIncarnation(announcement_.start.incarnation);
  node.setSince(store_.since());
  node.setOnline(true);
  if (announcement_.currentAddresses) announcement_.addresses = announcement_.currentAddresses();
  auto addresses = node.initAddresses(static_cast<uint32_t>(announcement_.addresses.size()));
  for (uint32_t i = 0; i < announcement_.addresses.size(); ++i) {
    addresses.set(i, announcement_.addresses[i]);
  }
  toWire(announcement_.identity.cluster, req.initCluster());
  fill(req.initSpace());
  req.setSince(store_.since());
  req.setControl(control_);
  describeDamage(bad_, req.initDamage());
  auto& saw = announcement_.start.saw;
  req.setDiskSaw(kj::arrayPtr(saw.data(), saw.size()));
  req.setUntouched(announcement_.start.wasClean && keeper_.untouched() &&
                   store_.uncertain().empty());
  req.setVersion(kRegistryVersion);
  req.setRelease(kRelease);
  req.setComparesLate(true);  // Name servers of release 0.12.0 read it.
  toWire(heard_, req.initHeard());
  req.getHeard().setInGroup(leader_->knowsGroup());
  auto holds = req.initHolds(static_cast<uint32_t>(chains.size()));
  for (uint32_t i = 0; i < chains.size(); ++i) holds.set(i, static_cast<uint32_t>(chains[i].value));
  auto fragments = cold_.fragments.held();
  toWire(fragments, req.initFragments(fragments.size()));
  if (auto trust = env_.network.trust()) {
    auto revoked = req.initRevoked(static_cast<uint32_t>(trust->revoked().size()));
    uint32_t i = 0;
    for (auto& machine : trust->revoked()) toWire(machine, revoked[i++]);
  }
  auto answer = co_await req.send();
  auto err = answer.getErr();
  isClone_ = err == Errno::EXIST;
  if (err == Errno::WRONG_CLUSTER) {
    auto why = kj::str("this store belongs to another cluster: ", answer.getWhy());
    giveUp(KJ_EXCEPTION(FAILED, kj::mv(why)));
    co_return false;
  }
  if (err == Errno::INVAL && refused_.fulfiller->isWaiting()) {
    refused_.fulfiller->reject(
        kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::str(answer.getWhy())));
  }
  if (err != Errno::OK) {
    std::string why = answer.getWhy().cStr();
    if (err != Errno::NOT_LEADER && why != lastError_) KJ_LOG(WARNING, "not registered", err, why);
    lastError_ = kj::mv(why);
    leader_->disconnect();
    co_return false;
  }
  auto version = versionOr1(answer.getVersion());
  if (version > kRegistryVersion) {
    auto why = tooNew("what this name server says to storage daemons", version, kRegistryVersion,
                      "install the newer dfs-storaged");
    giveUp(KJ_EXCEPTION(FAILED, kj::mv(why)));
    co_return false;
  }
  if (answer.getMoment().getLeap() != heard_.leap) announcement_.start.wasClean = false;  // H6
  if (answer.hasMoment()) heard_.moveTo(fromWire(answer.getMoment()));
  auto cluster = fromWire(answer.getCluster());
  auto id = NodeId(answer.getId());
  auto& own = announcement_.identity.cluster;
  if (own && own != cluster) {
    giveUp(KJ_EXCEPTION(FAILED, "the name server is another cluster's"));
    co_return false;
  }
  registration_ = answer.getRegistration();
  registry_ = kj::mv(registry);
  if (!own) {
    co_await adopt_(cluster);
    own = cluster;
    KJ_LOG(INFO, "this store belongs to a cluster now", toString(cluster), id);
  }
  if (!registered_) {
    // Without it the next start names this one too.
    auto noted = co_await noteRegistered(&env_, announcement_.start.incarnation);
    if (noted != Errno::OK) KJ_LOG(WARNING, "cannot write the file `incarnation`", noted);
  }
  keeper_.registered(id, cluster, announcement_.start.incarnation);
  hadRight_ = keeper_.mayServe();
  co_return co_await fetchView(0);
}

bool Heartbeat::acceptFormat(uint32_t metadataFormat) {
  bool wasWaiting = std::exchange(awaitsUpgrade_, metadataFormat < kServedFormatMin);
  if (!awaitsUpgrade_) return true;
  keeper_.loseRight();
  auto why = std::format(
      "the name servers are older than {}, or their upgrade to it was not finalized: upgrade them "
      "first",
      kPreviousRelease);
  if (!wasWaiting) KJ_LOG(WARNING, "this store waits and serves nothing", why);
  lastError_ = kj::mv(why);
  return false;
}

Task<bool> Heartbeat::fetchView(uint64_t known) {
  auto req = KJ_ASSERT_NONNULL(registry_).viewRequest();
  req.setKnown(known);
  req.setAcceptsDelta(true);
  req.setNode(keeper_.self().value);
  req.setBase(keeper_.view().version);
  auto answer = co_await req.send();
  if (answer.getErr() != Errno::OK || !acceptFormat(answer.getView().getFormat())) co_return false;
  auto view = keeper_.view();
  update(view, answer.getView());
  noteView(env_, view);
  // Before the view counts as settled, which `dfs machine revoke` waits for.
  if (security_.isBehind()) co_await security_.save();
  keeper_.install(kj::mv(view));
  co_return true;
}

Task<Outcome<BlockFates>> Heartbeat::askFates(std::vector<BlockId> blocks) {
  using Answer = capnp::Response<schema::Registry::BlockFatesResults>;
  if (registry_ == nullptr) co_return Errno::AGAIN;
  auto req = KJ_ASSERT_NONNULL(registry_).blockFatesRequest();
  auto list = req.initBlocks(blocks.size());
  for (uint32_t i = 0; i < list.size(); ++i) list.set(i, blocks[i].value);
  auto tried = co_await attempt(withTimeout<Answer>(env_, kRegisterMs, req.send()));
  KJ_IF_MAYBE(answer, tried.value) {
    BlockFates fates;
    for (auto fate : answer->getFates()) fates.push_back(fate);
    if (answer->getErr() == Errno::OK && fates.size() == blocks.size()) co_return fates;
  }
  co_return Errno::AGAIN;
}

Task<void> Heartbeat::follow() {
  for (;;) {
    auto tried = unlessFails(fetchView(keeper_.view().version),
                             [this](kj::Exception&& e) { trouble("view", e); });
    auto ok = co_await kj::mv(tried);
    if (!ok) co_return;
  }
}

Task<void> Heartbeat::beats() {
  for (;;) {
    kj::Promise<bool> beating = beat();
    auto tried =
        unlessFails(withTimeout(env_, kAnswerMs, kj::mv(beating)), [this](kj::Exception&& e) {
          trouble("beat", e);
          leader_->disconnect();
        });
    auto ok = co_await kj::mv(tried);
    if (!ok) co_return;
    co_await env_.clock.timer().afterDelay(kBeatMs * kj::MILLISECONDS);
  }
}

Task<bool> Heartbeat::beat() {
  auto sentMs = env_.clock.bootMs();
  if (sentMs >= reportAtMs_ && announcement_.currentAddresses &&
      announcement_.currentAddresses() != announcement_.addresses)
    co_return false;
  auto req = KJ_ASSERT_NONNULL(registration_).beatRequest();
  req.setSequence(++sequence_);
  req.setViewInstalled(keeper_.view().version);
  req.setViewSettled(settled_);
  fill(req.initSpace());
  listEpochs(keeper_.synced(), req.initSynced(keeper_.synced().size()));
  if (!keeper_.compared().empty()) {
    listEpochs(keeper_.compared(), req.initCompared(keeper_.compared().size()));
    reportAtMs_ = 0;  // or health could be ok before it knows what was set aside
  }
  req.setBroken(broken_);
  if (pipeline_.isBlocked()) req.setActivity(schema::Registration::Activity::BLOCKED);
  if (pipeline_.pendingCount() == 0 && keeper_.recovering().empty())
    req.setActivity(schema::Registration::Activity::IDLE);
  if (sentMs >= reportAtMs_) fill(req.initReport());
  auto badNow = bad_.changes();
  if (badNow != badTold_) {
    listBadBlocks(bad_, req);
    describeDamage(bad_, req.initDamage());
  }
  auto answer = co_await req.send();
  if (answer.getErr() != Errno::OK) co_return false;
  badTold_ = badNow;
  heard_.index = kj::max(heard_.index, answer.getIndex());
  if (answer.getActiveMs() != 0) heard_.activeMs = answer.getActiveMs();
  if (hadRight_ && !keeper_.mayServe() && broken_.empty()) {
    // It lapsed. What happened meanwhile is known only after a new registration and its view.
    KJ_LOG(WARNING, "this store's lease has expired; registering again");
    co_return false;
  }
  if (broken_.empty()) {
    keeper_.extendRight(sentMs + answer.getLeaseMs());
    hadRight_ = true;
  }
  co_return true;
}

Task<void> Heartbeat::settle() {
  for (;;) {
    auto version = keeper_.view().version;
    if (version == settled_ || !keeper_.recovering().empty()) {
      co_await keeper_.changed();
      continue;
    }
    co_await pipeline_.awaitFencedWrites();
    if (!keeper_.recovering().empty()) continue;
    version = kj::min(version, keeper_.view().version);
    // One sync serves all that ended; where nothing was written it is cheap.
    auto err = co_await store_.sync();
    if (err != Errno::OK) co_return;  // the store is out of service
    settled_ = version;
  }
}

}  // namespace dfs
