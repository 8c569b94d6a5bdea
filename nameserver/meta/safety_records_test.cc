#include "nameserver/meta/safety_records.h"

#include "nameserver/meta/features.h"
#include "tests/support/nameserver/test_world.h"

#include <kj/encoding.h>

namespace dfs {
namespace {

struct SafetyWorld : TestWorld {
  using TestWorld::TestWorld;
  Errno protect(const std::vector<Redundancy>& all) {
    return run([&](schema::Command::Do::Builder d) {
             auto list = d.initSetProtection(all.size());
             for (uint32_t i = 0; i < list.size(); ++i) {
               list[i].setReplicas(all[i].replicas);
               toWire(all[i].code, list[i].initCode());
               list[i].setHostFailures(2);
               list[i].setZoneFailures(1);
             }
           })
        .err;
  }
  Errno findDamage() {
    return run([](auto d) { d.initSetFindings().setHasDamagedFiles(true); }).err;
  }
  void noteSuspension(uint64_t session, bool begins) {
    run([=](schema::Command::Do::Builder d) {
      auto note = d.initNoteHolders();
      auto one = (begins ? note.initAdded(1) : note.initRemoved(1))[0];
      one.setIno(7);
      one.setSession(session);
      one.setSuspended(true);
    });
  }
  BlockSample recordedSetAside() {
    run([](schema::Command::Do::Builder d) {
      d.initPutNode().initUuid().setLow(1);
      d.getPutNode().setSetAsideCount(3);
      d.getPutNode().setSetAsideBlocks({5});
    });
    return q.view().nodes.rbegin()->second.setAside;
  }
  std::string bytesAt(Bytes key) {
    auto value = q.store().get(meta::Table::META, key);
    return kj::encodeHex(value.orDefault(Bytes())).cStr();
  }
};

TEST(SafetyRecords, HaveTheseBytes) {
  SafetyWorld w;
  ASSERT_EQ(w.protect({{3}, {.code = {4, 2}}}), Errno::OK);
  EXPECT_EQ(w.bytesAt(meta::key(27)), "0103000002010004020201");
  ASSERT_EQ(w.findDamage(), Errno::OK);
  EXPECT_EQ(w.bytesAt(meta::key(28)), "010100");
  w.noteSuspension(9, true);
  EXPECT_EQ(w.bytesAt(meta::key(26, 7)), "010900000000000000");
  EXPECT_EQ(w.recordedSetAside(), (BlockSample{3, {BlockId(5)}}));
}

TEST(SafetyRecords, AreNotWrittenBelowTheirFormat) {
  SafetyWorld w(firstFormatWith(Feature::SAFETY_RECORDS) - 1);
  EXPECT_EQ(w.protect({{3}}), Errno::NOT_SUP);
  EXPECT_EQ(w.findDamage(), Errno::NOT_SUP);
  EXPECT_EQ(w.recordedSetAside(), BlockSample());
  w.noteSuspension(9, true);
  EXPECT_TRUE(w.q.suspensions().empty());
  EXPECT_EQ(w.q.leaseHolder(InodeId(7)), SessionId(9));  // as a release without that field does
}

TEST(SafetyRecords, RefuseAMalformedProtection) {
  SafetyWorld w;
  for (Redundancy one : {Redundancy(), {kReplicasMax + 1}, {2, {2, 1}}, {0, {2, 0}}})
    EXPECT_EQ(w.protect({one}), Errno::INVAL);
  EXPECT_EQ(w.protect({{2}, {2}}), Errno::INVAL);
}

TEST(SafetyRecords, ASuspensionEndsOnlyForItsOwnSession) {
  SafetyWorld w;
  w.noteSuspension(9, true);
  w.noteSuspension(8, false);
  EXPECT_EQ(w.q.suspensions().size(), 1U);
  EXPECT_TRUE(w.q.holders().empty());
  w.noteSuspension(9, false);
  EXPECT_TRUE(w.q.suspensions().empty());
}

}  // namespace
}  // namespace dfs
