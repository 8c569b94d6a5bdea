#include "nameserver/group/rpc_transport.h"

#include "nameserver/group/peer_wire.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr uint64_t kPeerDialMs = 2'000;
constexpr uint64_t kPeerAnswerMs = 5'000;
constexpr uint64_t kHeardLatelyMs = 2'000;
constexpr uint64_t kPaddedPingEveryMs = 2'000;
constexpr uint64_t kSlowPingMs = 300;
constexpr uint64_t kSlowForMs = 2'000;
constexpr uint64_t kTestDialEveryMs = 3'000;
constexpr uint64_t kSilenceMs = 2'000;
constexpr const char* kRunsElsewhere =
    "that member runs at another address";  // callers look for it
constexpr size_t kUnansweredBytesMax = 32u << 20;
constexpr size_t kMessageOverheadBytes = 4096;
constexpr uint64_t kPromptAnswerEveryMs = 50;
constexpr size_t kLateAnswerBytesMax = 64U << 10;

}  // namespace

class RpcTransport::Channel final : private kj::TaskSet::ErrorHandler {
  // One connection, for as long as it works.
 public:
  Channel(Env& env, Link& link, schema::RaftPeer::Client peer)
      : env_(env), link_(link), peer_(kj::mv(peer)), calls_(*this) {
    link_.channel = this;
  }
  ~Channel() noexcept(false) { link_.channel = nullptr; }
  KJ_DISALLOW_COPY(Channel);

  kj::Promise<void> broken() { return broken_.next(); }
  bool isImpaired() const {
    // By more than one ping, for this process may have stood still.
    auto nowMs = env_.clock.bootMs();
    bool isLate = pingedMs_ && nowMs >= *pingedMs_ + kSlowPingMs;
    return cannotDial_ || (slowPings_ + isLate > 1 && nowMs >= slowSinceMs_ + kSlowForMs);
  }
  schema::CheckedPeer::Client checkedPeer() { return peer_.castAs<schema::CheckedPeer>(); }
  void close() { broken_.wake(); }

  void send(const PeerMessage& message) {
    auto bytes = kMessageOverheadBytes;
    for (auto& entry : message.entries) bytes += entry.body.size();
    if (unansweredBytes_ + bytes > kUnansweredBytesMax) return;
    unansweredBytes_ += bytes;
    auto request = peer_.sendRequest();
    toWire(message, request.initMessage());
    // An answer costs a wake-up, and only shows that the connection works.
    auto nowMs = env_.clock.bootMs();
    bool isPrompt = nowMs >= nextPromptMs_ || bytes > kLateAnswerBytesMax;
    request.setAnswerLater(!isPrompt);
    auto sent = request.send().ignoreResult().then([this, bytes]() { unansweredBytes_ -= bytes; });
    if (!isPrompt) return calls_.add(kj::mv(sent));
    nextPromptMs_ = nowMs + kPromptAnswerEveryMs;
    await(kj::mv(sent));
  }

  kj::Promise<Pong> ping(const Ping& ping) {
    auto request = peer_.pingRequest();
    toWire(ping, request.initPing());
    auto sentMs = pingedMs_.emplace(env_.clock.bootMs());
    if (slowPings_ != 0 || sentMs >= paddedMs_ + kPaddedPingEveryMs) {
      paddedMs_ = sentMs;
      request.initPadding(kProbePaddingBytes);
    }
    auto pair = kj::newPromiseAndFulfiller<Pong>();
    await(request.send().then([this, sentMs, done = kj::mv(pair.fulfiller)](auto&& answer) mutable {
      pingedMs_.reset();
      if (slowPings_ == 0) slowSinceMs_ = sentMs;
      slowPings_ = env_.clock.bootMs() >= sentMs + kSlowPingMs ? slowPings_ + 1 : 0;
      cannotDial_ = answer.getCannotDial();
      done->fulfill(fromWire(answer.getPong()));
    }));
    return kj::mv(pair.promise);
  }

 private:
  void await(kj::Promise<void> call) {
    calls_.add(withTimeout(env_, kPeerAnswerMs, kj::mv(call)).then([this]() {
      link_.heardMs = env_.clock.bootMs();
    }));
  }
  void taskFailed(kj::Exception&& exception) override { broken_.wake(); }

  Env& env_;
  Link& link_;
  schema::RaftPeer::Client peer_;
  uint64_t nextPromptMs_ = 0;  // bootMs: the next message from then on asks for a prompt answer
  size_t unansweredBytes_ = 0;
  uint64_t paddedMs_ = env_.clock.bootMs();
  std::optional<uint64_t> pingedMs_;  // of the unanswered ping
  uint64_t slowSinceMs_ = 0;
  uint32_t slowPings_ = 0;  // in a row
  bool cannotDial_ = false;
  Signal broken_;
  kj::TaskSet calls_;
};

class RpcTransport::Server final : public schema::CheckedPeer::Server {
 public:
  Server(kj::Own<Handle> handle, MachineId machine) : handle_(kj::mv(handle)), machine_(machine) {}

 protected:
  kj::Promise<void> hello(HelloContext context) override {
    auto params = context.getParams();
    auto& self = transport();
    auto group = self.configuration_.group;
    if (params.getGroup() != group && params.getTo() == self.self_.id &&
        fromWire(params.getCluster()) == self.cluster() &&
        params.getLeap() >= self.queries_.lastLeap().number) {
      self.foundOutdated_.fulfiller->fulfill();
    }
    if (group == 0 || params.getGroup() != group || params.getTo() != self.self_.id) {
      return KJ_EXCEPTION(DISCONNECTED, "another name server answers at this address");
    }
    auto id = params.getFrom().getId();
    auto* channel = self.channelTo(id);
    if (channel == nullptr || self.links_.at(id).instance == params.getInstance() ||
        self.addressesOf(id) == callableFromAnywhere(fromWire(params.getFrom()).addresses)) {
      accept(context);
      return kj::READY_NOW;
    }
    return attempt(channel->ping(Ping())).then([this, context](const Tried<Pong>& tried) {
      if (tried.value == nullptr) return accept(context);
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, kRunsElsewhere));
    });
  }
  kj::Promise<void> send(SendContext context) override {
    receiver().receive(fromWire(context.getParams().getMessage(), from_));
    return kj::READY_NOW;
  }
  kj::Promise<void> ping(PingContext context) override {
    auto pong = receiver().answer(fromWire(context.getParams().getPing()));
    toWire(pong, context.getResults().initPong());
    auto& link = transport().links_.at(from_);
    if (transport().env_.clock.bootMs() >= link.nextTestDialMs)
      link.testingDial = transport().testDial(link);
    context.getResults().setCannotDial(link.cannotDial);
    context.getResults().setPadding(context.getParams().getPadding());
    return kj::READY_NOW;
  }
  kj::Promise<void> prefetch(PrefetchContext context) override {
    return digests()
        .prefetch(fromWire(context.getParams().getFrom()))
        .then([context](uint64_t ms) mutable { context.getResults().setWorkMs(ms); });
  }
  kj::Promise<void> digest(DigestContext context) override {
    auto params = context.getParams();
    return digests()
        .digest(fromWire(params.getFrom()), params.getIndex())
        .then([context](const RangeDigest& range) mutable {
          context.getResults().setDigest(range.digest);
        });
  }
  kj::Promise<void> outvoted(OutvotedContext context) override {
    digests().outvoted(context.getParams().getIndex());
    return kj::READY_NOW;
  }
  kj::Promise<void> lastRepair(LastRepairContext context) override {
    context.getResults().setTime(digests().lastRepair.timeSec);
    context.getResults().setDamage(digests().lastRepair.damage);
    return kj::READY_NOW;
  }

 private:
  StateDigests& digests() {
    receiver();  // throws unless a member calls
    return transport().digests_;
  }
  void accept(HelloContext context) {
    auto& self = transport();
    auto from = fromWire(context.getParams().getFrom());
    from_ = from.id;
    self.connect(from_, kj::mv(from.addresses));
    self.links_.at(from_).machine = machine_;
    context.getResults().setInstance(self.instance_);
    context.getResults().setPadding(context.getParams().getPadding());
  }
  RpcTransport& transport() {
    if (handle_->transport == nullptr) {
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "this name server is not running"));
    }
    return *handle_->transport;
  }
  RaftReplicator& receiver() {
    auto& self = transport();
    auto link = self.links_.find(from_);
    if (link == self.links_.end() || !link->second.kept) {
      // It connects anew and tells its addresses again.
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "this name server cannot answer you"));
    }
    link->second.heardMs = self.env_.clock.bootMs();
    return *self.receiver_;
  }

  kj::Own<Handle> handle_;
  const MachineId machine_;
  MemberId from_ = 0;
};

RpcTransport::Link::Link(Env& env) : backoff(env, 20, 500) {}

RpcTransport::RpcTransport(Env& env, Queries& queries, Supersession& supersession,
                           StateDigests& digests)
    : env_(env), queries_(queries), supersession_(supersession), digests_(digests) {}

RpcTransport::~RpcTransport() noexcept(false) {
  handle_->transport = nullptr;
}

void RpcTransport::start(RaftReplicator& receiver, std::vector<std::string> ownAddresses) {
  receiver_ = &receiver;
  self_.addresses = kj::mv(ownAddresses);
  handle_->transport = this;
  configure(self_.id, std::exchange(configuration_, {}));
}

void RpcTransport::moveTo(std::vector<std::string> ownAddresses) {
  self_.addresses = kj::mv(ownAddresses);
  for (auto& [member, link] : links_) {
    if (link.channel != nullptr) link.channel->close();
  }
}

Task<MemberId> RpcTransport::identify(capnp::Capability::Client door) {
  auto group = door.castAs<schema::NameDoor>().groupRequest().send().getGroup();
  kj::Promise<capnp::Response<schema::Group::WatchResults>> sent = group.watchRequest().send();
  auto answer = co_await withTimeout(env_, kPeerDialMs, kj::mv(sent));
  auto state = answer.getState();
  if (fromWire(state.getCluster()) != cluster()) co_return 0;
  // A member of this group may be ahead too, but then this one catches up before it can lead.
  if (state.getLeap() > queries_.lastLeap().number) supersession_.note(state.getLeap());
  co_return configuration_.find(state.getSelf()) == nullptr ? 0 : state.getSelf();
}

Task<void> RpcTransport::introduce(std::string address) {
  std::vector addresses{kj::mv(address)};
  auto connection = co_await dial(env_, textsOf(addresses), kPeerDialMs);
  auto member = co_await identify(connection->bootstrap());
  if (member != 0 && member != self_.id && !heardLately(member)) connect(member, addresses);
}

schema::RaftPeer::Client RpcTransport::newServer(MachineId caller) {
  return schema::CheckedPeer::Client(kj::heap<Server>(kj::addRef(*handle_), caller));
}

kj::Maybe<schema::CheckedPeer::Client> RpcTransport::checkedPeer(MemberId member) {
  if (auto channel = channelTo(member)) return channel->checkedPeer();
  return nullptr;
}

MachineId RpcTransport::machineOf(MemberId member) const {
  auto found = links_.find(member);
  return found == links_.end() ? MachineId() : found->second.machine;
}

void RpcTransport::configure(MemberId self, const Configuration& configuration) {
  self_.id = self;
  auto before = std::exchange(configuration_, configuration);
  if (receiver_ == nullptr) return;
  for (auto& member : before.members) {
    if (configuration.find(member.id) == nullptr) links_.erase(member.id);
  }
  for (auto& member : configuration.members) {
    auto known = before.find(member.id);
    bool moved = known == nullptr || known->addresses != member.addresses;
    if (member.id != self && moved) connect(member.id, member.addresses);
  }
}

void RpcTransport::connect(MemberId member, std::vector<std::string> addresses) {
  auto& link = links_.try_emplace(member, env_).first->second;
  addresses = callableFromAnywhere(addresses);
  if (!addresses.empty()) link.addresses = kj::mv(addresses);
  link.backoff.reset();
  link.dialNow.wake();
  if (!std::exchange(link.kept, true)) link.keeping = keep(member, link);
}

Task<void> RpcTransport::keep(MemberId member, Link& link) {
  // A peer that the log does not name is a leader that joined later, or was removed: it is dialed only when it has called.
  for (;;) {
    co_await attempt(kj::Promise<void>(talk(member, link)));
    if (configuration_.find(member) == nullptr) break;
    co_await link.backoff.wait().exclusiveJoin(link.dialNow.next());
  }
  link.kept = false;
}

Task<void> RpcTransport::talk(MemberId member, Link& link) {
  // A dial to a machine that was down may wait for seconds after that is back.
  auto isBack = link.dialNow.next().then([]() -> kj::Promise<kj::Own<Connection>> {
    return KJ_EXCEPTION(DISCONNECTED, "it has just called");
  });
  auto dialed = dial(env_, textsOf(link.addresses), kPeerDialMs).exclusiveJoin(kj::mv(isBack));
  auto connection = co_await kj::mv(dialed);
  auto peer = connection->bootstrap().castAs<schema::NameDoor>().raftRequest().send().getRaft();
  auto hello = peer.helloRequest();
  hello.setGroup(configuration_.group);
  hello.setTo(member);
  toWire(cluster(), hello.initCluster());
  hello.setLeap(queries_.lastLeap().number);
  toWire(self_, hello.initFrom());
  hello.setInstance(instance_);
  hello.initPadding(kProbePaddingBytes);
  auto greeted =
      hello.send().then([&link](auto&& answer) { link.instance = answer.getInstance(); });
  auto refusal = co_await attempt(withTimeout(env_, kPeerAnswerMs, kj::mv(greeted)));
  KJ_IF_MAYBE(e, refusal) {
    if (strstr(e->getDescription().cStr(), kRunsElsewhere) != nullptr) foundClone_.wake();
    // Members may have got each other's addresses.
    auto other = co_await identify(connection->bootstrap());
    if (other != 0 && other != member && other != self_.id && channelTo(other) == nullptr)
      links_.at(other).addresses = {connection->address().cStr()};
    co_return;
  }
  Channel channel(env_, link, kj::mv(peer));
  co_await channel.broken().exclusiveJoin(connection->onDisconnect());
}

Task<void> RpcTransport::testDial(Link& link) {
  // A firewall may let old connections live, and keep new clients from the leader.
  if (env_.clock.bootMs() > link.nextTestDialMs + kTestDialEveryMs) link.cannotDial = false;
  link.nextTestDialMs = UINT64_MAX;
  bool failed = true;
  for (int tries = 0; tries < 2 && failed; ++tries) {
    auto tried = co_await attempt(dial(env_, textsOf(link.addresses), kPeerDialMs));
    failed = tried.value == nullptr;
  }
  link.cannotDial = failed;
  link.nextTestDialMs = env_.clock.bootMs() + kTestDialEveryMs;
}

RpcTransport::Channel* RpcTransport::channelTo(MemberId member) {
  auto found = links_.find(member);
  return found == links_.end() ? nullptr : found->second.channel;
}

Uuid RpcTransport::cluster() {
  KJ_IF_MAYBE(info, queries_.cluster()) return info->uuid;
  return {};
}

std::vector<std::string> RpcTransport::addressesOf(MemberId member) const {
  auto found = links_.find(member);
  return found == links_.end() ? std::vector<std::string>() : found->second.addresses;
}

void RpcTransport::fallSilent() {
  silentUntilMs_ = env_.clock.bootMs() + kSilenceMs;
}

bool RpcTransport::allLinksAreImpaired() const {
  size_t impaired = 0;
  for (auto& [member, link] : links_) {
    if (link.channel != nullptr && !link.channel->isImpaired()) return false;
    impaired += link.channel != nullptr;
  }
  return impaired >= 2;
}

bool RpcTransport::heardLately(MemberId member) const {
  auto found = links_.find(member);
  return found != links_.end() && found->second.heardMs != 0 &&
         env_.clock.bootMs() - found->second.heardMs < kHeardLatelyMs;
}

void RpcTransport::send(PeerMessage message) {
  if (env_.clock.bootMs() < silentUntilMs_) return;
  if (auto channel = channelTo(message.fields.peer)) channel->send(message);
}

kj::Promise<Pong> RpcTransport::ping(MemberId to, const Ping& ping) {
  if (auto channel = channelTo(to)) return channel->ping(ping);
  return KJ_EXCEPTION(DISCONNECTED, "not connected");
}

}  // namespace dfs
