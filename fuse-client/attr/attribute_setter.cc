#include "fuse-client/attr/attribute_setter.h"

#include "common/async/detached.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>

namespace dfs {
namespace {

void fillSetattr(schema::Command::Builder command, InodeId ino, const SetAttr& set,
                 bool openForWrite, const Caller& caller) {
  toWire(caller, command.initCredentials());
  auto to = command.getDo().initSetattr();
  to.setIno(ino.value);
  auto which = to.initSet();
  which.setMode(set.mode);
  which.setUid(set.uid);
  which.setGid(set.gid);
  which.setSize(set.size);
  which.setAtime(set.atime && !set.atimeNow);
  which.setMtime(set.mtime && !set.mtimeNow);
  which.setAtimeNow(set.atimeNow);
  which.setMtimeNow(set.mtimeNow);
  to.setMode(set.to.mode & 07777);
  to.setUid(set.to.uid);
  to.setGid(set.to.gid);
  to.setSize(set.to.size);
  toWire(set.to.atime, to.initAtime());
  toWire(set.to.mtime, to.initMtime());
  to.setOpenForWrite(openForWrite);
  to.setKillSetId(set.killSetId || (set.size && !caller.has(Capability::FSETID)));
}

}  // namespace

AttributeSetter::AttributeSetter(Env& env, KernelCache& kernel, Mutations& mutations,
                                 Accesses& accesses, FileTable& files, Locks& locks,
                                 Flusher& flusher, FileLeases& leases, Attributes& attributes,
                                 kj::TaskSet& tasks)
    : env_(env),
      kernel_(kernel),
      mutations_(mutations),
      accesses_(accesses),
      files_(files),
      locks_(locks),
      flusher_(flusher),
      leases_(leases),
      attributes_(attributes),
      tasks_(tasks) {}

kj::Promise<Outcome<Attr>> AttributeSetter::setattr(InodeId ino, SetAttr set,
                                                    kj::Maybe<FileHandle> handle, Caller caller) {
  if (set.size && set.to.size > kFileBytesMax) return Outcome<Attr>(Errno::TOO_LARGE);
  bool openForWrite = false;
  KJ_IF_MAYBE(number, handle) {
    if (set.size && locks_.lost(*number)) return Outcome<Attr>(Errno::IO);
    if (set.size) set.onlyEra = locks_.eraOf(*number);
    KJ_IF_MAYBE(h, files_.findHandle(*number)) {
      openForWrite = (h->flags & O_ACCMODE) != O_RDONLY;
      auto failed = set.size ? h->file->directWrites().takeFailed(*number, caller.tid) : nullptr;
      KJ_IF_MAYBE(growth, failed) {
        return detached<Outcome<Attr>>(tasks_, cutAfterWrite(kj::addRef(*h->file), kj::mv(*growth),
                                                             set, openForWrite, kj::mv(caller)));
      }
    }
  }
  // The kernel takes set-id bits away before a write in the writer's name, who may have got the descriptor from
  // somebody with more rights, and does not say which one it is.
  auto file = files_.find(ino);
  bool hasWriter = file != nullptr && file->isOpenForWrite();
  if (set.mode) openForWrite = openForWrite || hasWriter;
  if (set.killSetId && hasWriter)
    return detached<Outcome<Attr>>(tasks_, maybeBeforeWrite(ino, set, kj::mv(caller)));
  return detached<Outcome<Attr>>(tasks_, change(ino, set, openForWrite, kj::mv(caller)));
}

Task<Outcome<Attr>> AttributeSetter::maybeBeforeWrite(InodeId ino, SetAttr set, Caller caller) {
  // chown(-1, -1), or what the kernel sends before a write, perhaps of somebody who was handed the open file. He must
  // not be refused; the write takes the bits away itself.
  auto attr = co_await attributes_.get(ino, AttrPurpose::OWN);
  if (!attr.ok() || (caller.uid != 0 && caller.uid != attr->uid)) co_return kj::mv(attr);
  auto done = co_await change(ino, set, false, kj::mv(caller));
  co_return kj::mv(done);
}

Task<Outcome<Attr>> AttributeSetter::change(InodeId ino, SetAttr set, bool openForWrite,
                                            Caller caller) {
  co_await accesses_.known(ino);  // what was read before this has an earlier time
  KJ_IF_MAYBE(file, files_.find(ino)) {
    if (file->recovering()) co_await file->recovered();
  }
  auto found = files_.find(ino);
  // Not with a size: then the kernel writes nothing back before it has the answer.
  bool times = (set.mtime || set.mtimeNow) && !set.size;
  if (times && found != nullptr && found->mayBeMapped()) {
    // What was stored through a mapping before was written before: the kernel sends it when it drops the pages.
    auto file = kj::addRef(*found);
    co_await file->kernel().invalidatePages();
    co_await file->io().done(Which::WRITES);
    found = files_.find(ino);
  }
  if (set.size) {
    auto done = co_await resize(files_.get(ino), set, openForWrite, kj::mv(caller));
    co_return kj::mv(done);
  }
  kj::Own<LeaseUse> use;
  kj::Own<FifoLock::Hold> publishing;
  if (times && found != nullptr && found->held()) {
    // A publish under way tells the time of an earlier write, and would come behind these. A later one leaves them.
    auto file = kj::addRef(*found);
    auto got = co_await leases_.exclusive(kj::addRef(*file));
    if (got.ok()) use = kj::mv(*got);
    publishing = co_await file->publishing().alone();
  }
  auto asked = files_.ticket();
  auto applied =
      co_await mutations_.apply([ino, set, openForWrite, caller](schema::Command::Builder command) {
        fillSetattr(command, ino, set, openForWrite, caller);
      });
  if (applied.err != Errno::OK) co_return applied.err;
  KJ_IF_MAYBE(file, files_.find(ino)) {
    KJ_IF_MAYBE(response, applied.response) {
      if (file->held() && response->hasAttr()) {
        file->takeOwnership(response->getAttr());
        // Without a use: the lease has come meanwhile, with older ones.
        if (use.get() != nullptr || (times && !file->contents().mtimeDirty())) {
          file->contents().takeTimes(response->getAttr());
        }
      }
    }
  }
  publishing = nullptr;
  use = nullptr;
  auto answer = co_await attributes_.afterCommand(kj::mv(applied), ino, asked);
  if (answer.ok())
    kernel_.timeouts(answer->kind).hasOnly(ino, answer->mode, answer->uid, answer->gid);
  co_return kj::mv(answer);
}

Task<Outcome<Attr>> AttributeSetter::resize(kj::Own<File> file, SetAttr set, bool openForWrite,
                                            Caller caller, kj::Own<Growth> undoes) {
  // Under the lease and alone.
  auto ino = file->ino();
  kj::Maybe<uint64_t> grownFrom;
  co_await file->doneForSync(Which::WRITES);  // also those that were given up
  {
    auto got = co_await leases_.exclusive(kj::addRef(*file));
    if (!got.ok()) {
      // Not a file: the name server has the right word for a size of anything else.
      if (got.err() == Errno::STALE || got.err() == Errno::IO) co_return got.err();
    }
    kj::Own<LeaseUse> use;
    if (got.ok()) use = kj::mv(*got);
    auto alone = co_await file->lockAlone();
    auto publishing = co_await file->publishing().alone();
    if (undoes.get() != nullptr && !undoes->mayBeUndone(*file)) co_return Errno::AGAIN;
    file->countChange();
    if (use.get() != nullptr) {
      if (!use->good()) co_return Errno::IO;
      auto err = co_await flusher_.publishNow(kj::addRef(*file), false);
      if (err != Errno::OK) co_return err;
    }
    kj::Maybe<uint64_t> onlyEra;
    if (set.onlyEra != 0) onlyEra = set.onlyEra;
    auto fill = [ino, set, openForWrite, caller](schema::Command::Builder command) {
      fillSetattr(command, ino, set, openForWrite, caller);
    };
    auto applied = co_await mutations_.apply(kj::mv(fill), onlyEra);
    if (applied.err != Errno::OK) co_return applied.err;
    if (use.get() != nullptr && use->good()) {
      if (set.to.size > file->map().size()) grownFrom = file->map().size();
      file->contents().resized(set.to.size);
      if (set.to.size == 0) file->errors().discarded();
      files_.noteApplied(*file, applied.response);
    }
  }
  KJ_IF_MAYBE(from, grownFrom) {
    if (file->held()) co_await file->kernel().zeroTail(*from, set.to.size);
  }
  co_return co_await attributes_.get(ino, AttrPurpose::OWN);
}

Task<Outcome<Attr>> AttributeSetter::cutAfterWrite(kj::Own<File> file, kj::Own<Growth> growth,
                                                   SetAttr set, bool openForWrite, Caller caller) {
  // V10. Others may have extended the file by now, so only what the failed call wrote behind the end is removed, and only if nobody has
  // changed the file since.
  auto ino = file->ino();
  bool programs = co_await isProgramsCut(kj::addRef(*file), set.to.size, caller.tid);
  if (programs) {
    auto done = co_await change(ino, set, openForWrite, kj::mv(caller));
    co_return kj::mv(done);
  }
  co_await file->io().done(Which::WRITES);  // also those that were given up
  SetAttr cut;
  cut.size = true;
  // Not what earlier calls have written while this one seemed to be under way.
  cut.to.size = kj::max(set.to.size, growth->sizeBefore());
  cut.onlyEra = set.onlyEra;
  if (growth->mayBeUndone(*file) && cut.to.size < file->map().size()) {
    auto done = co_await resize(kj::addRef(*file), cut, true, Caller(), kj::addRef(*growth));
    if (done.err() != Errno::AGAIN) co_return kj::mv(done);
  }
  co_return co_await attributes_.get(ino, AttrPurpose::OWN);
}

Task<bool> AttributeSetter::isProgramsCut(kj::Own<File> file, uint64_t size, int32_t tid) {
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    auto now = callers->truncating(tid);
    while (now == InCall::RUNS) {
      co_await env_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
      now = callers->truncating(tid);
    }
    if (now != InCall::UNSEEN) co_return now == InCall::YES;
  }
  // The kernel cuts to the size that it was told.
  auto& known = file->kernel().view().size();
  co_return size<known.min || size> known.max;
}

}  // namespace dfs
