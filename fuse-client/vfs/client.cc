// Beginning and end of a mount, open files, and what all topics share.

#include "fuse-client/vfs/client.h"

#include "common/posix/inode_rules.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr uint64_t kBytesPerName = 1300;  // with what belongs to it

constexpr uint64_t kLockedDropMs = 1'000;
constexpr uint64_t kAccessesLastMs = 1'000;

std::vector<std::string> pathParts(const std::string& path) {
  std::vector<std::string> parts;
  std::istringstream stream(path);
  std::string part;
  while (std::getline(stream, part, '/')) {
    if (!part.empty() && part != ".") parts.push_back(part);
  }
  return parts;
}

std::string pathOf(const std::vector<std::string>& parts, size_t count) {
  std::string path;
  for (size_t i = 0; i < count; ++i) path += "/" + parts[i];
  return path;
}

}  // namespace

Client::Client(Env& env, VfsOptions options)
    : env_(env),
      options_(kj::mv(options)),
      names_(env, {options_.nameservers, options_.host, options_.what, options_.names, options_.sessionAt,
                   options_.groupMemory, options_.isCommand}, *this),
      storage_(env, names_),
      ahead_(names_.memory(), storage_),
      window_(env.clock),
      accesses_(names_.clock(), options_.readOnly ? AccessTimes::NEVER : options_.accessTimes,
                options_.accessTimesOfDirectories, [this](std::vector<Accesses::Access> all) { return tellAccesses(kj::mv(all)); }),
      ranges_(names_),
      kernel_{env.clock, window_, tasks_, nullptr},
      locks_(env, names_, tasks_),
      tasks_(*this) {
  names_.memory().limit(options_.memoryBytes / 2 / kBytesPerName);
}

Client::~Client() noexcept(false) {
  kernel_.closing = true;  // what ends with the tasks starts no new ones
}

void Client::taskFailed(kj::Exception&& exception) {
  KJ_LOG(ERROR, "work of the file system failed", exception);
}

void Client::setKernel(KernelCaches& kernel) {
  kernel_.caches = kernel;
  auto end = [this, &kernel](InodeId ino) -> kj::Maybe<kj::Promise<bool>> {
    auto ending = kernel.endTimeout(ino);
    KJ_IF_MAYBE(asks, ending) {
      return asks->then([this, ino](bool known) { return known || !inodes_.inUse(ino); });
    }
    return nullptr;
  };
  auto& memory = names_.memory();
  memory.timeouts().endBy(kj::cp(end));
  memory.fileTimeouts().endBy(kj::cp(end));
  if (!kernel.endsNames()) return;
  memory.kernelNames().endBy([&kernel](InodeId directory, std::vector<std::string> names) {
    return kernel.endNames(directory, kj::mv(names));
  });
}

void Client::setCallers(Callers& callers) {
  callers_ = callers;
  names_.memory().kernelNames().seeThreadsBy([&callers](int32_t tid) -> kj::Maybe<uint64_t> {
    auto state = callers.thread(tid);
    KJ_IF_MAYBE(s, state) {
      if (s->runs) return s->ranNs;
    }
    return nullptr;
  });
}

uint64_t Client::timeoutMs(Attr& attr) {
  // What this mount has read moves the time of access soon.
  if (accesses_.pending(attr.ino)) return 0;
  if (attr.kind != schema::Kind::DIRECTORY) {
    bool own = false, asks = (attr.mode & (kSetUid | kSetGid)) != 0;  // a write takes them away here
    asks |= attr.kind == schema::Kind::SYMLINK && accesses_.due(attr.ino);
    KJ_IF_MAYBE(file, findFile(attr.ino)) {
      own = file->held() && !file->lease->recalled();
      asks |= !file->handles.empty() && accesses_.due(attr.ino);
    }
    auto& memory = names_.memory();
    if (asks || (!own && !memory.isAttributes(attr.ino, attr.ctime))) return 0;
    return memory.fileTimeouts().give(attr.ino, attr.mode, attr.uid, attr.gid, memory.rightEndsMs());
  }
  KJ_IF_MAYBE(told, names_.memory().tellKernel(attr.ino)) {
    attr = attrOf(told->attributes);
    return told->timeoutMs;
  }
  return 0;
}

void Client::timeoutGiven(InodeId ino) {
  timeoutsOf(inodes_.kind(ino)).written(ino);
}

kj::Promise<void> Client::attach() {
  auto run = [](Client& self) -> Task<void> {
    self.names_.start();
    co_await self.names_.ready();
    co_await self.findRoot();
    auto root = co_await self.getattr(self.root_);
    KJ_REQUIRE(root.ok(), "the root of the file system does not answer", nameOf(root.err()));
    self.tasks_.add(self.tick());
  };
  return run(*this);
}

Task<void> Client::findRoot() {
  // Each step's lookup is given back but the last one, which keeps the root in use (G4).
  auto parts = pathParts(options_.subdir);
  for (size_t i = 0; i < parts.size(); ++i) {
    auto found = co_await lookup(root_, parts[i], false);
    if (root_ != kRootInode) forget(root_, 1);
    auto upTo = pathOf(parts, i + 1);
    KJ_REQUIRE(found.err() != Errno::NO_ENT, "there is no such directory in the cluster",
               upTo.c_str());
    KJ_REQUIRE(found.ok(), "the directory of the cluster cannot be looked up", upTo.c_str(),
               nameOf(found.err()));
    root_ = found->ino;
    KJ_REQUIRE(found->kind != schema::Kind::SYMLINK,
               "this is a symbolic link in the cluster; name the directory that it leads to",
               upTo.c_str());
    KJ_REQUIRE(found->kind == schema::Kind::DIRECTORY, "this is no directory in the cluster",
               upTo.c_str());
  }
}

kj::Promise<void> Client::syncAll() {
  return detached<Errno>(syncFiles(false)).then([](Errno err) {
    KJ_REQUIRE(err == Errno::OK, "some files could not be saved", nameOf(err));
  });
}

kj::Promise<void> Client::detach() {
  auto run = [](Client& self) -> Task<void> {
    self.detached_ = true;
    // While the name server is away they are given up: nobody was promised them.
    auto late = self.env_.clock.timer().afterDelay(kAccessesLastMs * kj::MILLISECONDS);
    co_await self.accesses_.allKnown().exclusiveJoin(kj::mv(late));
    auto failure = co_await attempt(self.syncAll());
    co_await self.names_.ahead().caughtUp();
    self.names_.memory().forgetAll();
    co_await self.names_.memory().kernelAsksAll();
    co_await self.names_.end();
    KJ_IF_MAYBE(e, failure) kj::throwFatalException(kj::mv(*e));
  };
  return run(*this);
}

std::string Client::describe() {
  uint64_t dirty = 0;
  std::string recalled;
  for (auto& [ino, file] : files_) {
    if (file->dirty() || file->recovering || !file->pages->idle()) ++dirty;
    if (file->lease->recalled()) recalled += (recalled.empty() ? "" : ",") + std::to_string(ino.value);
  }
  auto& stores = storage_.counts();
  return "{\"name\":" + names_.describe() + ",\"stores\":{\"calls\":" + std::to_string(stores.calls) +
         ",\"bytesRead\":" + std::to_string(stores.bytesRead) +
         ",\"bytesWritten\":" + std::to_string(stores.bytesWritten) + "},\"waitsFor\":\"" + storage_.waitsFor() +
         "\",\"files\":" + std::to_string(files_.size()) +
         ",\"dirtyFiles\":" + std::to_string(dirty) +
         ",\"handles\":" + std::to_string(handles_.size()) + ",\"recalled\":[" + recalled + "]}";
}

kj::Maybe<File&> Client::findFile(InodeId ino) {
  auto found = files_.find(ino);
  if (found == files_.end()) return nullptr;
  return *found->second;
}

kj::Own<File> Client::fileOf(InodeId ino) {
  auto& file = files_[ino];
  if (file.get() == nullptr) file = kj::refcounted<File>(ino, kernel_);
  if (file->blockBytes == 0) file->blockBytes = inodes_.blockBytes(ino);
  file->lastUsedMs = nowMs();
  return kj::addRef(*file);
}

kj::Maybe<Client::Handle&> Client::findHandle(FileHandle handle) {
  auto found = handles_.find(handle);
  if (found == handles_.end()) return nullptr;
  return found->second;
}

Vfs::Opened Client::newHandle(kj::Own<File> file, int flags) {
  // Nothing is lost: there is no mapping without the right to read.
  bool appends = (flags & (O_ACCMODE | O_APPEND)) == (O_WRONLY | O_APPEND);
  bool direct = options_.directAppends && appends;
  Opened opened{nextHandle_++, !file->pages->mixed(), direct};
  Handle handle{kj::mv(file), flags, names_.era(), direct};
  handle.file->handles.insert(opened.handle);
  handles_.emplace(opened.handle, kj::mv(handle));
  return opened;
}

Errno Client::writeRefusal(FileHandle handle) {
  if (locks_.lost(handle)) return Errno::IO;
  KJ_IF_MAYBE(h, findHandle(handle)) return h->file->errors.of(handle);
  return Errno::OK;
}

kj::Promise<void> Client::kernelAsksFor(InodeId file) {
  auto& timeouts = names_.memory().fileTimeouts();
  timeouts.end(file);
  return timeouts.ended();
}

kj::Promise<Outcome<Vfs::Opened>> Client::open(InodeId ino, int flags, Caller caller) {
  bool truncates =
      (flags & O_TRUNC) != 0;  // whatever it is open for: the kernel has seen the right
  if (options_.readOnly && ((flags & O_ACCMODE) != O_RDONLY || truncates)) {
    return Outcome<Opened>(Errno::RO_FS);
  }
  if (sqlite_.refuses(caller.process, ino)) return Outcome<Opened>(Errno::IO);
  if (!truncates) {
    auto opened = newHandle(fileOf(ino), flags);
    // That somebody reads the kernel's pages is seen by its question alone.
    if (!accesses_.due(ino)) return Outcome<Opened>(opened);
    return kernelAsksFor(ino).then([opened]() { return Outcome<Opened>(opened); });
  }
  SetAttr set;
  set.size = true;
  return setattr(ino, set, nullptr, caller)
      .then([this, ino, flags](Outcome<Attr>&& done) -> Outcome<Opened> {
        if (!done.ok()) return done.err();
        return newHandle(fileOf(ino), flags);
      });
}

kj::Promise<Errno> Client::release(FileHandle handle) {
  KJ_IF_MAYBE(h, findHandle(handle)) {
    h->file->handles.erase(handle);
    h->file->errors.released(handle);
    handles_.erase(handle);
    return locks_.release(handle).then([]() { return Errno::OK; });
  }
  return Errno::INVAL;
}

kj::Promise<Errno> Client::flush(FileHandle handle, uint64_t lockOwner) {
  return soft(kj::Promise<Errno>(flushNow(handle, lockOwner)));
}

Task<Errno> Client::flushNow(FileHandle handle, uint64_t lockOwner) {
  bool lost = locks_.lost(handle);
  kj::Promise<void> unlocked = kj::READY_NOW;
  KJ_IF_MAYBE(open, findHandle(handle)) {
    // Before anything is waited for: the caller may be dying, and then nobody stays to do it later.
    unlocked = locks_.close(open->file->ino, lockOwner);
    auto file = kj::addRef(*open->file);
    if (!names_.delays()) co_await file->pages->done(Which::EARLY);
    if (file->recovering) co_await file->recovered();
  }
  co_await kj::mv(unlocked);
  KJ_IF_MAYBE(h, findHandle(handle)) {
    auto err = h->file->errors.report(handle);
    if (lost && err == Errno::OK) err = Errno::IO;
    co_return err;
  }
  co_return Errno::INVAL;
}

// --- locks ---

kj::Promise<Errno> Client::lock(FileHandle handle, FileLock lock, bool wait,
                                kj::Promise<void> interrupted) {
  KJ_IF_MAYBE(h, findHandle(handle)) {
    lock.ino = h->file->ino;
    auto set = locks_.set(handle, lock, wait, kj::mv(interrupted));
    if (lock.kind != LockKind::NONE) {
      kj::Promise<Errno> fresh = lockedPages(kj::addRef(*h->file), kj::mv(set));
      set = kj::mv(fresh);
    }
    return wait ? kj::mv(set)
                : soft(kj::mv(set));  // a wait for others is no failure of the servers
  }
  return Errno::INVAL;
}

Task<Errno> Client::lockedPages(kj::Own<File> file, kj::Promise<Errno> locked) {
  // Who has it reads what others wrote under theirs, also through a mapping, of which nobody hears: neither a recall waits for long
  // until the kernel has forgotten the pages, nor is it sure that it takes the next answer (V7). It cannot forget a dirty one that has
  // nowhere to go: hence the patience.
  auto err = co_await kj::mv(locked);
  if (err == Errno::OK && !file->held() && file->pages->mayBe() && mayBeMapped(*file)) {
    tasks_.add(file->pages->drop());
  }
  if (err == Errno::OK) co_await file->pages->droppedAll(kLockedDropMs);
  co_return err;
}

kj::Promise<Outcome<FileLock>> Client::testLock(FileHandle handle, FileLock lock) {
  KJ_IF_MAYBE(h, findHandle(handle)) {
    lock.ino = h->file->ino;
    return soft(locks_.test(lock));
  }
  return Outcome<FileLock>(Errno::INVAL);
}

void Client::fillCredentials(schema::Command::Builder command, const Caller& caller) {
  toWire(caller, command.initCredentials());
}

Attr Client::attrOf(schema::Attr::Reader r) {
  auto attr = fromWire(r);
  names_.clock().seenChange(attr.ctime);
  timeoutsOf(attr.kind).seen(r);
  return attr;
}

}  // namespace dfs
