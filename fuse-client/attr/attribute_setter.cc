#include "fuse-client/attr/attribute_setter.h"

#include "common/async/detached.h"
#include "fuse-client/attr/setattr_command.h"

#include <fcntl.h>

namespace dfs {

AttributeSetter::AttributeSetter(KernelCache& kernel, Mutations& mutations, Accesses& accesses,
                                 FileTable& files, Locks& locks, FileLeases& leases,
                                 Attributes& attributes, Truncator& truncator, kj::TaskSet& tasks)
    : kernel_(kernel),
      mutations_(mutations),
      accesses_(accesses),
      files_(files),
      locks_(locks),
      leases_(leases),
      attributes_(attributes),
      truncator_(truncator),
      tasks_(tasks) {}

kj::Promise<Outcome<Attr>> AttributeSetter::setattr(InodeId ino, SetAttr set,
                                                    kj::Maybe<FileHandle> handle, Caller caller) {
  if (set.size && set.to.size > kFileBytesMax) return Outcome<Attr>(Errno::TOO_LARGE);
  auto start = [&](kj::Promise<Outcome<Attr>> work) {
    if (set.onlyEra != 0) work = work.attach(locks_.holders().beginCall(handle.orDefault(0)));
    return detached(tasks_, kj::mv(work));
  };
  bool openForWrite = false;
  KJ_IF_MAYBE(number, handle) {
    if (set.size && locks_.holders().lost(*number)) return Outcome<Attr>(Errno::IO);
    if (set.size) set.onlyEra = locks_.holders().eraOf(*number);
    KJ_IF_MAYBE(h, files_.findHandle(*number)) {
      openForWrite = (h->flags & O_ACCMODE) != O_RDONLY;
      auto failed = set.size ? h->file->directWrites().takeFailed(*number, caller.tid) : nullptr;
      KJ_IF_MAYBE(growth, failed) {
        return start(cutAfterWrite(kj::addRef(*h->file), kj::mv(*growth), set, openForWrite,
                                   kj::mv(caller)));
      }
    }
  }
  // The kernel takes set-id bits away before a write in the writer's name, who may have got the descriptor from
  // somebody with more rights, and does not say which one it is.
  auto file = files_.find(ino);
  bool hasWriter = file != nullptr && file->isOpenForWrite();
  if (set.mode) openForWrite = openForWrite || hasWriter;
  if (set.killSetId && hasWriter) return start(maybeBeforeWrite(ino, set, kj::mv(caller)));
  return start(change(ino, set, openForWrite, kj::mv(caller)));
}

Task<Outcome<Attr>> AttributeSetter::maybeBeforeWrite(InodeId ino, SetAttr set, Caller caller) {
  // chown(-1, -1), or what the kernel sends before a write, perhaps of somebody who was handed the open file. He must
  // not be refused; the write takes the bits away itself.
  auto attr = co_await attributes_.get(ino, AttrPurpose::OWN);
  if (!attr.ok()) co_return kj::mv(attr);
  OwnerIds owner{attr->uid, std::nullopt};
  if (caller.uid != attr->uid && !caller.has(Capability::FOWNER, &owner)) co_return kj::mv(attr);
  auto done = co_await change(ino, set, false, kj::mv(caller));
  co_return kj::mv(done);
}

Task<Outcome<Attr>> AttributeSetter::change(InodeId ino, SetAttr set, bool openForWrite,
                                            Caller caller) {
  co_await accesses_.known(ino);  // what was read before this has an earlier time
  if (set.atime || set.atimeNow) accesses_.willBeSet(ino);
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
    auto file = files_.get(ino);
    auto done = co_await truncator_.resize(kj::addRef(*file), set, openForWrite, kj::mv(caller));
    if (done.ok()) file->noteChanged();
    co_return kj::mv(done);
  }
  kj::Own<LeasedFile> leased;
  bool hasLease = false;
  if (times && found != nullptr && found->held()) {
    // A publish under way tells the time of an earlier write, and would come behind these. A later one leaves them.
    auto file = kj::addRef(*found);
    do {  // The replay after an interruption would restore the time of a write, too.
      leased = nullptr;
      auto got = co_await leases_.exclusive(kj::addRef(*file));
      hasLease = got.ok();
      leased = kj::heap(leases_.guard(*file, hasLease ? kj::mv(*got) : kj::Own<LeaseUse>()));
      co_await leased->lockCommits();  // the command itself needs no lease
    } while (hasLease && !leased->valid());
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
        if (hasLease || (times && !file->contents().mtimeDirty())) {
          file->loadTimes(response->getAttr());
        }
        files_.record(*file);
      }
    }
  }
  leased = nullptr;
  auto answer = co_await attributes_.afterCommand(kj::mv(applied), ino, asked);
  if (answer.ok())
    kernel_.timeouts(answer->kind).hasOnly(ino, answer->mode, answer->uid, answer->gid);
  co_return kj::mv(answer);
}

Task<Outcome<Attr>> AttributeSetter::cutAfterWrite(kj::Own<File> file, kj::Own<Growth> growth,
                                                   SetAttr set, bool openForWrite, Caller caller) {
  auto ino = file->ino();
  bool programs = co_await truncator_.isProgramsCut(kj::addRef(*file), set.to.size, caller.tid);
  if (programs) {
    auto done = co_await change(ino, set, openForWrite, kj::mv(caller));
    co_return kj::mv(done);
  }
  co_return co_await truncator_.undoWrite(kj::mv(file), kj::mv(growth), set);
}

}  // namespace dfs
