// Method: every method that the schema lets a caller reach is called in each role, on a server that accepts anything.

#include "common/net/access.h"

#include "common/net/audit_log.h"
#include "common/net/typeless_request.h"
#include "common/text/split.h"
#include "tests/sim/world/world.h"

#include <capnp/schema.h>
#include <gtest/gtest.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/group_check.capnp.h>
#include <rpc-schema/storage.capnp.h>

namespace dfs {
namespace {

struct RoleRow {
  Access least;  // this one and all that are trusted more
  const char* interface;
  const char* methods;
};

constexpr RoleRow kRoleRows[] = {
    {Access::STRANGER, "NameDoor", "security"},
    {Access::STRANGER, "Security", "enroll"},
    {Access::RESTRICTED, "NameDoor", "nameServer group"},
    {Access::RESTRICTED, "Security", "leave"},
    {Access::RESTRICTED, "Group", "watch"},
    {Access::RESTRICTED, "NameServer", "attach died"},
    {Access::RESTRICTED, "Session", "usage quotas setQuota reserve snapshots changeSnapshots"},
    {Access::RESTRICTED, "Session", "diff offsite changeOffsite settings takeOver listTrees"},
    {Access::RESTRICTED, "Session", "applyInOrder appliedRequests historyUsage setDefaultQuota"},
    {Access::RESTRICTED, "Session", "loadLimits setLoadLimit applyAgain"},
    {Access::RESTRICTED, "Session", "nearestPolicy policies planPolicy setPolicy"},
    {Access::RESTRICTED, "Session", "checkFile suspectsLoss obsoleteMetadataFormat changes watched"},
    {Access::RESTRICTED, "Session",
     "claim renew lookup getattr readdir readlink rows apply acquire obsoleteGranted release releasing "
     "unpin "
     "allot statfs view end getxattr listxattr lock testLock cancelLock sync lookupAt readdirAt "
     "versions deleted purge keeping lastUse"},
    {Access::RESTRICTED, "StoreDoor", "storage admin"},
    {Access::RESTRICTED, "StoreAdmin", "status"},
    {Access::RESTRICTED, "StorageDaemon", "read write sync readSmall writeSmall update checksums"},
    {Access::CLIENT, "NameDoor", "admin"},
    {Access::CLIENT, "Admin", "status view stripes resolve rows paths locks load"},
    {Access::CLIENT, "Session", "delegateLocks returnLocks publishMany"},
    {Access::CLIENT, "StoreDoor", "via"},
    {Access::SERVER, "NameDoor", "registry raft obsoleteRelayed"},
    {Access::SERVER, "Security", "invite revoke status prepare close rotate phrase token rename"},
    {Access::SERVER, "Admin",
     "check namedBlocks blockUses blockPaths settle giveUpDisk order discard dump backUp"},
    {Access::SERVER, "Admin", "breakLocks purge"},
    {Access::SERVER, "Dump", "next"},
    {Access::SERVER, "Group", "join remove lead finalize recover snapshot introduce reserve"},
    {Access::SERVER, "Snapshot", "next"},
    {Access::SERVER, "RaftPeer", "hello send ping"},
    {Access::SERVER, "CheckedPeer", "prefetch digest outvoted lastRepair"},
    {Access::SERVER, "Registry", "register view newStore blockRights blockFates"},
    {Access::SERVER, "Registration", "beat"},
    {Access::SERVER, "StoreDoor", "replica fragments"},
    {Access::SERVER, "Fragments",
     "read manifest list upload seal remove syncChain suspect summary confirm"},
    {Access::SERVER, "Upload", "append finish"},
    {Access::SERVER, "StoreAdmin",
     "blocks verify scrub mend fragments reconcile setAside readSetAside dropSetAside"},
    {Access::SERVER, "BlockReplica",
     "apply install inventory remove fetch synced reserve applySmall applyUpdates summary"},
    {Access::SERVER, "Callback",
     "recall stillUsed viewChanged drop prepareHandover recallLocks breakLocks report accessed "
     "watchedChanged"},
    {Access::SERVER, "NodeControl",
     "remove inventory backups keepBackup intact extents trim sharers convert"},
};

void collectInterfaces(capnp::Type type, std::map<uint64_t, capnp::InterfaceSchema>& found) {
  if (type.isList()) return collectInterfaces(type.asList().getElementType(), found);
  if (type.isStruct()) {
    for (auto field : type.asStruct().getFields()) collectInterfaces(field.getType(), found);
  }
  if (!type.isInterface()) return;
  auto interface = type.asInterface();
  if (!found.emplace(interface.getProto().getId(), interface).second) return;
  for (auto method : interface.getMethods()) {
    collectInterfaces(method.getParamType(), found);
    collectInterfaces(method.getResultType(), found);
  }
}

class AcceptsAnything final : public capnp::Capability::Server {
 public:
  DispatchCallResult dispatchCall(
      uint64_t, uint16_t, capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>) override {
    return {kj::READY_NOW, false};
  }
};

struct AccessWorld : kj::ExceptionCallback {
  void logMessage(kj::LogSeverity, const char*, int, int, kj::String&& text) override {
    lines.emplace_back(text.cStr());
  }
  bool allows(Access access, uint64_t interfaceId, uint16_t methodId) {
    RpcCaller caller{
        .access = access, .machine = {1, 2}, .name = "web7", .refusal = "access denied: no"};
    auto root = enforceAccess(kj::heap<AcceptsAnything>(), caller, *log);
    auto sent = typelessRequest(root, interfaceId, methodId).send();
    return world.wait(
        sent.then([](auto&&) { return true; }, [](kj::Exception&&) { return false; }));
  }

  SimWorld world{1};
  kj::Own<AuditLog> log = kj::refcounted<AuditLog>(world.machine("server").clock);
  std::vector<std::string> lines;
};

TEST(Access, EveryMethodHasARowAndOnlyItsRolesMayCallIt) {
  std::map<std::string, Access> least;
  for (auto& row : kRoleRows) {
    for (auto& method : split(row.methods, ' '))
      least[std::string(row.interface) + "." + method] = row.least;
  }
  std::map<uint64_t, capnp::InterfaceSchema> interfaces;
  collectInterfaces(capnp::Schema::from<schema::NameDoor>(), interfaces);
  collectInterfaces(capnp::Schema::from<schema::StoreDoor>(), interfaces);
  collectInterfaces(capnp::Schema::from<schema::CheckedPeer>(), interfaces);
  AccessWorld w;
  for (auto& [id, interface] : interfaces) {
    for (auto method : interface.getMethods()) {
      std::string name =
          kj::str(interface.getShortDisplayName(), ".", method.getProto().getName()).cStr();
      auto row = least.extract(name);
      ASSERT_FALSE(row.empty()) << name << " has no row in this test";
      for (auto access : {Access::UNCHECKED, Access::SERVER, Access::CLIENT, Access::RESTRICTED,
                          Access::STRANGER}) {
        EXPECT_EQ(w.allows(access, id, method.getOrdinal()), access <= row.mapped())
            << name << " for access " << static_cast<int>(access);
      }
    }
  }
  EXPECT_TRUE(least.empty());
  EXPECT_FALSE(w.allows(Access::SERVER, capnp::typeId<schema::Admin>(), 999));
}

TEST(Access, CommandsAreAuditedAndRefusalsAtABoundedRate) {
  AccessWorld w;
  constexpr uint16_t kStatus = 0, kOrder = 10;
  EXPECT_TRUE(w.allows(Access::SERVER, capnp::typeId<schema::Admin>(), kStatus));
  EXPECT_TRUE(w.allows(Access::SERVER, capnp::typeId<schema::Admin>(), kOrder));
  ASSERT_EQ(w.lines.size(), 1);
  EXPECT_TRUE(w.lines[0].starts_with("audit: web7 (00000000) called Admin.order(")) << w.lines[0];

  w.lines.clear();
  for (int i = 0; i < 1'000; ++i) w.log->refusal("caller\n" + std::to_string(i), "no");
  ASSERT_EQ(w.lines.size(), 20);
  EXPECT_EQ(w.lines[0].find('\n'), std::string::npos);
  w.world.pass(10'000);
  w.log->refusal("caller", "no");
  EXPECT_NE(w.lines.back().find("980 refusals"), std::string::npos);
}

}  // namespace
}  // namespace dfs
