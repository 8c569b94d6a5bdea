#pragma once
// Fixtures that build one object of the session layer on the layers below it, without Sessions and
// its background work. A test derives from a layer, adds its object, and declares a Rig of that.

#include "common/cluster/versions.h"
#include "nameserver/session/calls/integrity_service.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs::sessions_test {

using Rpc = schema::Session;

struct EarlierTerm {
  // What the previous leader has left in the replicated state.
  std::vector<SessionId> sessions;
  std::optional<std::vector<Holder>> holders;
  SessionId suspendedBy = {};  // A session that has writes to replay in "/f".
  uint32_t format = kNameStoreFormat;
};

inline constexpr SessionId kSessionA(101), kSessionB(102);
inline constexpr InodeId kFileF(2);  // The inode of "/f", which every fixture has.

struct StoredState : Backend {
  explicit StoredState(const EarlierTerm& earlier) : Backend(1, earlier.format) {
    commit([](auto what) { fillCreate(what, "f"); });
    for (auto id : earlier.sessions)
      commit([id](auto what) { what.initStartSession().setId(id.value); });
    if (earlier.suspendedBy) {
      commit([&earlier](auto what) {
        auto one = what.initNoteHolders().initAdded(1)[0];
        one.setIno(kFileF.value);
        one.setSession(earlier.suspendedBy.value);
        one.setSuspended(true);
      });
    }
    if (!earlier.holders) return;
    commit([&holders = *earlier.holders](auto what) {
      what.initNoteHolders().setComplete(true);
      auto added = what.getNoteHolders().initAdded(holders.size());
      for (unsigned i = 0; i < added.size(); ++i) {
        added[i].setIno(holders[i].ino.value);
        added[i].setSession(holders[i].session.value);
        added[i].setLock(holders[i].lock);
      }
    });
  }

  void commit(const std::function<void(schema::Command::Do::Builder)>& fill) {
    auto command = stamper.own();
    fill(command->getRoot<schema::Command>().getDo());
    auto outcome = world.wait(replicator.propose(kj::mv(command)));
    EXPECT_EQ(outcome->getRoot<schema::Outcome>().getErr(), Errno::OK);
  }
  static void fillCreate(schema::Command::Do::Builder what, kj::StringPtr name) {
    auto create = what.initCreate();
    create.setParent(kRootInode.value);
    create.setName(name.asBytes());
    create.setKind(schema::Kind::FILE);
    create.setMode(0644);
  }
  static void unlinkF(schema::Command::Do::Builder what) {
    what.initUnlink().setParent(kRootInode.value);
    what.getUnlink().setName(kj::StringPtr("f").asBytes());
  }

  Env& env = process->env;
  Stamper stamper{env.clock};
};

struct TableLayer : StoredState, kj::TaskSet::ErrorHandler {
  using StoredState::StoredState;
  void taskFailed(kj::Exception&& e) override { ADD_FAILURE() << e.getDescription().cStr(); }

  CallOrigin connect(Client& client) {
    SessionId id(client.id);
    if (table.find(id) == nullptr)
      EXPECT_EQ(finish(table.start(id, "host", "test", {})), Errno::OK);
    return table.attach(*table.find(id), client.id, kj::heap<Client::Callback>(client.seen));
  }
  bool isEvicted(SessionId id) { return table.find(id) == nullptr || table.find(id)->ending; }
  void fence() {
    cluster.fence->open();
    world.pass(1);
  }
  Errno finish(kj::Promise<Errno> call) { return call.wait(world.scope); }
  template <typename T> T::Builder make() { return messages.emplace_back().initRoot<T>(); }

  std::deque<capnp::MallocMessageBuilder> messages;
  kj::Own<kj::TaskSet> tasks = kj::heap<kj::TaskSet>(*this);
  SessionTable table{env, queries, replicator, cluster, stamper, *tasks};
};

struct BaseLayer : TableLayer {
  explicit BaseLayer(const EarlierTerm& earlier) : TableLayer(earlier) {
    cluster.witnesses->open();
    tasks->add(grace.awaitStores());
    tasks->add(grace.awaitCacheExpiry(0));
    world.pass(1);
  }

  GracePeriod grace{env.clock, queries, cluster, table};
  Holders holders{env, queries, replicator, stamper, table};
  OrphanPins pins{table};
};

struct LeaseLayer : BaseLayer {
  using BaseLayer::BaseLayer;

  void hold(SessionId id, InodeId ino) {
    leases.table().acknowledged(ino, id, leases.table().grant(ino, id));
  }
  void release(SessionId id, InodeId ino) {
    leases.table().released(ino, id, leases.table().sequence(ino));
  }

  LeaseService leases{env, queries, table, grace, holders, *tasks};
  ClientCaches caches{env, queries, table, leases.table()};
  LeaseBarrier barrier{env, queries, replicator, stamper, leases.table(), *tasks};
};

struct GrantLayer : LeaseLayer {
  using LeaseLayer::LeaseLayer;

  QuotaLedger ledger{env.clock, queries, table, pins};
  QuotaAdmission quotas{env, queries, barrier, ledger};
  RestoredBlocks restoredBlocks{env, queries, cluster};
  DamageAudit damage{env, kv, cluster};
  IntegrityService integrity{env, queries, cluster, damage, restoredBlocks};
  LeaseGrants grants{queries, stamper, table, leases, caches, barrier, quotas};
};

template <typename Layer> struct Rig final : Layer {
  explicit Rig(const EarlierTerm& earlier = {}) : Layer(earlier) {}
  ~Rig() noexcept(false) {
    this->table.disconnectAll();
    this->tasks = nullptr;
  }
};

}  // namespace dfs::sessions_test
