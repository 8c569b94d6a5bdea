#include "nameserver/session/commands/command_pipeline.h"

#include "tests/support/nameserver/session_layers.h"

namespace dfs::sessions_test {
namespace {

struct PipelineAlone : GrantLayer {
  using GrantLayer::GrantLayer;

  Rpc::ApplyParams::Builder createG(Client& client) {
    auto params = make<Rpc::ApplyParams>();
    params.initCommand().initRequest().setClient(client.id);
    params.getCommand().getRequest().setSequence(++client.sequence);
    fillCreate(params.getCommand().getDo(), "g");
    return params;
  }
  kj::Promise<Errno> apply(CallOrigin caller, Rpc::ApplyParams::Reader params) {
    reply = make<Rpc::ApplyResults>();
    return pipeline.apply(caller, params, reply);
  }

  Rpc::ApplyResults::Builder reply = nullptr;
  CommandAdmission admission{queries, replicator, table, pins, leases, barrier, quotas, integrity};
  HoleAudit holes{env,   queries, replicator,       cluster, stamper,
                  table, leases,  caches.watches(), quotas};
  CommandProposer proposer{queries, replicator, stamper, table, holders,
                           leases,  barrier,    quotas,  holes, *tasks};
  CommandReplies replies{queries, pins, leases, caches, grants};
  UnsyncedCommands unsynced{queries, replicator, stamper, table, grace, holders, leases};
  CommandPipeline pipeline{queries, replicator, cluster,  grace,   leases,
                           caches,  admission,  proposer, replies, unsynced};
};

TEST(CommandAdmission, ANameIsReservedWhileItsCommandIsInFlight) {
  Rig<PipelineAlone> r;
  auto a = r.connect(r.a);
  auto command = r.createG(r.a).getCommand();
  PendingCommand first, second;
  ASSERT_EQ(r.finish(r.admission.prepare(a, command, first)), Errno::OK);
  ASSERT_EQ(r.admission.admit(a, command, first), Errno::OK);
  kj::Promise<Errno> prepared = r.admission.prepare(a, command, second);
  EXPECT_FALSE(r.done(prepared));
  first.inFlight = nullptr;
  EXPECT_TRUE(r.done(prepared));
}

TEST(CommandPipeline, ProposesCommandsForOneNameOneAtATimeEvenIfTheirCallersLeave) {
  Rig<PipelineAlone> r;
  auto a = r.connect(r.a);
  r.replicator.held = true;
  auto first = r.apply(a, r.createG(r.a));
  auto second = r.apply(a, r.createG(r.a));
  auto third = r.apply(a, r.createG(r.a));
  r.world.pass(1);
  first = nullptr;
  for (uint64_t proposed : {1, 2, 3}) {
    r.replicator.held = true;
    r.world.pass(1);
    EXPECT_EQ(r.pipeline.commandCount(), proposed);
    r.replicator.let();
  }
  ASSERT_EQ(r.finish(kj::mv(third)), Errno::OK);
  EXPECT_EQ(r.reply.getOutcome().getErr(), Errno::EXIST);
}

TEST(CommandProposer, DropsACommandWhoseSessionEndsDuringTheInvalidation) {
  Rig<PipelineAlone> r;
  r.caches.watches().attached(kSessionB, 1);  // it never answers
  r.caches.watches().renewed(kSessionB);
  ASSERT_TRUE(r.caches.watches().mayKeep(kSessionB, kRootInode));
  auto applied = r.apply(r.connect(r.a), r.createG(r.a));
  EXPECT_FALSE(r.done(applied));
  r.table.evict(kSessionA, "test");
  EXPECT_THROW(r.finish(kj::mv(applied)), kj::Exception);
  EXPECT_FALSE(r.queries.lookup(kRootInode, meta::bytesOf("g")).ok());
}

TEST(CommandReplies, ARetriedCreateGetsNoLeaseOnAFileThatAnotherClientCaches) {
  Rig<PipelineAlone> r;
  auto a = r.connect(r.a);
  auto params = r.createG(r.a);
  ASSERT_EQ(r.finish(r.apply(a, params)), Errno::OK);
  EXPECT_TRUE(r.reply.hasGrant());
  InodeId ino(r.reply.getAttr().getIno());
  r.release(kSessionA, ino);
  r.caches.watches().attached(kSessionB, 1);
  ASSERT_TRUE(r.caches.watches().mayKeep(kSessionB, ino));
  ASSERT_EQ(r.finish(r.apply(a, params)), Errno::OK);
  EXPECT_EQ(r.reply.getAttr().getIno(), ino.value);
  EXPECT_FALSE(r.reply.hasGrant());
}

}  // namespace
}  // namespace dfs::sessions_test
