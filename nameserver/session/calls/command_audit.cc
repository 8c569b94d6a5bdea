#include "nameserver/session/calls/command_audit.h"

#include "common/base/limits.h"
#include "common/text/cold_text.h"
#include "common/text/limit_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/snapshots/snapshot_table.h"

namespace dfs {
namespace {

constexpr size_t kAuditedTextBytesMax = 1024;

// As tools/gateway/state stores tokens: /.dfs/tokens/HASH, a symbolic link whose target has its properties.
constexpr const char *kGatewayStateName = ".dfs", *kTokensName = "tokens";
constexpr size_t kTokenHashBytes = 64, kTokenIdBytes = 12;

uint32_t auditedUid(schema::Credentials::Reader user) {
  return user.getUid() == 0 ? user.getOnBehalfOf() : user.getUid();
}

std::string auditedText(Bytes bytes) {
  return meta::textOf(bytes.slice(0, kj::min(bytes.size(), kAuditedTextBytesMax)));
}

std::string auditedLimit(uint64_t limit) {
  return limit == 0 ? "unlimited" : std::to_string(limit);
}

std::string quotaChange(schema::SetQuota::Reader set) {
  auto limit = fromWire(set.getLimit());
  if (limit.isZero()) return "remove the quota";
  return "set a quota of " + auditedLimit(limit.bytes) + " bytes and " +
         auditedLimit(limit.inodes) + " inodes";
}

std::string mirrorSettings(const MirrorInfo& mirror) {
  return "every " + exactDuration(mirror.everySec) + ", keep " + std::to_string(mirror.keep) +
         ", " + auditedLimit(mirror.bytesPerSec) + " bytes/s, " +
         (mirror.demoted ? "demoted, " : "") + "from " + auditedText(meta::bytesOf(mirror.source));
}

}  // namespace

// --- lines ---

CommandAudit::Call::~Call() noexcept(false) {
  for (auto& action : actions_)
    audit(caller_ + " uid " + std::to_string(action.uid) + ", outcome unknown: " + action.text);
}

void CommandAudit::Call::write(const Action& action, Errno outcome) {
  if (outcome == Errno::AGAIN || outcome == Errno::OVERLOADED) return;  // it is sent again
  // The outcome precedes the text, which has names that users chose.
  auto who = caller_ + " uid " + std::to_string(action.uid) + ", outcome " + nameOf(outcome).cStr();
  if (outcome != Errno::OK) return refusals_.refusal(who, action.text);
  audit(who + ": " + action.text);
}

std::string CommandAudit::pathOf(uint64_t ino) {
  auto paths = queries_.paths(InodeId(ino));
  if (!paths.ok() || paths->empty()) return "inode " + std::to_string(ino);
  return auditedText(meta::bytesOf(paths->front()));
}

// --- settings and old data ---

CommandAudit::Actions CommandAudit::actionsOf(Rpc::SetQuotaParams::Reader params) {
  auto what = quotaChange(params.getSet());
  return {{auditedUid(params.getCredentials()),
           what + " on " + pathOf(params.getSet().getDirectory())}};
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::SetDefaultQuotaParams::Reader params) {
  auto what = quotaChange(params.getSet()) + " for each subdirectory";
  return {{auditedUid(params.getCredentials()),
           what + " on " + pathOf(params.getSet().getDirectory())}};
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::SetPolicyParams::Reader params) {
  auto set = params.getSet();
  auto policy = fromWire(set.getPolicy());
  auto replicas = policy.replicas == 0 ? "the cluster's replicas"
                                       : counted(policy.replicas, "replica", "replicas");
  auto what = set.hasPolicy() ? std::string("set a storage policy of class ") +
                                    className(policy.storageClass) + " and " + replicas
                              : "remove the storage policy";
  if (auto cold = fromWire(set.getCold()); set.hasPolicy() && set.hasCold())
    what += " (cold: " + coldRuleText(cold) + ")";
  return {{auditedUid(params.getCredentials()), what + " on " + pathOf(set.getDirectory())}};
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::KeepingParams::Reader params) {
  if (!params.hasSet()) return {};
  auto set = params.getSet();
  auto what = set.getInherit()
                  ? std::string("remove the retention rule")
                  : "set a retention of " + std::to_string(set.getDays()) + " days, minimum age " +
                        std::to_string(set.getMinAge()) + " s,";
  using Enforcement = schema::SetKeeping::Enforcement;
  if (!set.getInherit() && set.getEnforcement() != Enforcement::UNCHANGED)
    what += set.getEnforcement() == Enforcement::ON ? " enforced," : " not enforced,";
  return {{params.getCredentials().getUid(), what + " on " + pathOf(set.getDirectory())}};
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::PurgeParams::Reader params) {
  auto scope = params.getScope();
  auto path = pathOf(scope.getDirectory());
  if (scope.getPath().size() != 0) path += (path == "/" ? "" : "/") + auditedText(scope.getPath());
  return {{scope.getCredentials().getUid(), "purge the trash and versions of " + path}};
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::ChangeSnapshotsParams::Reader params) {
  auto text = snapshotChange(params.getChange(), params.getRollsBack());
  if (text.empty()) return {};
  return {{auditedUid(params.getCredentials()), text}};
}

std::string CommandAudit::snapshotChange(schema::SnapshotChange::Reader change,
                                         uint64_t rollsBack) {
  auto named = [this](const std::string& verb, uint64_t id) {
    auto store = queries_.store();
    auto snapshot = meta::findSnapshot(store, id);
    if (!snapshot) return std::string();  // nothing will change
    return verb + " the snapshot " + snapshot->name + " of " + pathOf(snapshot->home.value);
  };
  if (change.isPin() && rollsBack != 0)
    return named("begin to roll back " + pathOf(rollsBack) + " to", change.getPin().getSnapshot());
  if (change.isRemove()) return named("remove", change.getRemove());
  if (change.isHold()) return named("hold", change.getHold());
  if (change.isRelease()) return named("release", change.getRelease());
  if (!change.isSchedule()) return "";
  auto schedule = change.getSchedule();
  auto what = schedule.getKeep() == 0 ? std::string("end the")
                                      : "keep " + std::to_string(schedule.getKeep());
  return what + " snapshots every " + exactDuration(schedule.getEverySec()) + " of " +
         pathOf(change.getDirectory());
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::ChangeOffsiteParams::Reader params) {
  auto text = offsiteChange(params.getChange());
  if (text.empty()) return {};
  return {{params.getCredentials().getUid(), text}};
}

std::string CommandAudit::offsiteChange(schema::OffsiteChange::Reader change) {
  if (change.isRemoveMirror()) return "remove the mirror " + pathOf(change.getRemoveMirror());
  if (change.isRemoveBackupJob()) {
    auto job = change.getRemoveBackupJob();
    return "forget the backup " + auditedText(job.getName()) + " of " + pathOf(job.getDirectory());
  }
  if (!change.isAddMirror() && !change.isPutMirror()) return "";
  auto mirror = fromWire(change.isAddMirror() ? change.getAddMirror() : change.getPutMirror());
  auto store = queries_.store();
  auto old = meta::mirrorOn(store, mirror.directory);
  if (old && mirrorSettings(*old) == mirrorSettings(mirror)) return "";  // its progress
  return (change.isAddMirror() ? "add the mirror " : "change the mirror ") +
         pathOf(mirror.directory.value) + ": " + mirrorSettings(mirror);
}

CommandAudit::Actions CommandAudit::actionsOf(Rpc::SetLoadLimitParams::Reader params) {
  auto limit = fromWire(params.getLimit());
  auto what = limit.hasRates() ? "set a limit of " + limitText(limit.perSec) : "remove the limit";
  if (params.getForSec() != 0) what += " for " + exactDuration(params.getForSec());
  auto subject = limit.machine.empty() ? "uid " + std::to_string(limit.uid)
                                       : "the machine " + auditedText(meta::bytesOf(limit.machine));
  return {{auditedUid(params.getCredentials()), what + " on " + subject}};
}

// --- tokens ---

struct CommandAudit::TokenDirectories {
  // Made earlier in the same batch, so not in the metadata yet.
  uint64_t state = 0, tokens = 0;
};

CommandAudit::Actions CommandAudit::actionsOf(Rpc::ApplyParams::Reader params) {
  TokenDirectories known;
  auto text = tokenChange(params.getCommand().getDo(), known);
  if (text.empty()) return {};
  return {{auditedUid(params.getCommand().getCredentials()), text}};
}

CommandAudit::Actions CommandAudit::inBatch(capnp::List<Rpc::Ordered>::Reader commands) {
  Actions all;
  if (commands.size() > kOrderedMax) return all;  // it will be refused
  TokenDirectories known;
  for (unsigned i = 0; i < commands.size(); ++i) {
    auto command = commands[i].getCommand();
    auto text = tokenChange(command.getDo(), known);
    if (!text.empty()) all.push_back({auditedUid(command.getCredentials()), text, i});
  }
  return all;
}

std::string CommandAudit::tokenAt(uint64_t parent, Bytes name, TokenDirectories& known) {
  // Every command comes here, so the name is checked first.
  bool isState = name == meta::bytesOf(kGatewayStateName);
  bool isTokens = name == meta::bytesOf(kTokensName);
  if (isState) return parent == kRootInode.value ? "all tokens" : "";
  if (!isTokens && name.size() != kTokenHashBytes) return "";
  auto lookUp = [this](uint64_t directory, const char* inner, uint64_t made) {
    auto found = queries_.lookup(InodeId(directory), meta::bytesOf(inner));
    return made == 0 && found.ok() ? found->ino.value : made;
  };
  auto state = lookUp(kRootInode.value, kGatewayStateName, known.state);
  if (state == 0) return "";
  if (isTokens) return parent == state ? "all tokens" : "";
  if (parent != lookUp(state, kTokensName, known.tokens)) return "";
  return "the token " + meta::textOf(name.slice(0, kTokenIdBytes));
}

std::string CommandAudit::tokenChange(schema::Command::Do::Reader what, TokenDirectories& known) {
  auto say = [&](const char* verb, uint64_t parent, Bytes name) {
    auto token = tokenAt(parent, name, known);
    return token.empty() ? token : verb + token;
  };
  if (what.isLink()) return say("create ", what.getLink().getParent(), what.getLink().getName());
  if (what.isUnlink())
    return say("revoke ", what.getUnlink().getParent(), what.getUnlink().getName());
  if (what.isRename()) {
    auto r = what.getRename();
    auto from = say("revoke ", r.getFromParent(), r.getFromName());
    auto to = say("replace ", r.getToParent(), r.getToName());
    return from + (from.empty() || to.empty() ? "" : ", and ") + to;
  }
  if (!what.isCreate()) return "";
  auto create = what.getCreate();
  auto text = say("create ", create.getParent(), create.getName());
  if (text.empty()) return text;
  if (create.getName().size() == kTokenHashBytes)
    return text + ": " + auditedText(create.getTarget());
  (create.getParent() == kRootInode.value ? known.state : known.tokens) = create.getIno();
  return "";
}

}  // namespace dfs
