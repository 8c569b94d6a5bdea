#include "fuse-client/meta/metadata_replay.h"

#include "common/posix/command_traits.h"
#include "common/posix/touched.h"
#include "fuse-client/meta/net_effect.h"
#include "fuse-client/vfs/wire_forms.h"

#include <algorithm>

namespace dfs {
namespace {

std::pair<InodeId, std::string> entryOf(MetadataReplay::Step& step) {
  // The directory and name that it starts from; none for a change of attributes.
  auto entries = traitsOf(step.root().asReader().getDo()).entries;
  if (entries.empty()) return {};
  return {entries[0].directory, textOf(entries[0].name)};
}

bool setsMode(schema::Command::Do::Reader what) {
  return what.isSetxattr() || (what.isSetattr() && what.getSetattr().getSet().getMode());
}

bool setsOwner(schema::Command::Do::Reader what) {
  if (!what.isSetattr()) return false;
  return what.getSetattr().getSet().getUid() || what.getSetattr().getSet().getGid();
}

capnp::Data::Reader nameBytes(const std::string& name) {
  return kj::StringPtr(name.c_str()).asBytes();
}

}  // namespace

OpLog::Replay metadataReplayOf(Session& session, Mutations& mutations, WorkOrigin origin) {
  return [&session, &mutations, work = kj::mv(origin)](std::vector<LoggedCommand> commands) {
    auto replay = kj::heap<MetadataReplay>(session, mutations, kj::mv(commands), work);
    kj::Promise<ReplayResult> result = replay->run();
    return result.attach(kj::mv(replay));
  };
}

Task<ReplayResult> MetadataReplay::run() {
  // This waits until the old session's leases have passed on, and with them its locks.
  co_await server_.stateOf(steps_.front().versions.front().ino);
  co_await dropApplied();
  std::set<InodeId> lost;
  for (auto& step : steps_) {
    for (auto& one : step.versions) versions_.try_emplace(one.ino, one.before);
    modes_.try_emplace(step.subject, step.modeBefore);
    auto err = Errno::IO;
    for (uint64_t era = 0; err == Errno::IO && era != session_.era();) {
      era = session_.era();
      err = co_await repeat(step);
    }
    if (err == Errno::OK) continue;
    for (auto& one : step.versions) lost.insert(one.ino);
    auto what = step.root().asReader().getDo();
    if (setsMode(what) || setsOwner(what)) unprotected_.insert(step.subject);
    auto last = co_await askLastUse(session_, step.subject, WorkOrigin());
    auto entry = entryOf(step);
    if (entry.first) last.path = co_await pathForLog(session_, entry.first, entry.second);
    KJ_LOG(ERROR, "a metadata change of the ended session conflicts with later work and is dropped",
           last.path.c_str(), nameOf(err));
  }
  co_await logDiverted();
  for (auto& step : steps_) {
    if (step.root().getDo().isCreate() && diverted_.contains(step.subject))
      lost.insert(entryOf(step).first);
  }
  co_return ReplayResult{.lost = kj::mv(lost), .unprotected = kj::mv(unprotected_)};
}

Task<void> MetadataReplay::dropApplied() {
  SessionId sender(steps_.front().root().getRequest().getClient());
  auto applied = co_await server_.appliedRequests(sender);
  if (applied) {
    std::erase_if(steps_, [&applied](Step& step) {
      return applied->contains(step.root().getRequest().getSequence());
    });
    co_return;
  }
  auto count = co_await guessApplied();
  steps_.erase(steps_.begin(), steps_.begin() + static_cast<ptrdiff_t>(count));
}

Task<size_t> MetadataReplay::guessApplied() {
  // They were applied in order. One that others have overwritten since looks like a conflict.
  std::map<InodeId, uint64_t> current;
  for (auto count = steps_.size(); count > 0; --count) {
    for (auto& one : steps_[count - 1].versions) {
      if (!current.contains(one.ino)) {
        auto state = co_await server_.stateOf(one.ino);
        current[one.ino] = state.version;
      }
      if (one.after != 0 && one.after == current[one.ino]) co_return count;
    }
  }
  co_return 0;
}

Task<Errno> MetadataReplay::repeat(Step& step) {
  if (!origin_.locked.empty()) {
    auto last = co_await askLastUse(session_, step.subject, origin_);
    if (last.lockPassed) co_return Errno::BUSY;
  }
  auto what = step.root().asReader().getDo();
  if (what.isCreate()) co_return co_await create(step);
  if (what.isUnlink() || what.isRename()) co_return co_await renameOrRemove(step);
  Precondition unchanged{expected(step.subject)};
  auto err = Errno::CHANGED;
  if (!diverted_.contains(step.subject)) err = co_await send(step.root(), unchanged);
  if (err == Errno::OK) modes_[step.subject] = step.mode;
  if (err == Errno::CHANGED && setsMode(what)) err = co_await narrowMode(step);
  co_return err;
}

Task<Errno> MetadataReplay::create(Step& step) {
  auto existing = co_await server_.stateOf(step.subject);
  if (existing.version != 0) co_return Errno::OK;
  auto what = step.root().getDo().getCreate();
  what.setReplayed(true);
  modes_[step.subject] = step.mode;
  auto err = co_await send(step.root(), Precondition());
  if (err != Errno::EXIST) co_return err;

  auto name = recoveredName(entryOf(step).second, step.subject, session_.clock().wallTime());
  what.setName(nameBytes(name));
  what.setMode(what.getMode() & 0700);
  diverted_[step.subject] = name;
  co_return co_await send(step.root(), Precondition());
}

Task<void> MetadataReplay::logDiverted() {
  for (auto& step : steps_) {
    if (!step.root().getDo().isCreate() || !diverted_.contains(step.subject)) continue;
    auto state = co_await server_.stateOf(step.subject);
    if (state.links == 0) continue;
    auto path = co_await pathForLog(session_, entryOf(step).first, diverted_.at(step.subject));
    KJ_LOG(ERROR, "a name was taken while this mount was unreachable; its own version is kept as",
           path.c_str());
  }
}

Task<Errno> MetadataReplay::renameOrRemove(Step& step) {
  auto name = diverted_.contains(step.subject) ? diverted_.at(step.subject) : entryOf(step).second;
  auto what = step.root().getDo();
  if (what.isUnlink()) {
    what.getUnlink().setName(nameBytes(name));
  } else {
    what.getRename().setFromName(nameBytes(name));
    what.getRename().setNoReplace(!step.replaced);
  }
  Precondition unchanged{expected(step.subject), expected(step.replaced)};
  auto err = co_await send(step.root(), unchanged);
  if (err == Errno::CHANGED && what.isUnlink()) {
    auto state = co_await server_.stateOf(step.subject);
    if (state.links == 0) err = Errno::OK;  // others have removed it too
  }
  bool wasDiverted = err == Errno::OK && diverted_.erase(step.subject) != 0;
  if (wasDiverted && what.isRename()) err = co_await restoreMode(step.subject);
  co_return err;
}

Task<Errno> MetadataReplay::restoreMode(InodeId ino) {
  // It stays private if a step was dropped that may have been meant to protect it.
  if (unprotected_.contains(ino)) co_return Errno::OK;
  auto now = co_await server_.stateOf(ino);
  if (now.mode == modes_[ino]) co_return Errno::OK;
  auto& creation = *std::ranges::find(steps_, ino, &Step::subject);
  if ((now.mode & kSetGid) == 0) co_return co_await chmod(creation, modes_[ino], expected(ino));
  // It has inherited that bit, which a chmod by somebody outside its group would clear.
  constexpr auto kFsetid = uint64_t{1} << static_cast<uint8_t>(Capability::FSETID);
  auto credentials = creation.root().getCredentials();
  credentials.setCapabilities(credentials.getCapabilities() | kFsetid);
  auto err = co_await chmod(creation, modes_[ino], expected(ino));
  if (err != Errno::OK) co_return err;
  now = co_await server_.stateOf(ino);  // a restricted machine has no capabilities
  co_return now.mode == modes_[ino] ? Errno::OK : Errno::PERM;
}

Task<Errno> MetadataReplay::narrowMode(Step& step) {
  // The permissions that it takes away may protect data, so it still does that, unless others have
  // chosen another mode. What a later step gives back is left alone.
  constexpr int kTries = 8;
  auto last = std::find_if(steps_.rbegin(), steps_.rend(),
                           [&step](Step& other) { return other.subject == step.subject; });
  auto wanted = last->mode;
  for (int tries = 0; tries < kTries; ++tries) {
    auto now = co_await server_.stateOf(step.subject);
    if (now.mode != modes_[step.subject] || (now.mode & ~wanted) == 0) break;
    Precondition::Expected unchanged{step.subject, now.version};
    auto err = co_await chmod(step, now.mode & wanted, unchanged);
    if (err == Errno::OK) break;
    if (err != Errno::CHANGED) co_return err;
  }
  co_return Errno::CHANGED;
}

Task<Errno> MetadataReplay::chmod(Step& step, uint32_t mode, Precondition::Expected subject) {
  capnp::MallocMessageBuilder message;
  auto command = message.initRoot<schema::Command>();
  command.setCredentials(step.root().getCredentials());
  auto setattr = command.getDo().initSetattr();
  setattr.setIno(step.subject.value);
  setattr.getSet().setMode(true);
  setattr.setMode(mode);
  Precondition unchanged{subject};
  auto err = co_await send(command, unchanged);
  if (err == Errno::OK) modes_[step.subject] = mode;
  co_return err;
}

Precondition::Expected MetadataReplay::expected(InodeId ino) const {
  if (!ino) return {};
  return {ino, versions_.at(ino) != 0 ? versions_.at(ino) : kImpossibleVersion};
}

Task<Errno> MetadataReplay::send(schema::Command::Reader command, Precondition precondition) {
  auto changes = co_await server_.apply(command, precondition);
  if (!changes.ok()) co_return changes.err();
  for (auto& one : *changes) {
    // What others have changed keeps a version that it will never have again.
    if (versions_[one.ino] == one.before) versions_[one.ino] = one.after;
  }
  co_return Errno::OK;
}

}  // namespace dfs
