#include "common/net/access.h"

#include "common/net/audit_log.h"
#include "common/net/typeless_request.h"

#include <capnp/dynamic.h>
#include <capnp/membrane.h>
#include <rpc-schema/cluster.capnp.h>
#include <rpc-schema/group_check.capnp.h>
#include <rpc-schema/storage.capnp.h>

namespace dfs {
namespace {

constexpr size_t kAuditedParamsBytesMax = 300;

struct MethodRule {
  bool client = false, restricted = false,
       stranger = false;  // servers may call all that has a rule
  bool audited = false;   // an administrative command
  std::string name;       // "Admin.order"
};

struct MethodEntry {
  MethodRule rule;
  capnp::StructSchema params;
};

class MethodTable {
 public:
  MethodTable() {
    const MethodRule servers, commands{.audited = true}, clients{.client = true};
    const MethodRule members{.client = true, .restricted = true};
    const MethodRule anybody{.client = true, .restricted = true, .stranger = true};

    add<schema::NameDoor>(anybody, {"security"});
    add<schema::NameDoor>(members, {"nameServer", "group"});
    add<schema::NameDoor>(clients, {"admin"});
    add<schema::NameDoor>(servers, {"registry", "raft", "obsoleteRelayed"});
    // The name server writes the audit lines for these, with their outcomes.
    add<schema::Security>(anybody, {"enroll"});
    add<schema::Security>(members, {"leave"});
    add<schema::Security>(servers, {"invite", "revoke", "status", "prepare", "close", "rotate",
                                    "phrase", "token", "rename"});
    add<schema::NameServer>(members, {"attach", "died"});
    add<schema::Session>(members,
                         {"claim",     "renew",    "lookup",   "getattr",    "readdir", "readlink",
                          "rows",      "apply",    "acquire",  "obsoleteGranted",    "release", "releasing",
                          "unpin",     "allot",    "statfs",   "view",       "end",     "getxattr",
                          "listxattr", "lock",     "testLock", "cancelLock", "sync",    "lookupAt",
                          "readdirAt", "versions", "deleted",  "purge",      "keeping", "lastUse"});
    add<schema::Session>(
        members, {"usage", "quotas", "setQuota", "reserve", "snapshots", "changeSnapshots", "diff",
                  "offsite", "changeOffsite", "settings", "takeOver", "listTrees", "applyInOrder",
                  "appliedRequests", "historyUsage", "setDefaultQuota"});
    add<schema::Session>(members, {"loadLimits", "setLoadLimit"});
    add<schema::Session>(members, {"nearestPolicy", "policies", "planPolicy", "setPolicy"});
    add<schema::Session>(members, {"checkFile", "suspectsLoss", "obsoleteMetadataFormat"});
    add<schema::Session>(members, {"changes", "watched", "applyAgain"});
    add<schema::Session>(clients, {"delegateLocks", "returnLocks", "publishMany"});
    add<schema::Admin>(clients,
                       {"status", "view", "stripes", "resolve", "rows", "paths", "locks", "load"});
    add<schema::Admin>(servers, {"check", "namedBlocks", "blockUses", "blockPaths", "settle"});
    add<schema::Admin>(commands, {"giveUpDisk", "order", "discard", "dump", "backUp", "purge"});
    add<schema::Admin>(servers, {"breakLocks"});  // it writes its own audit line
    add<schema::Admin::Dump>(servers, {"next"});
    add<schema::Group>(members, {"watch"});
    add<schema::Group>(servers, {"join", "introduce", "reserve"});
    add<schema::Group>(commands, {"remove", "lead", "finalize", "recover", "snapshot"});
    add<schema::Group::Snapshot>(servers, {"next"});
    add<schema::RaftPeer>(servers, {"hello", "send", "ping"});
    add<schema::CheckedPeer>(servers, {"prefetch", "digest", "outvoted", "lastRepair"});
    add<schema::Registry>(servers, {"register", "view", "newStore", "blockRights", "blockFates"});
    add<schema::Registration>(servers, {"beat"});

    add<schema::StoreDoor>(members, {"storage", "admin"});
    add<schema::StoreDoor>(clients, {"via"});
    add<schema::StoreDoor>(servers, {"replica", "fragments"});
    add<schema::Fragments>(servers, {"read", "manifest", "list", "upload", "seal", "remove",
                                     "syncChain", "suspect", "summary", "confirm"});
    add<schema::Fragments::Upload>(servers, {"append", "finish"});
    add<schema::StorageDaemon>(
        members, {"read", "write", "sync", "readSmall", "writeSmall", "update", "checksums"});
    add<schema::BlockReplica>(
        servers, {"apply", "install", "inventory", "remove", "fetch", "synced", "reserve",
                  "applySmall", "applyUpdates", "summary"});
    add<schema::StoreAdmin>(members, {"status"});
    add<schema::StoreAdmin>(servers, {"blocks", "verify", "fragments", "setAside"});
    add<schema::StoreAdmin>(commands,
                            {"scrub", "mend", "reconcile", "readSetAside", "dropSetAside"});

    // Dialers offer these to the name server that they have authenticated.
    add<schema::Callback>(
        servers, {"recall", "stillUsed", "viewChanged", "drop", "prepareHandover", "recallLocks",
                  "breakLocks", "report", "accessed", "watchedChanged"});
    add<schema::NodeControl>(servers, {"remove", "inventory", "backups", "keepBackup", "intact",
                                       "extents", "trim", "sharers", "convert"});
  }

  const MethodEntry* find(uint64_t interfaceId, uint16_t methodId) const {
    auto found = entries_.find({interfaceId, methodId});
    return found == entries_.end() ? nullptr : &found->second;
  }

 private:
  template <typename Interface>
  void add(MethodRule rule, std::initializer_list<const char*> names) {
    auto interface = capnp::Schema::from<Interface>();
    for (auto* name : names) {
      auto method = interface.getMethodByName(name);
      rule.name = kj::str(interface.getShortDisplayName(), ".", name).cStr();
      entries_[{capnp::typeId<Interface>(), method.getOrdinal()}] = {rule, method.getParamType()};
    }
  }

  std::map<std::pair<uint64_t, uint16_t>, MethodEntry> entries_;
};

const MethodTable& methodTable() {
  static const MethodTable table;
  return table;
}

bool allows(const MethodRule& rule, Access access) {
  return access == Access::SERVER || (access == Access::CLIENT && rule.client) ||
         (access == Access::RESTRICTED && rule.restricted) ||
         (access == Access::STRANGER && rule.stranger);
}

class Interceptor final : public capnp::Capability::Server {
 public:
  using Context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;
  explicit Interceptor(kj::Function<kj::Promise<void>(Context)> handle) : handle_(kj::mv(handle)) {}

  DispatchCallResult dispatchCall(uint64_t, uint16_t, Context context) override {
    return {handle_(context), false};
  }

 private:
  kj::Function<kj::Promise<void>(Context)> handle_;
};

class AccessPolicy final : public capnp::MembranePolicy, public kj::Refcounted {
 public:
  AccessPolicy(RpcCaller caller, AuditLog& log) : caller_(kj::mv(caller)), log_(kj::addRef(log)) {}

  kj::Maybe<capnp::Capability::Client> inboundCall(uint64_t interfaceId, uint16_t methodId,
                                                   capnp::Capability::Client target) override {
    // A pipelined call comes here twice, but reaches an interceptor once.
    auto* entry = methodTable().find(interfaceId, methodId);
    if (entry == nullptr || !allows(entry->rule, caller_.access)) {
      return intercept([this, entry](Interceptor::Context) { return refuse(entry); });
    }
    if (!entry->rule.audited) return nullptr;
    // Only servers get here, so the results need no policy.
    return intercept([=, this](Interceptor::Context context) mutable {
      auto params = context.getParams();
      std::string text = kj::str(params.getAs<capnp::DynamicStruct>(entry->params)).cStr();
      audit(caller_.text() + " called " + entry->rule.name +
            text.substr(0, kAuditedParamsBytesMax));
      auto request = typelessRequest(target, interfaceId, methodId, params.targetSize());
      request.set(params);
      return context.tailCall(kj::mv(request));
    });
  }
  kj::Maybe<capnp::Capability::Client> outboundCall(uint64_t, uint16_t,
                                                    capnp::Capability::Client) override {
    return nullptr;
  }
  kj::Own<MembranePolicy> addRef() override { return kj::addRef(*this); }

 private:
  capnp::Capability::Client intercept(
      kj::Function<kj::Promise<void>(Interceptor::Context)> handle) {
    return kj::heap<Interceptor>(kj::mv(handle)).attach(addRef());
  }

  kj::Promise<void> refuse(const MethodEntry* entry) {
    using Type = kj::Exception::Type;
    auto failure = [](Type type, const std::string& why) {
      return kj::Exception(type, __FILE__, __LINE__, kj::str(why));
    };
    if (caller_.access == Access::STRANGER) {
      if (isDenial(caller_.refusal)) log_->refusal(caller_.text(), caller_.refusal);
      return failure(Type::DISCONNECTED, caller_.refusal);
    }
    if (entry == nullptr) return failure(Type::UNIMPLEMENTED, "this server has no such method");
    auto why = std::string(kDenied) + caller_.name + " has joined as a " +
               (caller_.access == Access::RESTRICTED ? "restricted " : "") +
               "client, which may not do this. Do it on a server, or join with an invitation from "
               "`dfs invite server`";
    log_->refusal(caller_.text(), why + " (" + entry->rule.name + ")");
    return failure(Type::FAILED, why);
  }

  const RpcCaller caller_;
  kj::Own<AuditLog> log_;
};

}  // namespace

std::string RpcCaller::text() const {
  auto who = !machine ? "a caller without a key"
                      : (name.empty() ? "an unknown key" : name) + " (" + shortId(machine) + ")";
  return address.empty() ? who : who + " at " + address;
}

capnp::Capability::Client enforceAccess(capnp::Capability::Client root, const RpcCaller& caller,
                                        AuditLog& audit) {
  if (caller.access == Access::UNCHECKED) return root;
  return capnp::membrane(kj::mv(root), kj::refcounted<AccessPolicy>(caller, audit));
}

}  // namespace dfs
