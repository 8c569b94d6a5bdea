// Attributes: asked of the name server each time; size and times of a file held here are added.

#include "fuse-client/vfs/client.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kStaleTries = 3;

}  // namespace

kj::Promise<Outcome<Attr>> Client::getattr(InodeId ino, int32_t tid) {
  return soft(kj::Promise<Outcome<Attr>>(getattrKnown(ino, tid)));
}

kj::Promise<Outcome<Attr>> Client::getattrToRead(InodeId ino, FileHandle handle, int32_t tid) {
  kj::Promise<Outcome<Attr>> asked = getattrNow(ino, For::READ, tid);
  return soft(asked.then([this, ino, handle](Outcome<Attr>&& attr) {
    if (attr.ok()) readThrough(ino, handle);
    return kj::mv(attr);
  }));
}

bool Client::isOpenForWrite(InodeId ino) {
  KJ_IF_MAYBE(file, findFile(ino)) {
    for (auto id : file->handles) {
      if ((handles_.at(id).flags & O_ACCMODE) != O_RDONLY) return true;
    }
  }
  return false;
}

void Client::readThrough(InodeId ino, FileHandle handle) {
  KJ_IF_MAYBE(h, findHandle(handle)) {
    bool reads = (h->flags & O_ACCMODE) != O_WRONLY && (h->flags & O_NOATIME) == 0;
    if (reads) accesses_.accessed(ino);
  }
}

Task<Outcome<Attr>> Client::getattrKnown(InodeId ino, int32_t tid) {
  co_await accesses_.known(ino);
  auto attr = co_await getattrNow(ino, For::STAT, tid);
  co_return kj::mv(attr);
}

Task<void> Client::tellAccesses(std::vector<Accesses::Access> all) {
  co_await names_.apply([all = kj::mv(all)](schema::Command::Builder command) {
    command.initCredentials();
    auto list = command.getDo().initAccessed(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < list.size(); ++i) {
      list[i].setIno(all[i].ino.value);
      toWire(all[i].at, list[i].initAt());
    }
  });
  // Not told: the session has ended. Nobody has been promised a time of access.
}

Task<Outcome<std::pair<Attr, DataVersion>>> Client::askAttributes(InodeId ino) {
  auto answer =
      co_await names_.ask<schema::Session::GetattrResults>([ino](schema::Session::Client& session) {
        auto request = session.getattrRequest();
        request.setIno(ino.value);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  names_.memory().told(answer);
  auto attr = answer.getAttr();
  // What was changed here since it was asked is known better.
  KJ_IF_MAYBE(kept, names_.memory().attributes(ino)) attr = *kept;
  co_return std::make_pair(attrOf(attr), fromWire(attr.getDataVersion()));
}

Task<Outcome<Attr>> Client::getattrNow(InodeId ino, For purpose, int32_t tid) {
  auto found = files_.find(ino);
  kj::Own<File> file;
  KJ_DEFER(if (file.get() != nullptr) file->told.getattrEnds());
  if (found != files_.end()) {
    file = kj::addRef(*found->second);
    file->told.getattrBegins();
    co_await file->pages->done(Which::WRITES);  // V1
  }
  kj::Own<LeaseUse> standstill;
  for (uint32_t tries = 0;; ++tries) {
    if (tries == kStaleTries && file.get() != nullptr && !options_.readOnly) {
      // Others change it faster than it can be told: under the lease it stands still.
      auto use = co_await exclusive(kj::addRef(*file));
      if (use.ok()) {
        standstill = kj::mv(*use);
        standstill->tells();
      }
    }
    while (endDrops_ > 0) co_await endDropped_.next();  // S3
    if (purpose == For::READ && file.get() != nullptr && knowsAttributes(*file)) {
      // Before each read(2) the kernel wants to know where the file ends.
      auto told = co_await deliver(file->attr, file->pages->version(), leasesDropped_, purpose, tid);
      if (told.ok() && names_.leaseValid()) {
        accesses_.seen(*told);
        co_return kj::mv(told);
      }
    }
    auto asked = leasesDropped_;
    Attr attr;
    DataVersion version;
    bool known = false;
    if (tries == 0) {
      KJ_IF_MAYBE(kept, names_.memory().attributes(ino)) {
        attr = attrOf(*kept);
        version = fromWire(kept->getDataVersion());
        known = true;
      }
    }
    if (!known) {
      auto answer = co_await askAttributes(ino);
      if (!answer.ok()) co_return answer.err();
      if (endDrops_ > 0) continue;
      attr = answer->first;
      version = answer->second;
    }
    auto told = co_await deliver(attr, version, asked, purpose, tid);
    if (told.ok()) noteAttributes(*told);
    if (told.ok() || told.err() != Errno::STALE) co_return kj::mv(told);
  }
}

void Client::noteAttributes(const Attr& told) {
  accesses_.seen(told);
  KJ_IF_MAYBE(file, findFile(told.ino)) {
    file->attr = told;
    file->attrSequence = file->lease->sequence();
  }
}

Task<Outcome<Attr>> Client::deliver(Attr attr, DataVersion version, uint64_t asked, For purpose,
                                   int32_t tid) {
  auto found = files_.find(attr.ino);
  if (attr.kind != schema::Kind::FILE || found == files_.end()) co_return kj::mv(attr);
  auto file = kj::addRef(*found->second);
  auto sequence = file->lease->sequence();
  co_await file->pages->done(Which::EARLY);  // size and times are not known before
  if (file->recovering) {
    if (purpose != For::LISTING) co_await file->recovered();
    co_return Errno::STALE;
  }
  // Held when it was asked and not any more: the answer may be older than our own publish.
  if (file->lease->droppedAfter(asked)) co_return Errno::STALE;
  if (file->blockBytes == 0) file->blockBytes = attr.blockBytes;
  auto end = file->contents.map.size();
  if (purpose != For::OWN) {
    auto err = co_await dropBefore(kj::addRef(*file), attr, version, purpose);
    if (err != Errno::OK) co_return err;
    if (mayMissOwnEnd(*file, tid)) {
      end = file->held() ? file->contents.map.size() : attr.size;
      err = co_await tellOwnEnd(kj::addRef(*file), end, purpose);
      if (err != Errno::OK) co_return err;
    }
  }
  if (file->lease->sequence() != sequence)
    co_return Errno::STALE;  // size and times are no longer known here
  if (file->held()) {
    // Not what has come since: of that the kernel may not know yet.
    attr.size = purpose == For::OWN ? file->contents.map.size() : kj::min(end, file->contents.map.size());
    file->contents.putInto(attr);
  }
  file->pages->toldTime(attr.mtime);
  co_return kj::mv(attr);
}

bool Client::knowsAttributes(const File& file) {
  return file.held() && !file.lease->leaving() && file.attrSequence == file.lease->sequence() && names_.leaseValid();
}

Task<Errno> Client::dropBefore(kj::Own<File> file, const Attr& attr, DataVersion version,
                               For purpose) {
  auto size = file->held() ? file->contents.map.size() : attr.size;
  if (file->told.telling()) {
    if (purpose == For::LISTING) co_return Errno::STALE;
    bool told = co_await toldByAnother(kj::addRef(*file), purpose);
    if (!told) co_return Errno::OK;
    if (!(file->pages->version() == version)) co_return Errno::STALE;  // perhaps older than what was told
  }
  auto& told = file->told;
  if (mustTellGrowth(*file, size)) {
    if (purpose == For::LISTING) co_return Errno::STALE;
    auto err = co_await tellGrowth(kj::addRef(*file), size, version, purpose);
    co_return err;
  }
  auto sequence = file->lease->sequence();
  auto& pages = *file->pages;
  bool other = !file->held() && !(pages.version() == version);
  if (pages.mayBe() && (other || pages.unsure()) && !(told.known() && told.sure())) {
    co_await answersTaken(kj::addRef(*file));
    if (file->lease->sequence() != sequence) co_return Errno::STALE;
  }
  bool drop = pages.mayBe() && (other || pages.mixed() || pages.unsure());
  bool shrunk = told.known() && size < told.size();
  bool unsure =
      shrunk || (file->held() ? !(told.sure() && told.size() >= size) : !file->handles.empty() && !told.known());
  if (drop) pages.dropBefore(file->held() ? file->contents.mtime : attr.mtime, unsure);
  if (drop || file->held() || !pages.present()) pages.are(version);
  if (!file->held()) noteTold(*file, size, told.known() && !shrunk && (told.sure() || drop));
  co_await pages.dropped();
  co_return Errno::OK;
}

void Client::fillSetattr(schema::Command::Builder command, InodeId ino, const SetAttr& set,
                         bool openForWrite, const Caller& caller) {
  fillCredentials(command, caller);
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

kj::Promise<Outcome<Attr>> Client::setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                           Caller caller) {
  if (options_.readOnly) return Outcome<Attr>(Errno::RO_FS);
  if (set.size && set.to.size > kFileBytesMax) return Outcome<Attr>(Errno::TOO_LARGE);
  bool openForWrite = false;
  KJ_IF_MAYBE(number, handle) {
    if (set.size && locks_.lost(*number)) return Outcome<Attr>(Errno::IO);
    if (set.size) set.onlyEra = locks_.eraOf(*number);
    KJ_IF_MAYBE(h, findHandle(*number)) {
      openForWrite = (h->flags & O_ACCMODE) != O_RDONLY;
      auto& last = h->file->direct;
      bool after = set.size && last.get() != nullptr && last->failed && last->handle == *number &&
                   last->tid == caller.tid;
      if (after) {
        kj::Promise<Outcome<Attr>> cut = cutAfterWrite(kj::addRef(*h->file), kj::mv(last), set,
                                                       openForWrite, kj::mv(caller));
        return soft(detached(kj::mv(cut)));
      }
    }
  }
  // The kernel takes set-id bits away before a write in the writer's name, who may have got the descriptor from
  // somebody with more rights, and does not say which one it is.
  if (set.mode) openForWrite = openForWrite || isOpenForWrite(ino);
  kj::Promise<Outcome<Attr>> work =
      set.killSetId && isOpenForWrite(ino)
          ? kj::Promise<Outcome<Attr>>(maybeBeforeWrite(ino, set, kj::mv(caller)))
          : kj::Promise<Outcome<Attr>>(setattrNow(ino, set, openForWrite, kj::mv(caller)));
  return soft(detached(kj::mv(work)));
}

Task<Outcome<Attr>> Client::maybeBeforeWrite(InodeId ino, SetAttr set, Caller caller) {
  // chown(-1, -1), or what the kernel sends before a write, perhaps of somebody who was handed the open file. He must
  // not be refused; the write takes the bits away itself.
  auto attr = co_await getattrNow(ino);
  if (!attr.ok() || (caller.uid != 0 && caller.uid != attr->uid)) co_return kj::mv(attr);
  auto done = co_await setattrNow(ino, set, false, kj::mv(caller));
  co_return kj::mv(done);
}

Task<Outcome<Attr>> Client::setattrNow(InodeId ino, SetAttr set, bool openForWrite, Caller caller) {
  co_await accesses_.known(ino);  // what was read before this has an earlier time
  KJ_IF_MAYBE(file, findFile(ino)) {
    if (file->recovering) co_await file->recovered();
  }
  auto found = files_.find(ino);
  // Not with a size: then the kernel writes nothing back before it has the answer.
  bool times = (set.mtime || set.mtimeNow) && !set.size;
  if (times && found != files_.end() && mayBeMapped(*found->second)) {
    // What was stored through a mapping before was written before: the kernel sends it when it drops the pages.
    auto file = kj::addRef(*found->second);
    co_await file->pages->drop();
    co_await file->pages->done(Which::WRITES);
    found = files_.find(ino);
  }
  if (set.size) {
    auto done = co_await resizeNow(fileOf(ino), set, openForWrite, kj::mv(caller));
    co_return kj::mv(done);
  }
  kj::Own<LeaseUse> use;
  kj::Own<FifoLock::Hold> publishing;
  if (times && found != files_.end() && found->second->held()) {
    // A publish under way tells the time of an earlier write, and would come behind these. A later one leaves them.
    auto file = kj::addRef(*found->second);
    auto got = co_await exclusive(kj::addRef(*file));
    if (got.ok()) use = kj::mv(*got);
    publishing = co_await file->publishing.alone();
  }
  auto asked = leasesDropped_;
  auto applied =
      co_await names_.apply([ino, set, openForWrite, caller](schema::Command::Builder command) {
        fillSetattr(command, ino, set, openForWrite, caller);
      });
  if (applied.err != Errno::OK) co_return applied.err;
  KJ_IF_MAYBE(file, findFile(ino)) {
    KJ_IF_MAYBE(response, applied.response) {
      if (file->held() && response->hasAttr()) {
        file->takeRights(response->getAttr());
        // Without a use: the lease has come meanwhile, with older ones.
        if (use.get() != nullptr || (times && !file->contents.mtimeDirty)) {
          file->contents.takeTimes(response->getAttr());
        }
      }
    }
  }
  publishing = nullptr;
  use = nullptr;
  auto answer = co_await attributesAfter(kj::mv(applied), ino, asked);
  if (answer.ok()) timeoutsOf(answer->kind).hasOnly(ino, answer->mode, answer->uid, answer->gid);
  co_return kj::mv(answer);
}

bool Client::kernelKnowsSize(const File& file) {
  // By its own writes, the early ones too, and holds no pages that an answer would have to drop.
  // What others have made longer it has to be told in another way (V7).
  bool grown = file.told.known() && file.told.size() < file.contents.publishedSize;
  bool rests = file.pages->rest() && !file.told.telling() && !file.recovering;
  return file.held() && !file.lease->leaving() && rests && !grown && file.pages->allAnswered();
}

Task<Outcome<Attr>> Client::attributesAfter(Applied applied, InodeId ino, uint64_t asked) {
  auto found = files_.find(ino);
  if (found != files_.end() && kernelKnowsSize(*found->second)) {
    // So this answer waits for no write.
    auto& file = *found->second;
    KJ_IF_MAYBE(response, applied.response) {
      if (response->hasAttr()) {
        auto attr = attrOf(response->getAttr());
        file.contents.putInto(attr);
        attr.size = file.pages->endBefore(file.contents.map.size(), UINT64_MAX);
        file.pages->toldTime(attr.mtime);
        noteAttributes(attr);
        co_return kj::mv(attr);
      }
    }
  }
  bool moved = false;
  if (found != files_.end()) {
    auto file = kj::addRef(*found->second);
    auto sequence = file->lease->sequence();
    co_await file->pages->done(Which::WRITES);  // V1
    moved = file->lease->sequence() != sequence;
  }
  KJ_IF_MAYBE(response, applied.response) {
    // None: another session has the file.
    if (response->hasAttr() && endDrops_ == 0 && !moved) {
      auto version = fromWire(response->getAttr().getDataVersion());
      auto told = co_await deliver(attrOf(response->getAttr()), version, asked);
      if (told.ok()) noteAttributes(*told);
      if (told.err() != Errno::STALE) co_return kj::mv(told);
    }
  }
  auto answer = co_await getattrNow(ino);
  co_return kj::mv(answer);
}

Task<Outcome<Attr>> Client::resizeNow(kj::Own<File> file, SetAttr set, bool openForWrite,
                                      Caller caller, kj::Own<Growth> undoes) {
  // Under the lease and alone.
  auto ino = file->ino;
  kj::Maybe<uint64_t> grownFrom;
  co_await file->pages->done(Which::WRITES);  // also those that were given up
  {
    auto got = co_await exclusive(kj::addRef(*file));
    if (!got.ok()) {
      // Not a file: the name server has the right word for a size of anything else.
      if (got.err() == Errno::STALE || got.err() == Errno::IO) co_return got.err();
    }
    kj::Own<LeaseUse> use;
    if (got.ok()) use = kj::mv(*got);
    auto alone = co_await aloneAt(*file);
    auto publishing = co_await file->publishing.alone();
    if (undoes.get() != nullptr && !undoes->mayBeUndone(*file)) co_return Errno::AGAIN;
    file->beginChange();
    if (use.get() != nullptr) {
      if (!use->good()) co_return Errno::IO;
      auto err = co_await publishNow(kj::addRef(*file), false);
      if (err != Errno::OK) co_return err;
    }
    kj::Maybe<uint64_t> onlyEra;
    if (set.onlyEra != 0) onlyEra = set.onlyEra;
    auto fill = [ino, set, openForWrite, caller](schema::Command::Builder command) {
      fillSetattr(command, ino, set, openForWrite, caller);
    };
    auto applied = co_await names_.apply(kj::mv(fill), onlyEra);
    if (applied.err != Errno::OK) co_return applied.err;
    if (use.get() != nullptr && use->good()) {
      if (set.to.size > file->contents.map.size()) grownFrom = file->contents.map.size();
      file->pages->mayBeWholeTo(kj::min(set.to.size, file->contents.map.size()));
      file->contents.resized(set.to.size);
      file->told.cutTo(set.to.size);
      if (set.to.size == 0) file->errors.discarded();
      KJ_IF_MAYBE(response, applied.response) {
        if (response->hasAttr()) {
          auto attr = response->getAttr();
          file->contents.changed(attr);
          file->takeRights(attr);
          file->pages->are(fromWire(attr.getDataVersion()));
        }
      }
      file->contents.mtimeDirty = false;
      file->lastUsedMs = nowMs();
    }
  }
  KJ_IF_MAYBE(from, grownFrom) {
    if (file->held()) co_await clearBehind(*file, *from, set.to.size);
  }
  // The kernel sends nothing that it would have to write before it drops pages until it has this answer, and takes its size
  // whatever came in between.
  auto answer = co_await getattrNow(ino, For::OWN);
  if (answer.ok()) {
    KJ_IF_MAYBE(known, findFile(ino)) noteTold(*known, answer->size, true);
  }
  co_return kj::mv(answer);
}

kj::Promise<Outcome<FsStat>> Client::statfs() {
  return soft(kj::Promise<Outcome<FsStat>>(statfsNow()));
}

Task<Outcome<FsStat>> Client::statfsNow(Order order) {
  auto answer = co_await names_.ask<schema::Session::StatfsResults>(
      [](schema::Session::Client& session) { return session.statfsRequest(); }, order);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto stat = answer.getStat();
  co_return FsStat{stat.getBytes(),      stat.getBytesFree(),  stat.getInodes(),
                   stat.getInodesFree(), stat.getBlockBytes(), stat.getNameBytesMax(),
                   stat.getBytesPast()};
}

}  // namespace dfs
