#pragma once
// One store for the tests of storaged/cold: the real block store, replication and services on a
// simulated machine, without heartbeats. The test installs its views, and can refuse or delay the
// fragment calls that it receives.

#include "common/net/wire.h"
#include "storaged/service/block_replica.h"
#include "storaged/service/fragment_service.h"
#include "tests/sim/world/world.h"

namespace dfs::cold_test {

enum class Call { READ, MANIFEST, LIST, PUT, SEAL, REMOVE, SYNC_CHAIN, SUMMARY };

struct CallScript {
  std::map<Call, size_t> received;
  std::map<Call, Errno> refusals;
  std::set<Call> held;
  // These calls wait until they are removed from the set and `changed` is woken.

  Signal changed;
  size_t pageMax = SIZE_MAX;  // The maximum number of fragments in the reply to a listing.
};

class RefusedUpload final : public schema::Fragments::Upload::Server {
 public:
  explicit RefusedUpload(Errno err) : err_(err) {}
  kj::Promise<void> append(AppendContext context) override { return kj::READY_NOW; }
  kj::Promise<void> finish(FinishContext context) override { return replyErrno(context, err_); }

 private:
  const Errno err_;
};

class ScriptedFragments final : public schema::Fragments::Server {
 public:
  ScriptedFragments(CallScript& script, AccessParts& parts, Calls& calls)
      : script_(script), real_(parts, kj::addRef(calls)) {}

  kj::Promise<void> read(ReadContext context) override {
    return forward(Call::READ, &FragmentService::read, context);
  }
  kj::Promise<void> manifest(ManifestContext context) override {
    return forward(Call::MANIFEST, &FragmentService::manifest, context);
  }
  kj::Promise<void> list(ListContext context) override {
    return forward(Call::LIST, &FragmentService::list, context).then([this, context]() mutable {
      auto listed = context.getResults().asReader().getFragments();
      if (listed.size() <= script_.pageMax) return;
      FragmentPage page;
      for (uint32_t i = 0; i < script_.pageMax; ++i) page.fragments.push_back(fromWire(listed[i]));
      pageToWire(page, context.getResults());
    });
  }
  kj::Promise<void> seal(SealContext context) override {
    return forward(Call::SEAL, &FragmentService::seal, context);
  }
  kj::Promise<void> remove(RemoveContext context) override {
    return forward(Call::REMOVE, &FragmentService::remove, context);
  }
  kj::Promise<void> syncChain(SyncChainContext context) override {
    return forward(Call::SYNC_CHAIN, &FragmentService::syncChain, context);
  }
  kj::Promise<void> summary(SummaryContext context) override {
    return forward(Call::SUMMARY, &FragmentService::summary, context);
  }
  kj::Promise<void> confirm(ConfirmContext context) override { return real_.confirm(context); }
  kj::Promise<void> suspect(SuspectContext context) override { return real_.suspect(context); }
  kj::Promise<void> upload(UploadContext context) override {
    ++script_.received[Call::PUT];
    return admit(Call::PUT).then([this, context](Errno err) mutable -> kj::Promise<void> {
      if (err == Errno::OK) return real_.upload(context);
      context.getResults().setUpload(kj::heap<RefusedUpload>(err));
      return kj::READY_NOW;
    });
  }

 private:
  kj::Promise<Errno> admit(Call call) {
    if (script_.held.contains(call))
      return script_.changed.next().then([this, call]() { return admit(call); });
    return script_.refusals.contains(call) ? script_.refusals.at(call) : Errno::OK;
  }
  template <typename Method, typename Context>
  kj::Promise<void> forward(Call call, Method method, Context context) {
    ++script_.received[call];
    return admit(call).then([this, method, context](Errno err) {
      return err == Errno::OK ? (real_.*method)(context) : replyErrno(context, err);
    });
  }

  CallScript& script_;
  FragmentService real_;
};

class ColdDoor final : public schema::StoreDoor::Server {
 public:
  ColdDoor(CallScript& script, AccessParts& parts, Calls& calls)
      : script_(script), parts_(parts), calls_(kj::addRef(calls)) {}

  kj::Promise<void> replica(ReplicaContext context) override {
    context.getResults().setReplica(kj::heap<BlockReplica>(parts_, kj::addRef(*calls_)));
    return kj::READY_NOW;
  }
  kj::Promise<void> fragments(FragmentsContext context) override {
    context.getResults().setFragments(kj::heap<ScriptedFragments>(script_, parts_, *calls_));
    return kj::READY_NOW;
  }

 private:
  CallScript& script_;
  AccessParts& parts_;
  kj::Own<Calls> calls_;
};

struct ColdStore final : BlockRepairer {
  // It is wired like StorageServer. Destroying it acts like kill -9.
  ColdStore(SimWorld& world, SimMachine& machine, CallScript& script, AskFates askFates)
      : process(machine.process("/data")),
        store(open(world, env)),
        cold(chain, replication, pace, kj::mv(askFates)) {
    bad.load().wait(world.scope);
    cold.fragments.load().wait(world.scope);
    cold.client.setOwnService(kj::heap<ScriptedFragments>(script, parts, *calls));
    auto door = [this, &script](const RpcCaller&) -> capnp::Capability::Client {
      return schema::StoreDoor::Client(kj::heap<ColdDoor>(script, parts, *calls));
    };
    server = world.wait(serveRpc(env, kj::str(machine.name, ":1"), kj::mv(door)));
  }
  ~ColdStore() noexcept(false) override { calls->close(); }

  static kj::Own<BlockStore> open(SimWorld& world, Env& env) {
    if (world.wait(readIdentity(env)) == nullptr) {
      world.wait(writeIdentity(env, {{1, 2}, {3, 4}}));
      world.wait(env.disk.syncDirectory(""));
    }
    return world.wait(openBlockStore(env));
  }
  kj::Promise<Repaired> repair(BlockId block) override {
    if (!isFragmentKey(block)) return units.repair(block);
    if (auto label = cold.fragments.markBad(block)) cold.client.suspect(label->manifest.block);
    return Repaired{Errno::AGAIN};
  }

  kj::Own<SimProcess> process;
  Env& env = process->env;
  kj::Own<BlockStore> store;
  ViewKeeper keeper{env};
  UpdateLocks locks{*store};
  Admission admission{kAdmissionBytesMax, kAdmissionWaitersMax};
  AccessCounts counts;
  RepairPace pace{env.clock, 100, []() { return uint64_t{0}; }};
  BackupShelf backups{env.disk, kStoreBackups};
  Peers peers{env, keeper};
  ReplicaClient client{env, keeper, peers, *store};
  UnitRepair units{keeper, *store, client};
  BadBlocks bad{env, keeper, *store, locks, *this};
  ReplicaParts chain{env, keeper, *store, locks, bad, client};
  Replication replication{chain, units, peers, pace};
  ColdData cold;
  Scrub scrub{env, *store, locks, bad, pace, backups, 0};
  Strays strays{env, keeper, *store, locks, [this](ChainId id, std::vector<BlockId> blocks) {
                  return client.badAtAllServing(id, kj::mv(blocks));
                }};
  AccessParts parts{env,       keeper, *store, replication, cold,   locks,
                    admission, counts, bad,    scrub,       strays, backups};
  kj::Own<Calls> calls = kj::refcounted<Calls>();
  kj::Own<RpcServer> server;
};

}  // namespace dfs::cold_test
