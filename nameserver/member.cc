#include "nameserver/member.h"

#include "common/base/checksum.h"
#include "common/program/replica_setting.h"
#include "common/storage/clone_mark.h"
#include "common/text/sentence.h"

namespace dfs {
namespace {

ClusterOptions clusterOptionsOf(const NameServerOptions& options, const Takeover& takeover) {
  return {options.nodesExpected, options.replaceAfterMs, takeover.warm ? takeover.lastRightMs : 0,
          options.resumeAfterMs};
}

bool isPolicyRecord(meta::Table table, Bytes key) {
  if (table != meta::Table::META) return false;
  auto kind = static_cast<meta::MetaKey>(meta::keyNumber(key, 0));
  return kind == meta::MetaKey::POLICY || kind == meta::MetaKey::COLD_RULE;
}

}  // namespace

Leader::Leader(Env& host, ScannedKv& kv, Queries& queries, RaftReplicator& replicator,
               ChangeLog& changes, const NameServerOptions& options, RosterSync& rosterSync,
               const Machines::Group& group)
    : env{replicator.clock(), host.random, host.network, host.disk},
      cluster(
          newCluster(env, queries, replicator, clusterOptionsOf(options, replicator.takeover()))),
      surveys(env, kv, queries, *cluster,
              {[this](InodeId file) { return sessions.isLeased(file); },
               [this](InodeId file) { sessions.askBack(file); }}),
      sessions(env, queries, replicator, changes, *cluster, surveys,
               replicator.takeover().lastRightMs),
      background(env.clock, sessions.upkeep(), surveys.oldData),
      blocks(env, kv, *cluster, surveys.damage, sessions.tails(), sessions.holes(),
             surveys.policies, surveys.cold),
      findings(env.clock, queries, replicator, surveys.damage, surveys.policies),
      backups(env, kv, *cluster, *cluster, *cluster, options.backups,
              {[this]() { return sessions.reaper().awaitsBackup(); },
               [this](uint64_t index) { sessions.reaper().backedUp(index); }}),
      admin(env, kv, queries, replicator, *cluster, sessions, blocks, findings, backups,
            {options.id, group.facts}),
      machines(env, queries, replicator, *cluster, sessions, rosterSync, group),
      observation(kv.observe([this](KvTable table, Bytes key, const kj::Maybe<Bytes>& next) {
        if (static_cast<meta::Table>(table) == meta::Table::CHAIN)
          cluster->chainWritten(ChainId(meta::keyNumber(key, 0)));
        if (isPolicyRecord(static_cast<meta::Table>(table), key)) cluster->policyWritten();
        sessions.beforeWrite(static_cast<meta::Table>(table), key, next);
        surveys.beforeWrite(static_cast<meta::Table>(table), key, next);
      })) {}

Task<kj::Own<Member>> Member::open(Env& env, const NameServerOptions& options, bool create) {
  auto store = co_await env.disk.openKv("store");
  auto member = kj::heap<Member>(env, options, kj::mv(store), create);
  auto& m = *member;
  co_await m.supersession_.load();
  m.digests_.lastRepair = co_await loadLastRepair(env.disk);
  m.replicator_ = co_await RaftReplicator::open(env, m.kv_, m.applier_, options.log, &m.transport_);
  m.self_.id = m.replicator_->self();
  m.run_ = m.terms_.wrap<void>(m.run()).fork();
  co_return kj::mv(member);
}

Member::Member(Env& env, const NameServerOptions& options, kj::Own<Kv> store, bool create)
    : env_(env),
      options_(options),
      create_(create),
      self_{.name = options.id},
      // The database is read before replicator_ is constructed; the id is set once that is open.
      alarm_([this]() { return self_.id != 0 && !isAlone(); }),
      kv_(alarm_.watch(kj::mv(store))),
      machine_(kv_, &changes_),
      digests_(env, kv_, alarm_),
      applier_(machine_, [this](uint64_t index) { digests_.applied(index); }),
      queries_(kv_),
      rosterSync_(env, queries_),
      transport_(env, queries_, supersession_, digests_) {
  digests_.applied(machine_.appliedIndex());
}

Member::~Member() noexcept(false) {
  auto gone = KJ_EXCEPTION(DISCONNECTED, "the name server stops");
  calls_.cancel(gone);
  terms_.cancel(gone);
}

void Member::start(MemberInfo self) {
  self_ = kj::mv(self);
  self_.id = replicator_->self();
  if (options_.currentAddresses) followingAddresses_ = followAddresses();
  transport_.start(*replicator_, self_.addresses);
  manager_ = kj::heap<GroupManager>(
      env_, *replicator_, [this]() { return facts(); }, [this]() { return prepareHandover(); },
      [this]() { transport_.fallSilent(); });
  follower_ =
      kj::heap<Follower>(env_, *replicator_, transport_, self_, options_.join, options_.log.format);
  snapshots_ = kj::heap<SnapshotSources>(env_, kv_, *replicator_);
  comparison_ = kj::heap<StateComparison>(env_, *replicator_, transport_, digests_);
  rememberingPeers_ = rememberPeers();
}

Task<void> Member::rememberPeers() {
  constexpr uint64_t kAgainMs = 10'000;
  auto saved = co_await loadPeers(env_.disk);
  for (;;) {
    KnownPeers peers{self_.id, replicator_->configuration()};
    if (peers.configuration.group == 0 || peers == saved) {
      co_await replicator_->changed();
      continue;
    }
    auto failure = co_await attempt(kj::Promise<void>(savePeers(env_.disk, peers)));
    if (failure == nullptr) saved = kj::mv(peers);
    KJ_IF_MAYBE(e, failure) {
      KJ_LOG(WARNING, "cannot record the other name servers", sentenceOf(*e));
      co_await env_.clock.sleep(kAgainMs);
    }
  }
}

Task<void> Member::followAddresses() {
  for (;;) {
    if (auto addresses = options_.currentAddresses(); addresses != self_.addresses) {
      KJ_LOG(WARNING, "the advertised address has left this machine; using another", addresses[0]);
      transport_.moveTo(self_.addresses = addresses);
    }
    co_await env_.clock.timer().afterDelay(kj::SECONDS);
  }
}

kj::Promise<Moment> Member::superseded() {
  if (isAlone()) return kj::NEVER_DONE;
  kj::Promise<uint32_t> later = supersession_.exceeds(queries_.lastLeap().number);
  return later.then([](uint32_t leap) { return Moment{.leap = leap}; });
}

kj::Promise<void> Member::failed() {
  auto outdated = transport_.outdated().then([]() {
    KJ_FAIL_REQUIRE(
        "this name server's data is from before the group that it belongs to; the other members "
        "have newer metadata. Empty its data directory and start it with --join. To use this data "
        "instead, stop all other name servers first");
  });
  auto cloned = transport_.foundClone().then(
      [this]() -> kj::Promise<void> { return markAsClone(env_.disk); });
  return alarm_.mustClose()
      .exclusiveJoin(run_.addBranch())
      .exclusiveJoin(kj::mv(cloned))
      .exclusiveJoin(replicator_->failed())
      .exclusiveJoin(kj::mv(outdated));
}

kj::Promise<void> Member::prepareHandover() {
  if (leader_.get() == nullptr || replicator_->successor() == 0) return kj::READY_NOW;
  return leader_->sessions.prepareHandover();
}

Task<void> Member::stop() {
  co_await prepareHandover();
  if (manager_.get() != nullptr) co_await manager_->handOver();
  terms_.cancel(KJ_EXCEPTION(DISCONNECTED, "the name server stops"));
  leader_ = nullptr;
  changed_.wake();
  co_await replicator_->stop();
}

// --- terms ---

Task<void> Member::run() {
  for (;;) {
    while (!replicator_->leading()) co_await replicator_->nextTerm();
    auto over = replicator_->nextTerm();
    auto led = kj::Promise<void>(lead()).catch_([](kj::Exception&& e) -> kj::Promise<void> {
      if (e.getType() == kj::Exception::Type::DISCONNECTED)
        return kj::NEVER_DONE;  // `over` follows
      return kj::mv(e);
    });
    co_await led.exclusiveJoin(kj::mv(over));
    KJ_LOG(INFO, "this name server no longer leads");
    leader_ = nullptr;
    mustRecover_ = false;
    changed_.wake();
  }
}

Task<void> Member::lead() {
  co_await replicator_->confirm();
  if (std::exchange(create_, false)) co_await makeCluster();
  auto cluster = queries_.cluster();
  KJ_REQUIRE(cluster != nullptr,
             "the creation of this cluster did not finish: empty the data directory and "
             "use --create again");
  auto warning = ignoredReplicasWarning(options_.replicas, KJ_ASSERT_NONNULL(cluster).replicas);
  if (options_.replicasGiven && !warning.empty())
    KJ_LOG(WARNING, "a setting has no effect", warning);
  if (queries_.mustLeap()) co_await leapAhead(0);
  for (;;) {
    co_await beginTerm();
    if (facts().format < kServedFormatMin) co_await raiseOldFormat();
    if (!isAlone()) KJ_LOG(INFO, "this name server leads", replicator_->term());
    Machines::Group group{[this]() { return facts(); },
                          [this](MemberId id) { return transport_.machineOf(id); },
                          [this](MemberId id, bool planOnly) -> kj::Promise<GroupAnswer> {
                            return manager_->remove(id, planOnly);
                          }};
    leader_ =
        kj::heap<Leader>(env_, kv_, queries_, *replicator_, changes_, options_, rosterSync_, group);
    changed_.wake();
    auto failed =
        leader_->sessions.failed().exclusiveJoin(leader_->background.failed()).then([]() -> Moment {
          KJ_UNREACHABLE;
        });
    auto seen = co_await leader_->cluster->outrun()
                    .exclusiveJoin(kj::mv(failed))
                    .exclusiveJoin(superseded());
    leader_ = nullptr;
    changed_.wake();
    co_await replicator_->confirm();  // it may merely have been deposed
    auto leap = queries_.lastLeap().number;
    if (!isAlone() || seen.inGroup || seen.leap < leap) {
      if (seen.leap > leap) supersession_.note(seen.leap);
      hasRival_ = seen.leap != leap;
      KJ_LOG(ERROR,
             "a store or client has seen newer metadata than this group has; `dfs status` says "
             "what to do");
      mustRecover_ = true;
      changed_.wake();
      co_await leapAllowed_.next();
    }
    co_await leapAhead(seen.leap);
    mustRecover_ = false;
  }
}

Task<Errno> Member::proposeOwn(kj::Function<void(schema::Command::Do::Builder)> fill) {
  auto command = newCommand(replicator_->clock().wallTime());
  fill(command->getRoot<schema::Command>().getDo());
  auto message = co_await replicator_->propose(kj::mv(command));
  co_return message->getRoot<schema::Outcome>().getErr();
}

Task<void> Member::makeCluster() {
  Uuid uuid{env_.random.next(), env_.random.next()};
  if (options_.founding) uuid = options_.founding->authority.subject().cluster;
  auto proposed = proposeOwn([this, uuid](schema::Command::Do::Builder what) {
    auto create = what.initCreateCluster();
    toWire(uuid, create.initUuid());
    create.setRootUid(options_.rootUid);
    create.setRootGid(options_.rootGid);
    create.setRootMode(options_.rootMode);
    create.setReplicas(options_.replicas);
    create.setBlockBytes(options_.blockBytes);
    create.setDelaysNames(options_.delaysNames);
    create.setKeepDays(options_.keepDays);
    if (!options_.founding) return;
    auto changes = options_.founding->changes();
    changes.writeTo(create.initAccess(changes.size()));
  });
  auto err = co_await kj::mv(proposed);
  if (err == Errno::OK) err = co_await raiseFormat(options_.format);
  if (err == Errno::OK && options_.format >= kServedFormatMin) {
    auto classes = proposeOwn(
        [](schema::Command::Do::Builder what) { what.initPutChains().setUseClasses(true); });
    err = co_await kj::mv(classes);
  }
  KJ_REQUIRE(err == Errno::OK, "the cluster cannot be made", nameOf(err));
  KJ_LOG(INFO, "a cluster was created", toString(uuid));
}

Task<Errno> Member::raiseFormat(uint32_t format) {
  return proposeOwn([format](schema::Command::Do::Builder what) { what.setRaiseFormat(format); });
}

Task<void> Member::raiseOldFormat() {
  // The entry follows all older ones on every member, so each applies those as their format did. A
  // member that cannot read the new format stops, so the others must be able to commit without it.
  constexpr uint64_t kPollMs = 100;
  constexpr uint64_t kWarnAfterMs = 3'000;
  for (uint64_t ms = 0; !hasQuorumThatReads(facts(), kServedFormatMin); ms += kPollMs) {
    if (ms == kWarnAfterMs) {
      KJ_LOG(WARNING, "requests wait until a majority of the name servers is upgraded",
             kPreviousRelease);
    }
    co_await env_.clock.sleep(kPollMs);
  }
  auto err = co_await raiseFormat(kServedFormatMin);
  KJ_REQUIRE(err == Errno::OK, "the metadata format cannot be raised", nameOf(err));
  KJ_LOG(WARNING, "the metadata has a new format, which older name servers refuse",
         kServedFormatMin);
}

Task<void> Member::beginTerm() {
  auto proposed = proposeOwn([this](schema::Command::Do::Builder what) {
    auto begin = what.initBeginTerm();
    begin.setTerm(replicator_->term());
    begin.setName(env_.random.next() | 1);
    begin.setGraceSec(options_.keepGraceSec);
  });
  auto err = co_await kj::mv(proposed);
  KJ_REQUIRE(err == Errno::OK, "the term of this name server cannot begin", nameOf(err));
}

Task<void> Member::leapAhead(uint32_t seen) {
  // Clients may hold leases of the lost part of the history, which this server cannot know. They are over by then; a crash before the leap
  // leaves an older name server that is told again.
  auto leap = kj::max(seen, latestLeap()) + 1;
  KJ_LOG(WARNING,
         "this name server was restored from an older copy of its data: later changes are "
         "missing. All sessions end, and it continues with ids that were never used",
         leap);
  co_await env_.clock.sleep(kSessionPeriodMs);
  auto proposed =
      proposeOwn([leap](schema::Command::Do::Builder what) { what.setLeapAhead(leap); });
  auto err = co_await kj::mv(proposed);
  KJ_REQUIRE(
      err == Errno::OK,
      "this name server was restored from an older copy once too often: there are no numbers "
      "left that were never used. Make a new cluster and copy the files to it",
      leap);
}

// --- what others are told ---

bool Member::isAlone() const {
  auto& configuration = replicator_->configuration();
  return configuration.members.size() == 1 && configuration.isSoleVoter(self_.id);
}

Task<void> Member::whenServing() {
  while (leader_.get() == nullptr) co_await changed_.next();
}

kj::Promise<void> Member::changed() {
  return changed_.next().exclusiveJoin(replicator_->changed());
}

void Member::state(schema::GroupState::Builder b) {
  KJ_IF_MAYBE(cluster, queries_.cluster()) toWire(cluster->uuid, b.initCluster());
  b.setLeap(queries_.lastLeap().number);
  b.setTerm(replicator_->term());
  b.setSelf(self_.id);
  b.setLeader(replicator_->leader());
  b.setServing(leader_.get() != nullptr && replicator_->leading());
  b.setMustRecover(mustRecover_);
  auto members = replicator_->configuration().members;
  auto list = b.initMembers(members.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    if (members[i].name.empty()) members[i].name = self_.name;
    toWire(members[i], list[i]);
  }
  b.setStamp(checksum(capnp::canonicalize(b.asReader()).asBytes()) | 1);
  b.setLastIndex(replicator_->status().lastIndex);
  b.setLastTerm(replicator_->lastTerm());
}

GroupFacts Member::facts() {
  GroupFacts facts{replicator_->configuration(), self_.id, replicator_->leader(), 0, {}};
  facts.linksAreImpaired = transport_.allLinksAreImpaired();
  facts.committed = replicator_->configurationCommitted();
  KJ_IF_MAYBE(cluster, queries_.cluster()) facts.format = cluster->format;
  if (auto listed = facts.configuration.find(self_.id)) {
    auto self = self_;
    self.voter = listed->voter;
    facts.configuration = facts.configuration.with(self);
  }
  for (auto& member : facts.configuration.members) {
    auto& progress = facts.progress[member.id];
    if (replicator_->leading()) {
      progress = replicator_->progress(member.id);
    } else {
      progress.reachable = transport_.heardLately(member.id);
    }
  }
  facts.progress[self_.id] = replicator_->progress(self_.id);
  if (comparison_.get() != nullptr) comparison_->describe(facts);
  facts.damage = alarm_.damage();
  return facts;
}

bool Member::ready() {
  if (!replicator_->leading()) return replicator_->caughtUp();
  return leader_.get() != nullptr && leader_->cluster->ready() && leader_->sessions.serving();
}

std::string Member::statusJson() {
  if (leader_.get() != nullptr) return leader_->admin.statusJson();
  MemberCondition condition{
      {}, replicator_->leaderlessMs(), ready(), mustRecover_, replicator_->diverged()};
  KJ_IF_MAYBE(cluster, queries_.cluster()) condition.cluster = cluster->uuid;
  if (follower_.get() != nullptr) condition.refusal = follower_->refusal();
  condition.hasRival = hasRival_;
  auto group = facts();
  // While nobody serves, `dfs status` may ask any member, so the followers report this too.
  if (condition.cluster && group.format < kServedFormatMin) {
    condition.awaitsUpgrades =
        replicator_->leading() ? !hasQuorumThatReads(group, kServedFormatMin) : condition.caughtUp;
  }
  return toJson(followerStatus(env_.clock, group, condition));
}

std::string Member::metrics() {
  if (leader_.get() != nullptr) return leader_->admin.metrics();
  MetricsWriter out;
  addGroupMetrics(facts(), out);
  return out.finish();
}

}  // namespace dfs
