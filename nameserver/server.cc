#include "nameserver/server.h"

#include "common/name_text.h"
#include "common/replica_setting.h"
#include "nameserver/raft/vote_file.h"

#include <rpc-schema/cluster.capnp.h>

#include <nlohmann/json.hpp>

namespace dfs {

struct NameServer::Leader {
  // In this order: each uses those above it.
  Leader(Env& env, ScannedKv& kv, Queries& queries, RaftReplicator& replicator,
         const NameServerOptions& options, std::function<std::vector<std::string>()> addresses)
      : cluster(newCluster(env, queries, replicator,
                           ClusterOptions{options.nodesExpected, options.replaceAfterMs})),
        sessions(env, queries, replicator, *cluster),
        backups(env, kv, *cluster, options.backups),
        admin(env, kv, queries, replicator, *cluster, sessions, backups,
              AdminOptions{options.id, options.http, kj::mv(addresses)}) {}

  kj::Own<Cluster> cluster;
  Sessions sessions;
  Backups backups;
  Admin admin;
};

class NameServer::Door final : public schema::NameDoor::Server {
  // One connection. Its end detaches the sessions that came through it.
 public:
  Door(NameServer& server, uint64_t connection, Origin caller)
      : server_(server), connection_(connection), caller_(caller) {}
  ~Door() noexcept(false) {
    if (server_.leader_.get() != nullptr) server_.leader_->sessions.connectionGone(connection_);
  }

 protected:
  kj::Promise<void> nameServer(NameServerContext context) override {
    context.getResults().setNameServer(leader().sessions.nameServer(connection_));
    return kj::READY_NOW;
  }
  kj::Promise<void> registry(RegistryContext context) override {
    context.getResults().setRegistry(leader().cluster->registry(caller_));
    return kj::READY_NOW;
  }
  kj::Promise<void> admin(AdminContext context) override {
    context.getResults().setAdmin(leader().admin.client());
    return kj::READY_NOW;
  }
  kj::Promise<void> raft(RaftContext context) override {
    return KJ_EXCEPTION(FAILED, "this name server is a group of its own: it has no peers");
  }

 private:
  Leader& leader() {
    if (server_.leader_.get() == nullptr) {
      kj::throwFatalException(
          KJ_EXCEPTION(DISCONNECTED,
                       "this name server does not lead yet; after a restore that takes some 10 s"));
    }
    return *server_.leader_;
  }

  NameServer& server_;
  const uint64_t connection_;
  const Origin caller_;
};

NameServer::NameServer(Env& env, NameServerOptions options)
    : env_(env), options_(kj::mv(options)), failed_(nullptr) {
  auto pair = kj::newPromiseAndFulfiller<void>();
  failFulfiller_ = kj::mv(pair.fulfiller);
  failed_ = pair.promise.fork();
}

NameServer::~NameServer() noexcept(false) {
  run_ = nullptr;
  doors_.clear();
  leader_ = nullptr;
}

kj::Promise<void> NameServer::start() {
  return open();
}

kj::Promise<void> NameServer::failed() {
  return failed_.addBranch();
}

Task<void> NameServer::open() {
  auto space = env_.disk.space();
  KJ_REQUIRE(space.ok(), "cannot ask for the size of the data directory's disk",
             nameOf(space.err()));
  auto log = fitted(options_.log, space->totalBytes);
  auto votes = co_await VoteFile::open(env_.disk);
  if (options_.create) {
    co_await createLog(env_, log);  // refuses where there is one
  } else {
    KJ_REQUIRE(votes != nullptr,
               "there is no cluster in this data directory; --create makes one "
               "(if there should be one, look whether its disk is mounted; if that is lost, `dfs "
               "load` restores a backup)");
  }
  votes = nullptr;
  auto store = co_await env_.disk.openKv("store");
  kv_ = kj::heap<ScannedKv>(kj::mv(store));
  machine_ = kj::heap<StateMachine>(*kv_);
  applier_ = kj::heap<StateMachineApplier>(*machine_);
  queries_ = kj::heap<Queries>(*kv_);
  replicator_ = co_await RaftReplicator::open(env_, *kv_, *applier_, log, nullptr);
  while (!replicator_->leading()) {
    co_await replicator_->nextTerm();
  }
  co_await replicator_->confirm();
  if (options_.create) {
    co_await makeCluster();
  }
  KJ_REQUIRE(queries_->cluster() != nullptr,
             "the creation of this cluster did not get to its end: empty the data directory and "
             "use --create again");
  auto warning =
      ignoredReplicasWarning(options_.replicas, KJ_ASSERT_NONNULL(queries_->cluster()).replicas);
  if (options_.replicasGiven && !warning.empty())
    KJ_LOG(WARNING, "a setting has no effect", warning);
  if (queries_->mustLeap()) co_await leapAhead(0);
  co_await serve();
  run_ = kj::Promise<void>(run()).eagerlyEvaluate(
      [this](kj::Exception&& e) { failFulfiller_->reject(kj::mv(e)); });
}

Task<void> NameServer::makeCluster() {
  auto command = kj::heap<capnp::MallocMessageBuilder>();
  auto root = command->initRoot<schema::Command>();
  toWire(env_.clock.wallTime(), root.initTime());
  auto create = root.getDo().initCreateCluster();
  Uuid uuid{env_.random.next(), env_.random.next()};
  toWire(uuid, create.initUuid());
  create.setRootUid(options_.rootUid);
  create.setRootGid(options_.rootGid);
  create.setRootMode(options_.rootMode);
  create.setReplicas(options_.replicas);
  create.setBlockBytes(options_.blockBytes);
  create.setDelaysNames(options_.delaysNames);
  create.setKeepDays(options_.keepDays);
  auto message = co_await replicator_->propose(kj::mv(command));
  auto err = message->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "the cluster cannot be made", nameOf(err));
  KJ_LOG(INFO, "a cluster was made", toString(uuid));
}

Task<void> NameServer::beginTerm() {
  auto command = kj::heap<capnp::MallocMessageBuilder>();
  auto root = command->initRoot<schema::Command>();
  toWire(env_.clock.wallTime(), root.initTime());
  auto begin = root.getDo().initBeginTerm();
  begin.setTerm(replicator_->term());
  begin.setName(env_.random.next() | 1);
  begin.setGraceSec(options_.keepGraceSec);
  auto message = co_await replicator_->propose(kj::mv(command));
  auto err = message->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(err == Errno::OK, "the term of this name server cannot begin", nameOf(err));
}

Task<void> NameServer::leapAhead(uint32_t seen) {
  // Clients may hold leases of the lost part of the history, which this server cannot know. They are over by then; a crash before the leap
  // leaves an older name server that is told again.
  auto leap = kj::max(seen, queries_->lastLeap().number) + 1;
  KJ_LOG(WARNING,
         "this name server was put back from an older copy of its data: what was made or changed "
         "after that copy is not in the "
         "tree. All sessions end, and it goes on with numbers that were never used",
         leap);
  co_await env_.clock.timer().afterDelay(kSessionPeriodMs * kj::MILLISECONDS);
  auto command = kj::heap<capnp::MallocMessageBuilder>();
  auto root = command->initRoot<schema::Command>();
  toWire(env_.clock.wallTime(), root.initTime());
  root.getDo().setLeapAhead(leap);
  auto message = co_await replicator_->propose(kj::mv(command));
  auto err = message->getRoot<schema::Outcome>().getErr();
  KJ_REQUIRE(
      err == Errno::OK,
      "this name server was put back from an older copy once too often: there are no numbers "
      "left that were never used. Make a new cluster and copy the files to it",
      leap);
}

Task<void> NameServer::serve() {
  // For the term in which it leads now.
  co_await beginTerm();
  leader_ = kj::heap<Leader>(env_, *kv_, *queries_, *replicator_, options_, [this]() {
    return options_.advertise.empty() ? addresses() : options_.advertise;
  });
  if (!doors_.empty()) co_return;
  for (auto& address : options_.listen) {
    auto bootstrap = Bootstrap([this](Origin caller) { return newDoor(caller); });
    auto door = co_await serveRpc(env_, address.c_str(), kj::mv(bootstrap));
    KJ_LOG(INFO, "listening", door->address());
    doors_.add(kj::mv(door));
  }
}

capnp::Capability::Client NameServer::newDoor(Origin caller) {
  return schema::NameDoor::Client(kj::heap<Door>(*this, ++connections_, caller));
}

Task<void> NameServer::run() {
  for (;;) {
    kj::Promise<void> sessionsFailed = kj::NEVER_DONE, outrun = kj::NEVER_DONE;
    kj::Maybe<uint32_t> seen;
    if (leader_.get() != nullptr) {
      sessionsFailed = leader_->sessions.failed();
      outrun = leader_->cluster->outrun().then([&seen](uint32_t leap) { seen = leap; });
    }
    auto change = replicator_->nextTerm()
                      .exclusiveJoin(replicator_->failed())
                      .exclusiveJoin(kj::mv(sessionsFailed))
                      .exclusiveJoin(kj::mv(outrun));
    co_await kj::mv(change);
    if (seen == nullptr) doors_.clear();
    leader_ = nullptr;
    if (!replicator_->leading()) continue;
    co_await replicator_->confirm();
    KJ_IF_MAYBE(leap, seen) {
      co_await leapAhead(*leap);
    }
    co_await serve();
  }
}

kj::Promise<void> NameServer::stop() {
  run_ = kj::READY_NOW;
  doors_.clear();
  leader_ = nullptr;
  return replicator_->stop();
}

bool NameServer::ready() {
  return leader_.get() != nullptr && leader_->cluster->ready() && leader_->sessions.serving();
}

std::string NameServer::statusJson() {
  if (leader_.get() != nullptr) return leader_->admin.statusJson();
  nlohmann::ordered_json status = {
      {"schema", 1},
      {"ready", false},
      {"health", {{"state", "critical"}, {"issues", nlohmann::ordered_json::array()}}},
      {"nameservers", nlohmann::ordered_json::array({{{"id", options_.id}, {"leading", false}}})}};
  return dumped(kj::mv(status), 2) + "\n";
}

std::string NameServer::metrics() {
  if (leader_.get() == nullptr) return "";
  return leader_->admin.metrics();
}

std::vector<std::string> NameServer::addresses() {
  std::vector<std::string> all;
  for (auto& door : doors_) all.push_back(door->address().cStr());
  return all;
}

}  // namespace dfs
