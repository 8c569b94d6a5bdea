#pragma once
// Runs sessions and leases over the real state machine, in virtual time. The fake replicator
// applies commands at once, or when the test lets it. The fake cluster settles when the test says
// so.

#include "nameserver/session/sessions.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/hellos.h"
#include "tests/support/nameserver/test_kv.h"

#include <gtest/gtest.h>

#include <deque>

namespace dfs::sessions_test {

class FakeReplicator final : public Replicator {
 public:
  explicit FakeReplicator(Kv& kv, ChangeLog* changes = nullptr) : machine_(kv, changes) {}

  kj::Promise<OutcomeMessage> propose(CommandMessage command,
                                      Durable when = Durable::NOW) override {
    later = when != Durable::NOW;
    if (!held) return applyNow(*command);
    auto pair = kj::newPromiseAndFulfiller<OutcomeMessage>();
    waiting_.push_back({kj::mv(command), kj::mv(pair.fulfiller)});
    return kj::mv(pair.promise);
  }
  void let() {
    held = false;
    while (!waiting_.empty()) {
      waiting_.front().done->fulfill(applyNow(*waiting_.front().command));
      waiting_.pop_front();
    }
  }
  kj::Promise<void> settled() override {
    later = false;
    return kj::READY_NOW;
  }
  uint64_t durableIndex() override { return machine_.appliedIndex(); }
  kj::Promise<void> confirm() override {
    ++confirmations;
    return kj::evalLater([]() {});
  }
  bool leading() override { return true; }
  uint64_t term() override { return termNumber; }
  kj::Promise<void> nextTerm() override { return kj::NEVER_DONE; }
  LogStatus status() override { return {}; }
  kj::Promise<void> failed() override { return kj::NEVER_DONE; }
  kj::Promise<void> stop() override { return kj::READY_NOW; }

  bool held = false;
  bool later = false;  // The last command may not be on the disk yet.
  uint64_t termNumber = 1;
  uint64_t confirmations = 0;

 private:
  struct Waiting {
    CommandMessage command;
    kj::Own<kj::PromiseFulfiller<OutcomeMessage>> done;
  };
  OutcomeMessage applyNow(capnp::MallocMessageBuilder& command) {
    capnp::MallocMessageBuilder message;
    auto commands = message.initRoot<schema::Entry>().initCommands(1);
    commands.setWithCaveats(0, command.getRoot<schema::Command>());
    auto outcome = kj::heap<capnp::MallocMessageBuilder>();
    machine_.apply(machine_.appliedIndex() + 1, termNumber,
                   message.getRoot<schema::Entry>().asReader(),
                   [&](uint32_t, schema::Outcome::Reader o) { outcome->setRoot(o); });
    return outcome;
  }
  StateMachine machine_;
  std::deque<Waiting> waiting_;
};

class FakeCluster final : public dfs::Cluster {
 public:
  explicit FakeCluster(Queries& queries) : queries_(queries) {}
  schema::Registry::Client registry(Origin) override { KJ_UNIMPLEMENTED("not here"); }
  const View& view() override {
    view_ = queries_.view();
    return view_;
  }
  kj::Promise<void> viewAfter(uint64_t) override { return kj::NEVER_DONE; }
  void viewMayHaveChanged() override {}
  void writeView(uint64_t, Audience audience, schema::View::Builder b) override {
    ViewChanges().write(view(), 0, audience, b);
  }
  void chainWritten(ChainId) override {}
  void policyWritten() override {}
  void noteClientChange() override {}
  uint64_t activeMs() override { return 0; }
  bool admits(const Moment& heard) override { return queries_.knows(heard); }
  Moment moment() override { return queries_.moment(); }
  kj::Promise<Moment> outrun() override { return kj::NEVER_DONE; }
  kj::Promise<void> witnessed() override { return witnesses->wait(); }
  kj::Promise<void> settled(uint64_t) override { return fence->wait(); }
  std::string unsettledBecause(uint64_t) override { return "store1"; }
  bool ready() override { return true; }
  kj::Promise<void> whenReady() override { return kj::READY_NOW; }
  Outcome<Places> place(StoragePolicy policy, FileSize size, uint32_t blocks) override {
    placed.emplace_back(policy, size);
    for (auto& [id, chain] : view().chains) {
      if (hasRoom && policy.accepts(chain.pool)) return Places{{id, blocks}};
    }
    return Errno::NO_SPACE;
  }
  Space space(StoragePolicy policy) override {
    ++spaceQueries;
    return {1000, 900U / std::max<unsigned>(policy.replicas, 1), true};
  }
  PolicyOutlook outlook(StoragePolicy policy) override {
    return {.replicas = policy.replicas, .obstacle = obstacle};
  }
  void wantStripe(ChainId chain, ErasureCode code) override { wantedStripes.insert({chain, code}); }
  StripeOutlook stripeOutlook(ErasureCode) override { return {.obstacle = stripeObstacle}; }
  const StripeReport* stripeReport(StripeId) override { return nullptr; }
  StripeCounts stripeCounts() override { return {}; }
  ConversionVerdict admitConversion(const BlockConversion&) override { return verdict; }
  void refundConversion(const BlockConversion&) override {}
  void forgetConversions(ChainId) override {}
  std::vector<StorageClass> separateClasses() override {
    if (classes.empty()) return {StorageClass::ANY};
    return {StorageClass::SSD, StorageClass::HDD};
  }
  Space classSpace(StorageClass one) override {
    return classes.contains(one) ? classes.at(one) : space({});
  }
  bool isFull(StorageClass one) override {
    return classes.contains(one) ? classes.at(one).bytesFree == 0 : !hasRoom;
  }
  void addHealth(HealthPart, std::vector<HealthSentence>&) override {}
  std::vector<NodeStatus> nodes() override { return {}; }
  kj::Maybe<schema::NodeControl::Client> control(NodeId) override { return everyStore; }
  kj::Promise<AdminReply> execute(AdminCommand) override { return kj::NEVER_DONE; }
  kj::Promise<void> advanceEpochs(EpochScope) override { return kj::NEVER_DONE; }
  kj::Promise<void> discard(std::vector<BlockId>, bool) override { return kj::NEVER_DONE; }
  void pauseReclaim(bool pause) override { paused = pause; }
  bool isReclaimPaused() override { return paused; }
  bool mayBeOrphan(BlockId) override { return false; }

  kj::Own<Gate> fence = kj::heap<Gate>();
  kj::Own<Gate> witnesses = kj::heap<Gate>();
  bool paused = false;
  size_t spaceQueries = 0;
  bool hasRoom = false;
  std::map<StorageClass, Space> classes;  // Has both SSD and HDD, or is empty.
  std::string obstacle, stripeObstacle;
  std::set<StripeId> wantedStripes;
  ConversionVerdict verdict{true};
  kj::Maybe<schema::NodeControl::Client> everyStore;
  std::vector<std::pair<StoragePolicy, FileSize>> placed;

 private:
  Queries& queries_;
  View view_;
};

struct Client {
  // A fake mount. It records the name server's callbacks, and answers them.
  struct Seen {
    std::vector<std::pair<uint64_t, uint64_t>> recalls;  // ino, sequence
    std::set<uint64_t> uses;
    size_t asked = 0, invalidations = 0, lockRecalls = 0;
  };
  class Callback final : public schema::Callback::Server {
   public:
    explicit Callback(Seen& seen) : seen_(seen) {}
    kj::Promise<void> drop(DropContext) override {
      seen_.invalidations += 1;
      return kj::READY_NOW;
    }
    kj::Promise<void> breakLocks(BreakLocksContext) override {
      return kj::READY_NOW;  // It answers, but releases nothing.
    }
    kj::Promise<void> recallLocks(RecallLocksContext) override {
      seen_.lockRecalls += 1;
      return kj::READY_NOW;
    }
    kj::Promise<void> recall(RecallContext context) override {
      auto p = context.getParams();
      seen_.recalls.push_back({p.getIno(), p.getSequence()});
      return kj::READY_NOW;
    }
    kj::Promise<void> stillUsed(StillUsedContext context) override {
      seen_.asked += 1;
      std::vector<uint64_t> used;
      for (auto ino : context.getParams().getInos()) {
        if (seen_.uses.count(ino) != 0) used.push_back(ino);
      }
      auto list = context.getResults().initUsed(static_cast<unsigned>(used.size()));
      for (unsigned i = 0; i < list.size(); ++i) list.set(i, used[i]);
      return kj::READY_NOW;
    }

   private:
    Seen& seen_;
  };

  uint64_t id;
  Seen seen;
  uint64_t sequence = 0;
  kj::Maybe<schema::Session::Client> session;
  schema::Session::Client& s() { return KJ_ASSERT_NONNULL(session); }
};

struct Backend {
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("name1").process("/data");
  TestKv kv;
  Queries queries{kv};
  ChangeLog changes{process->env.clock.timer()};
  FakeReplicator replicator{kv, &changes};
  FakeCluster cluster{queries};
  Client a{101, {}, 0, nullptr}, b{102, {}, 0, nullptr};

  explicit Backend(uint32_t keepDays = 0, uint32_t format = kNameStoreFormat) {
    auto command = kj::heap<capnp::MallocMessageBuilder>();
    auto create = command->initRoot<schema::Command>().getDo().initCreateCluster();
    toWire(Uuid{1, 2}, create.initUuid());
    create.setRootMode(0777);
    create.setBlockBytes(4096);
    create.setKeepDays(keepDays);
    world.wait(replicator.propose(kj::mv(command)).ignoreResult());
    raiseFormat(format);
  }
  void raiseFormat(uint32_t format) {
    auto command = kj::heap<capnp::MallocMessageBuilder>();
    command->initRoot<schema::Command>().getDo().setRaiseFormat(format);
    world.wait(replicator.propose(kj::mv(command)).ignoreResult());
  }
  template <typename P> bool done(P& promise) { return promise.poll(world.scope); }
};

struct World : Backend {
  kj::Own<BlockSurveys> surveys;
  kj::Own<Sessions> sessions;
  kj::Own<BackgroundWork> background;

  explicit World(uint32_t keepDays = 0) : Backend(keepDays) { start(); }
  void start() {
    cluster.witnesses->open();
    beginTerm();
  }
  void endTerm() {
    background = nullptr;
    sessions = nullptr;
    surveys = nullptr;
  }
  void beginTerm() {
    endTerm();
    ColdSelector::Leases leases{[this](InodeId file) { return sessions->isLeased(file); },
                                [this](InodeId file) { sessions->askBack(file); }};
    surveys = kj::heap<BlockSurveys>(process->env, kv, queries, cluster, kj::mv(leases));
    sessions = kj::heap<Sessions>(process->env, queries, replicator, changes, cluster, *surveys);
    background = kj::heap<BackgroundWork>(process->env.clock, sessions->upkeep(), surveys->oldData);
  }
  void restart() {
    replicator.termNumber += 1;
    a.session = nullptr;
    b.session = nullptr;
    start();
  }
  Errno attach(Client& c, bool fresh = true, uint64_t remembers = 0) {
    auto request = sessions->nameServer(c.id * 1000).attachRequest();
    fillHello(request);
    request.setSession(c.id);
    request.setFresh(fresh);
    request.setRemembers(remembers);
    request.setHost(c.id == 101 ? "hosta" : "hostb");
    request.setCallback(kj::heap<Client::Callback>(c.seen));
    auto answer = request.send().wait(world.scope);
    if (answer.getErr() == Errno::OK) c.session = answer.getSession();
    return answer.getErr();
  }
  void claim(Client& c, std::vector<std::pair<uint64_t, uint64_t>> leases) {
    auto request = c.s().claimRequest();
    auto list = request.initLeases(static_cast<unsigned>(leases.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      list[i].setIno(leases[i].first);
      list[i].setSequence(leases[i].second);
      list[i].setLease(schema::Lease::EXCLUSIVE);
    }
    request.setLast(true);
    EXPECT_EQ(request.send().wait(world.scope).getErr(), Errno::OK);
  }
  template <typename Fill> auto apply(Client& c, Fill&& fill, uint64_t repeat = 0) {
    auto request = c.s().applyRequest();
    auto command = request.initCommand();
    command.initRequest().setClient(c.id);
    command.getRequest().setSequence(repeat != 0 ? repeat : ++c.sequence);
    fill(command.getDo());
    return request.send();
  }
  auto create(Client& c, kj::StringPtr name, uint64_t repeat = 0) {
    return apply(
        c,
        [&](auto d) {
          auto r = d.initCreate();
          r.setParent(1);
          r.setName(name.asBytes());
          r.setKind(schema::Kind::FILE);
          r.setMode(0644);
        },
        repeat);
  }
  auto unlink(Client& c, kj::StringPtr name) {
    return apply(c, [&](auto d) {
      auto r = d.initUnlink();
      r.setParent(1);
      r.setName(name.asBytes());
    });
  }
  auto getattr(Client& c, uint64_t ino) {
    auto request = c.s().getattrRequest();
    request.setIno(ino);
    return request.send();
  }
  auto acquire(Client& c, uint64_t ino) {
    auto request = c.s().acquireRequest();
    request.setIno(ino);
    return request.send();
  }
  void release(Client& c, uint64_t ino, uint64_t sequence) {
    auto request = c.s().releaseRequest();
    auto list = request.initLeases(1);
    list[0].setIno(ino);
    list[0].setSequence(sequence);
    request.send().wait(world.scope);
  }
  auto lock(Client& c, uint64_t ino, schema::FileLock::Kind kind, bool wait = false,
            uint64_t ticket = 0) {
    auto request = c.s().lockRequest();
    fillLock(request.initLock(), ino, kind);
    request.setWait(wait);
    request.setTicket(ticket);
    return request.send();
  }
  Errno locked(Client& c, uint64_t ino, schema::FileLock::Kind kind) {
    return lock(c, ino, kind).wait(world.scope).getErr();
  }
  static void fillLock(schema::FileLock::Builder to, uint64_t ino, schema::FileLock::Kind kind) {
    to.setIno(ino);
    to.setOwner(7);
    to.setKind(kind);
    to.setEnd(99);
    to.setPid(1234);
  }
  auto claimLocks(Client& c, std::vector<uint64_t> written) {
    auto request = c.s().claimRequest();
    auto list = request.initLocks(static_cast<unsigned>(written.size()));
    for (unsigned i = 0; i < list.size(); ++i) {
      fillLock(list[i], written[i], schema::FileLock::Kind::WRITE);
    }
    request.setLast(true);
    return request.send().wait(world.scope).getErr();
  }
  void renew(Client& c) { c.s().renewRequest().send().wait(world.scope); }
};

}  // namespace dfs::sessions_test
