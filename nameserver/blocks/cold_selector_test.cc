// Method: the selector sees the writes of a real state machine, only the chains that it asks for, and
// a head that converts whatever is in its queue once a second.

#include "nameserver/blocks/cold_selector.h"

#include "nameserver/blocks/chain_class.h"
#include "nameserver/blocks/damage_audit.h"
#include "tests/support/nameserver/scan_by_hand.h"
#include "tests/support/nameserver/test_policy_world.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

struct ConvertingHead final : schema::NodeControl::Server {
  kj::Promise<void> convert(ConvertContext context) override {
    auto params = context.getParams();
    queue.erase(queue.upper_bound(params.getAbove()), queue.upper_bound(params.getUpTo()));
    for (auto one : params.getConversions()) {
      EXPECT_TRUE(one.getBlock() > params.getAbove() && one.getBlock() <= params.getUpTo());
      if (refuses) context.getResults().setUnsuitable({one.getBlock()});
      if (!refuses) queue[one.getBlock()] = fromWire(one.getCode());
    }
    context.getResults().setLastFailure(failure);
    return kj::READY_NOW;
  }
  kj::Promise<void> intact(IntactContext context) override {
    context.getResults().initBytes(context.getParams().getBlocks().size());
    return kj::READY_NOW;
  }
  void work() {
    if (failure != Errno::OK) return;
    for (auto [block, code] : std::exchange(queue, {})) codes[block] = code;
  }

  std::map<uint64_t, ErasureCode> queue, codes;
  Errno failure = Errno::OK;
  bool refuses = false;
};

struct ColdTree : ModelledPolicies {
  explicit ColdTree(uint64_t seed = 1) : ModelledPolicies(seed) {
    auto made = kj::heap<ConvertingHead>();
    head = made.get();
    cluster.everyStore = schema::NodeControl::Client(kj::mv(made));
    kv.beforeWrite = [this](auto table, auto key, auto& next) {
      selector->beforeWrite(table, key, next);
    };
    elect();
    pass(1);
  }
  void elect() {
    selector.emplace(
        server->env, q, cluster,
        ColdSelector::Leases{[this](InodeId file) { return leased.contains(file.value); },
                             [this](InodeId file) { leased.erase(file.value); }});
  }
  void scan(ChainId chain) {
    // Each use is a page of its own, and is shown twice.
    selector->begin(chain);
    for (auto& block : wholeChain(kv, chain).blocks) {
      block.head = {.block = block.id,
                    .length = block.uses[0].end + tail,
                    .code = head->codes[block.id.value]};
      ScanPage page{chain, {block}};
      for (int i = 0; i < 2; ++i) selector->visit(page).wait(world.scope);
    }
    selector->finish(chain);
  }
  size_t pass(int seconds) {  // returns the number of scans
    size_t scans = 0;
    for (int i = 0; i < seconds; ++i) {
      world.pass(1000);
      ScanRequests requests;
      selector->request(requests);
      for (auto chain : requests.watched) scan(chain);
      scans += requests.watched.size();
      head->work();
    }
    now = server->env.clock.wallTime();
    return scans;
  }
  uint64_t blockOf(uint64_t ino) { return store.row(InodeId(ino), 0).orDefault({}).block.value; }
  ErasureCode codeOf(uint64_t ino) { return head->codes[blockOf(ino)]; }
  ColdCounts total() { return selector->total().counts; }
  uint64_t fileUnder(ColdRule rule) {
    directory = mkdir(kTop, "cold").ino;
    EXPECT_EQ(setCold(directory, rule), Errno::OK);
    return writeOn(kUsualChain, create(directory, "f").ino, 1000);
  }

  SimWorld world{1};
  kj::Own<SimProcess> server = world.machine("name1").process("/data");
  sessions_test::FakeCluster cluster{q};
  ConvertingHead* head = nullptr;
  std::optional<ColdSelector> selector;
  std::set<uint64_t> leased;
  uint64_t directory = 0;
  uint32_t tail = 0;
};

struct ColdModel : ColdTree {
  using ColdTree::ColdTree;

  void change() {
    std::map<uint64_t, ErasureCode> inherited;
    for (auto [at, parent] : parents) inherited[at] = rules[ownerOf(at)];
    step();
    rules.clear();
    for (auto [at, policy] : own) rules[at] = inherited[at];
    if (random.below(4) == 0) {
      constexpr ErasureCode kCodes[] = {{}, kColdOnHdd, {2, 1}, {4, 2}};
      auto at = std::next(parents.begin(), random.below(parents.size()))->first;
      own[at] = modelled(at);
      rules[at] = kCodes[random.below(4)];
      ASSERT_EQ(setCold(at, {rules[at]}), Errno::OK);
    }
    for (auto& [ino, file] : files) {
      if (ino % 4 != 0 && file.bytes < 300) writeOn(file.chain, ino, file.bytes = 300);
    }
  }
  void compare() {
    uint64_t coldBytes = 0;
    for (auto& [ino, file] : files) {
      std::set<ErasureCode> asked;
      for (auto at : directoriesOf(ino)) asked.insert(rules[ownerOf(at)]);
      if (file.chain == kFastChain && asked.erase(kColdOnHdd) != 0) asked.insert({1, 1});
      auto& code = expected[blockOf(ino)];
      bool agree = asked.size() == 1 && file.bytes > 256;
      bool isInPlace = agree && asked.contains(kColdOnHdd);
      if (!asked.empty() && !asked.contains(code)) code = {};
      int replicas = cluster.view().chains.at(BlockId(blockOf(ino)).chain()).replicas;
      for (auto other : asked) {
        int failures = other.data < 2 ? replicas - 1 : other.parity;
        if (std::min(failures, replicas - 1) > code.parity) code = {};
      }
      if (agree && !isInPlace) code = *asked.begin();
      ASSERT_EQ(codeOf(ino), code) << ino;
      if (!asked.empty() && (code || isInPlace)) coldBytes += file.bytes;
    }
    ASSERT_EQ(total().coldBytes, coldBytes);
    ASSERT_EQ(total().dueBytes(), 0U);
    ASSERT_EQ(selector->countedAgoMs(), 0U);
  }

  std::map<uint64_t, ErasureCode> rules, expected;  // by directory; by block
};

TEST(ColdSelector, ASharedBlockGoesToTheStrongestFormThatItsFilesAskFor) {
  ColdDemand demand;
  demand.rules = {{InodeId(1), {{4, 2}}}, {InodeId(2), {}}};
  StoredExtent stored{.block = {}, .length = 1000, .code = {4, 2}};
  EXPECT_EQ(chooseCold(demand, stored, {.replicas = 2}).state, ColdState::COLD);
  EXPECT_EQ(chooseCold(demand, stored, {.replicas = 3}).state, ColdState::COLD);
  EXPECT_EQ(chooseCold(demand, stored, {.replicas = 4}).state, ColdState::RETURNING);
  demand.rules[InodeId(3)] = {{4, 3}};
  EXPECT_EQ(chooseCold(demand, stored, {.replicas = 2}).convertTo, (ErasureCode{4, 3}));
}

TEST(ColdSelector, AgreesWithAModel) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {
    ColdModel w(seed);
    for (int i = 0; i < 100; ++i) {
      if (w.random.below(20) == 0) w.elect();
      w.change();
      w.pass(3);
      ASSERT_NO_FATAL_FAILURE(w.compare()) << "seed " << seed << ", step " << i;
    }
  }
}

TEST(ColdSelector, ScansNothingUntilAFileIsOldEnoughAndFollowsAnOverwrite) {
  ColdTree w;
  auto other = w.writeOn(w.kUsualChain, w.create(kTop, "other").ino, 1000);
  EXPECT_EQ(w.pass(2), 0U);
  auto file = w.fileUnder({{2, 1}, 60});
  EXPECT_NE(w.selector->countedAgoMs(), 0U);
  w.pass(1);
  EXPECT_EQ(w.total(), ColdCounts{.recentBytes = 1000});
  w.writeOn(w.kUsualChain, other, 2000);
  EXPECT_EQ(w.pass(57), 0U);
  w.pass(30);
  EXPECT_EQ(w.selector->progressOf(InodeId(w.directory), 0).counts, (ColdCounts{1000, 500}));
  EXPECT_EQ(w.cluster.wantedStripes.size(), 1U);
  w.head->codes.clear();
  w.publish(file, 1000, {}, w.now);
  w.pass(1);
  EXPECT_EQ(w.total(), ColdCounts{.recentBytes = 1000});
}

TEST(ColdSelector, WaitsForTheLeaseAndTheTrimAndLeavesWhatTheHeadRefuses) {
  ColdTree w;
  w.leased = {w.fileUnder({{2, 1}})};
  w.pass(5);
  EXPECT_EQ(w.total(), ColdCounts{.openBytes = 1000});
  w.tail = 8000;
  w.pass(5);
  EXPECT_EQ(w.total(), ColdCounts{.waitingBytes = 9000});
  w.tail = 0;
  w.head->refuses = true;
  w.pass(1);
  EXPECT_EQ(w.total(), ColdCounts{.skippedBytes = 1000});
  EXPECT_TRUE(w.cluster.wantedStripes.empty());
  EXPECT_EQ(w.pass(5), 0U);
}

TEST(ColdSelector, SaysWhatHoldsItUpAndWithdrawsWhatIsNoLongerWanted) {
  ColdTree w;
  w.head->failure = Errno::AGAIN;
  w.cluster.stripeObstacle = "too few hosts";
  w.fileUnder({{4, 2}});
  w.pass(2);
  EXPECT_EQ(w.selector->total().obstacle, "too few hosts");
  EXPECT_EQ(w.head->queue.size(), 1U);
  w.setPolicy(w.directory, std::nullopt);
  w.pass(1);
  EXPECT_TRUE(w.head->queue.empty());
  EXPECT_TRUE(w.selector->byPolicy().empty());
  EXPECT_EQ(w.selector->total().obstacle, "");
}

TEST(ColdSelector, ABlockOfTwoFilesNeedsBothToAgree) {
  ColdTree w;
  auto file = w.fileUnder({{2, 1}}), copy = w.create(kTop, "copy").ino;
  w.run([&](auto d) {
    d.initClone().setFrom(file);
    d.getClone().setTo(copy);
    d.getClone().setCount(1);
    d.getClone().setSize(1000);
  });
  w.pass(3);
  EXPECT_EQ(w.total(), ColdCounts{.skippedBytes = 1000});
  w.move(kTop, "copy", w.directory, "copy", false);
  w.pass(3);
  w.move(w.directory, "copy", kTop, "copy", false);
  w.pass(30);
  EXPECT_EQ(w.total().coldBytes, 1000U);
  w.unlink(w.directory, "f");
  w.pass(1);
  EXPECT_FALSE(w.codeOf(copy));
}

TEST(ColdSelector, ANewLeaderWithoutRulesLearnsOfColdBlocksFromAStripe) {
  ColdTree w;
  auto file = w.writeOn(w.kUsualChain, w.create(kTop, "f").ino, 1000);
  w.head->codes[w.blockOf(file)] = {2, 1};
  auto chain = w.q.view().chains.at(ChainId(w.kUsualChain));
  ++chain.epoch;
  w.run([&](auto d) {
    toWire(chain, d.initPutChains().initChains(1)[0]);
    toWire(chain.id, Stripe{{2, 1}}, d.getPutChains().initStripes(1)[0]);
  });
  w.elect();
  w.pass(1);
  EXPECT_EQ(w.selector->progressOf({}, 0).counts.returningBytes, 1000U);
  EXPECT_FALSE(w.codeOf(file));
}

TEST(ColdBlocks, DamageTheirFilesOnlyIfTheHeadCannotDecodeThem) {
  ColdTree w;
  w.fileUnder({{2, 1}});
  DamageAudit audit(w.server->env, w.kv, w.cluster);
  auto page = wholeChain(w.kv, ChainId(w.kUsualChain));
  for (bool isLost : {true, false}) {
    page.blocks.at(0).head = {.length = 1000, .code = {2, 1}, .isLost = isLost};
    audit.visit(page).wait(w.world.scope);
    audit.finish(page.chain);
    EXPECT_EQ(audit.damagedFiles(), isLost ? 1U : 0U);
  }
}

TEST(ColdBlocks, TakeSpaceOnTheClassOfTheirStripe) {
  View view;
  view.nodes[NodeId(1)].storageClass = StorageClass::SSD;
  view.nodes[NodeId(2)].storageClass = StorageClass::HDD;
  auto& chain = view.chains[ChainId(1)];
  chain.members = {{NodeId(1)}};
  EXPECT_FALSE(takesSpaceOn(view, ChainId(1), StorageClass::HDD));
  chain.stripes = {{kColdOnHdd, {{NodeId(2)}}}};
  EXPECT_TRUE(takesSpaceOn(view, ChainId(1), StorageClass::HDD));
}

}  // namespace
}  // namespace dfs
