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

}  // namespace

Task<ReplayResult> MetadataReplay::run() {
  // This waits until the old session's leases have passed on, and with them its locks.
  co_await server_.stateOf(steps_.front().versions.front().ino);
  co_await dropApplied();
  for (auto& step : steps_) {
    for (auto& one : step.versions) versions_.try_emplace(one.ino, one.before);
    modes_.try_emplace(step.subject, step.modeBefore);
  }
  auto net = netEffectOf(kj::mv(steps_));
  steps_ = kj::mv(net.steps);
  std::map<InodeId, const Step*> lastDropped;
  for (auto& step : net.dropped) {
    lastDropped[step.subject] = &step;
    auto what = step.root().getDo();
    if (what.isUnlink()) {
      result_.unremoved.insert(step.subject);
    } else if (what.getRename().getFromParent() != what.getRename().getToParent()) {
      result_.misplaced.insert(step.subject);
    }
  }
  for (auto& step : steps_) {
    auto err = Errno::IO;
    for (uint64_t era = 0; err == Errno::IO && era != session_.era();) {
      era = session_.era();
      err = co_await repeat(step);
    }
    if (err == Errno::OK) continue;
    noteLost(step);
    auto what = step.root().asReader().getDo();
    if (setsMode(what) || setsOwner(what)) result_.unprotected.insert(step.subject);
    auto path = co_await pathOf(step);
    KJ_LOG(ERROR, "a metadata change of the ended session conflicts with later work and is dropped",
           path.c_str(), nameOf(err));
  }
  for (auto& step : net.dropped) co_await drop(step, lastDropped.at(step.subject) == &step);
  co_return kj::mv(result_);
}

void MetadataReplay::noteLost(Step& step) {
  for (auto& one : step.versions) result_.lost.insert(one.ino);
  if (auto directory = entryOf(step).first) result_.lost.insert(directory);
  if (auto name = keyOfNewName(step.root().getDo())) result_.lost.insert(name);
}

Task<std::string> MetadataReplay::pathOf(Step& step) {
  auto entry = entryOf(step);
  if (entry.first) co_return co_await pathForLog(session_, entry.first, entry.second);
  auto last = co_await askLastUse(session_, step.subject, WorkOrigin());
  co_return kj::mv(last.path);
}

Task<void> MetadataReplay::drop(Step& step, bool isLastOfSubject) {
  bool isRemoval = step.root().getDo().isUnlink();
  if (isRemoval) {
    auto state = co_await server_.stateOf(step.subject);
    if (state.links == 0) co_return;  // others have removed it too
  }
  noteLost(step);
  auto path = co_await pathOf(step);
  if (isRemoval) {
    KJ_LOG(ERROR, "a removal that the ended session had not sent is dropped", path.c_str());
    co_return;
  }
  auto rename = step.root().asReader().getDo().getRename();
  auto target =
      co_await pathForLog(session_, InodeId(rename.getToParent()), textOf(rename.getToName()));
  KJ_LOG(ERROR, "a rename that the ended session had not sent is dropped", path.c_str(),
         target.c_str());
  if (!step.replaced || !isLastOfSubject) co_return;
  auto state = co_await server_.stateOf(step.subject);
  if (state.isFile)
    result_.unfinishedSaves[step.subject] = {InodeId(rename.getToParent()),
                                             textOf(rename.getToName())};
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
  for (auto i = count; i < steps_.size(); ++i) {
    if (!steps_[i].root().getDo().isCreate()) continue;
    auto state = co_await server_.stateOf(steps_[i].subject);
    if (state.version != 0) count = i + 1;
  }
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

Task<bool> MetadataReplay::hasLockPassed(InodeId subject) {
  if (origin_.locked.empty()) co_return false;
  auto last = co_await askLastUse(session_, subject, origin_);
  co_return last.lockPassed;
}

Task<Errno> MetadataReplay::repeat(Step& step) {
  bool hasPassed = co_await hasLockPassed(step.subject);
  if (hasPassed) co_return Errno::BUSY;
  if (step.root().getDo().isCreate()) co_return co_await create(step);
  co_return co_await changeAttributes(step);
}

Task<Errno> MetadataReplay::create(Step& step) {
  auto existing = co_await server_.stateOf(step.subject);
  if (existing.version != 0) co_return Errno::OK;
  auto what = step.root().getDo().getCreate();
  what.setReplayed(true);
  modes_[step.subject] = step.mode;
  auto err = co_await send(step.root(), Precondition());
  if (err != Errno::EXIST) co_return err;

  noteLost(step);
  auto name = recoveredName(entryOf(step).second, step.subject, session_.clock().wallTime());
  what.setName(dataOf(name));
  what.setMode(what.getMode() & 0700);
  diverted_.insert(step.subject);
  err = co_await send(step.root(), Precondition());
  if (err != Errno::OK) co_return err;
  auto path = co_await pathOf(step);
  KJ_LOG(ERROR, "a name is taken, so what the ended session had put there is kept as",
         path.c_str());
  co_return Errno::OK;
}

Task<Errno> MetadataReplay::changeAttributes(Step& step) {
  auto what = step.root().asReader().getDo();
  if (diverted_.contains(step.subject) && setsMode(what)) co_return Errno::OK;  // it stays private
  // What was meant for another place must not open it here.
  bool isElsewhere =
      result_.misplaced.contains(step.subject) || result_.unremoved.contains(step.subject);
  bool mayOpenIt = isElsewhere && (setsMode(what) || setsOwner(what));
  Precondition unchanged{expected(step.subject)};
  auto err = Errno::CHANGED;
  if (!mayOpenIt) err = co_await send(step.root(), unchanged);
  if (err == Errno::OK) modes_[step.subject] = step.mode;
  if (err == Errno::CHANGED && setsMode(what)) err = co_await narrowMode(step);
  co_return err;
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
