#include "fuse-client/meta/metadata_replay.h"

#include "common/posix/file_time.h"
#include "common/posix/touched.h"

namespace dfs {
namespace {

constexpr uint64_t kAfterCrashNs =
    250'000'000;  // half of the time for which others are kept out (U8)

schema::Command::Builder commandOf(MetadataReplay::Step& step) {
  return step.command->getRoot<schema::Command>();
}

std::pair<InodeId, std::string> entryOf(MetadataReplay::Step& step) {
  // The directory and name that it starts from; none for a change of attributes.
  auto what = commandOf(step).asReader().getDo();
  if (what.isCreate())
    return {InodeId(what.getCreate().getParent()), textOf(what.getCreate().getName())};
  if (what.isUnlink())
    return {InodeId(what.getUnlink().getParent()), textOf(what.getUnlink().getName())};
  if (what.isRename())
    return {InodeId(what.getRename().getFromParent()), textOf(what.getRename().getFromName())};
  return {};
}

capnp::Data::Reader nameBytes(const std::string& name) {
  return kj::StringPtr(name.c_str()).asBytes();
}

}  // namespace

OpLog::Replay metadataReplayOf(Session& session, Mutations& mutations, WorkOrigin origin) {
  return [&session, &mutations, work = kj::mv(origin)](std::vector<LoggedCommand> commands) {
    auto replay = kj::heap<MetadataReplay>(session, mutations, kj::mv(commands), work);
    kj::Promise<bool> complete = replay->run();
    return complete.attach(kj::mv(replay));
  };
}

Task<bool> MetadataReplay::run() {
  co_await findChanged();
  bool complete = true;
  for (auto& step : steps_) {
    auto err = Errno::IO;
    for (uint64_t era = 0; err == Errno::IO && era != session_.era();) {
      era = session_.era();
      err = co_await repeat(step);
    }
    if (err == Errno::OK) continue;
    complete = false;
    auto last = co_await askLastUse(session_, step.subject, WorkOrigin());
    auto entry = entryOf(step);
    if (entry.first) last.path = co_await pathForLog(session_, entry.first, entry.second);
    KJ_LOG(ERROR, "a metadata change of the ended session conflicts with later work and is dropped",
           last.path.c_str(), nameOf(err));
  }
  co_return complete&& diverted_.empty();
}

Task<void> MetadataReplay::findChanged() {
  // Before our own steps move any ctime. Others had to wait for the session's end, so their changes are seconds later than ours.
  // Asking about the directories also waits until the old session's leases and locks have passed on.
  auto ours = fromWire(commandOf(steps_.back()).asReader().getTime());
  std::set<InodeId> inos;
  for (auto& step : steps_) inos.insert({step.subject, step.replaced, entryOf(step).first});
  inos.erase(InodeId());
  for (auto ino : inos) {
    auto now = co_await current(ino);
    if (!now.ok()) continue;
    if (origin_.crashed ? nanosOf(now->ctime) > nanosOf(ours) + kAfterCrashNs
                        : farAhead(now->ctime, ours))
      changed_.insert(ino);
  }
}

Task<Errno> MetadataReplay::repeat(Step& step) {
  if (!origin_.locked.empty()) {
    auto last = co_await askLastUse(session_, step.subject, origin_);
    if (last.lockPassed) co_return Errno::BUSY;
  }
  auto what = commandOf(step).getDo();
  if (what.isCreate()) co_return co_await create(step);
  if (what.isUnlink() || what.isRename()) co_return co_await renameOrRemove(step);
  if (changed_.contains(step.subject) || diverted_.contains(step.subject))
    co_return co_await narrowMode(step);
  co_return co_await send(commandOf(step));
}

Task<Errno> MetadataReplay::create(Step& step) {
  auto existing = co_await current(step.subject);
  if (existing.ok()) co_return Errno::OK;
  auto what = commandOf(step).getDo().getCreate();
  what.setReplayed(true);
  auto err = co_await send(commandOf(step));
  if (err != Errno::EXIST) co_return err;

  auto entry = entryOf(step);
  auto name = recoveredName(entry.second, step.subject, session_.clock().wallTime());
  what.setName(nameBytes(name));
  what.setMode(what.getMode() & 0700);
  diverted_[step.subject] = name;
  err = co_await send(commandOf(step));
  if (err != Errno::OK) co_return err;
  auto path = co_await pathForLog(session_, entry.first, name);
  KJ_LOG(ERROR, "a name was taken while this mount was unreachable; its own version is kept as",
         path.c_str());
  co_return Errno::OK;
}

Task<Errno> MetadataReplay::renameOrRemove(Step& step) {
  auto entry = entryOf(step);
  if (diverted_.contains(step.subject)) entry.second = diverted_.at(step.subject);
  auto found = co_await named(entry.first, entry.second);
  if (changed_.contains(step.subject)) co_return Errno::BUSY;
  if (found != step.subject) co_return Errno::OK;  // it has left that name already
  auto what = commandOf(step).getDo();
  if (what.isUnlink()) {
    what.getUnlink().setName(nameBytes(entry.second));
  } else {
    auto rename = what.getRename();
    bool replaces = false;
    if (step.replaced && !changed_.contains(step.replaced)) {
      auto there =
          co_await named(InodeId(rename.getToParent()), textOf(rename.asReader().getToName()));
      replaces = there == step.replaced;
    }
    rename.setFromName(nameBytes(entry.second));
    rename.setNoReplace(!replaces);
  }
  auto err = co_await send(commandOf(step));
  if (err == Errno::OK) diverted_.erase(step.subject);
  co_return err;
}

Task<Errno> MetadataReplay::narrowMode(Step& step) {
  // Of a conflicting change only the permissions that it takes away are applied: they may protect data that is recovered next.
  auto original = commandOf(step).asReader();
  bool setsMode = original.getDo().isSetxattr() || original.getDo().getSetattr().getSet().getMode();
  auto now = co_await current(step.subject);
  if (!now.ok()) co_return now.err();
  if (setsMode && (now->mode & ~step.mode) != 0) {
    capnp::MallocMessageBuilder message;
    auto command = message.initRoot<schema::Command>();
    command.setCredentials(original.getCredentials());
    auto chmod = command.getDo().initSetattr();
    chmod.setIno(step.subject.value);
    chmod.getSet().setMode(true);
    chmod.setMode(now->mode & step.mode);
    auto err = co_await send(command);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::BUSY;
}

Task<Errno> MetadataReplay::send(schema::Command::Reader command) {
  auto applied = co_await mutations_.applyReplayed(command);
  co_return applied.err;
}

Task<InodeId> MetadataReplay::named(InodeId directory, std::string name) {
  auto lookup = [directory, &name](schema::Session::Client& session) {
    auto request = session.lookupRequest();
    request.setParent(directory.value);
    request.setName(nameBytes(name));
    return request;
  };
  auto found = co_await session_.ask<schema::Session::LookupResults>(lookup);
  co_return InodeId(found.getAttr().getIno());
}

Task<Outcome<MetadataReplay::Current>> MetadataReplay::current(InodeId ino) {
  auto getattr = [ino](schema::Session::Client& session) {
    auto request = session.getattrRequest();
    request.setIno(ino.value);
    return request;
  };
  auto answer = co_await session_.ask<schema::Session::GetattrResults>(getattr);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  co_return Current{answer.getAttr().getMode(), fromWire(answer.getAttr().getCtime())};
}

}  // namespace dfs
