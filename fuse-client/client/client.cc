#include "fuse-client/client/client.h"

#include "fuse-client/client/statistics.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr uint64_t kBytesPerName = 1300;  // in the cache, with what belongs to it

// The handle of something in history is its inode's number, which other handles never reach.
bool isPast(InodeId ino) {
  return PastTree::has(ino);
}

bool isPast(FileHandle handle) {
  return PastTree::has(InodeId(handle));
}

uint64_t cachedMax(const VfsOptions& options) {
  return options.memoryBytes / 2 / kBytesPerName;
}

std::unique_ptr<DiskCache> newDiskCache(Env& env, Session& session, const VfsOptions& options) {
  if (options.cacheDisk == nullptr) return {};
  return std::make_unique<DiskCache>(env, session, *options.cacheDisk, options.cacheBytes,
                                     options.memoryBytes);
}

}  // namespace

kj::Own<Vfs> newVfs(Env& env, VfsOptions options) {
  return kj::heap<Client>(env, kj::mv(options));
}

// --- wiring ---

Client::Client(Env& env, VfsOptions options)
    : options_(kj::mv(options)),
      journalBudget_(options_.memoryBytes / 4),
      session_(env,
               {options_.nameservers, options_.host, options_.what, options_.names,
                options_.sessionAt, options_.groupMemory, options_.isCommand, options_.zone,
                options_.programVersion, options_.singleSession, cachedMax(options_)},
               tasks_),
      soft_(env.clock, options_.softTimeoutMs, session_.lockout()),
      storage_(env, session_, options_.workers),
      kernel_(env.clock),
      diskCache_(newDiskCache(env, session_, options_)),
      cachedReader_(diskCache_ ? std::make_unique<CachedReader>(storage_.reader(), *diskCache_)
                               : nullptr),
      cache_(env.clock, kernel_, leaseRegistry_),
      credits_(session_, tasks_),
      accesses_(session_.clock(), options_.readOnly ? AccessTimes::NEVER : options_.accessTimes,
                options_.accessTimesOfDirectories),
      oplog_(session_, cache_, tasks_),
      directoryLeases_(session_, kernel_, cache_, oplog_, leaseRegistry_, accesses_, tasks_),
      listAhead_(session_, cache_, oplog_, directoryLeases_, tasks_),
      writeBehind_(session_, cache_, oplog_, directoryLeases_, credits_, tasks_),
      mutations_(session_, kernel_, cache_, oplog_, directoryLeases_, writeBehind_, tasks_),
      metadata_(session_, kernel_, cache_, oplog_),
      statfs_(session_, kernel_, metadata_),
      blockIds_(session_, mutations_, tasks_),
      accessSender_(directoryLeases_, mutations_),
      files_(session_.clock(), kernel_.inodes(), leaseRegistry_, tasks_, options_.memoryBytes / 8,
             options_.kernelWaits),
      locks_(env, session_, oplog_, tasks_),
      sqlite_(locks_, kernel_.inodes()),
      flusher_(session_, storage_.syncer(), kernel_, oplog_, mutations_, blockIds_, accesses_,
               files_, tasks_),
      syncer_(session_, kernel_, oplog_, metadata_, files_, flusher_, tasks_),
      leases_(env, session_, cache_, directoryLeases_, mutations_, metadata_, files_, flusher_,
              tasks_),
      recalls_(env, session_, storage_, kernel_, oplog_, directoryLeases_, metadata_, accesses_,
               blockIds_, files_, flusher_, leases_, tasks_),
      bulkRelease_(env.clock, directoryLeases_, files_, flusher_, recalls_, tasks_),
      reader_(env, session_, blockSource(), cache_, metadata_, files_.recentWrites(), tasks_,
              options_.readOnly ? nullptr : &leases_, options_.readAheadPieceBytes),
      seeker_(session_, storage_.reader(), metadata_, flusher_),
      attributes_(session_, kernel_, cache_, directoryLeases_, metadata_, accesses_, files_,
                  leases_, options_.readOnly),
      truncator_(session_.clock(), kernel_, leases_, attributes_),
      setter_(kernel_, mutations_, accesses_, files_, locks_, leases_, attributes_, truncator_,
              tasks_),
      xattrs_(session_, kernel_, cache_, mutations_, metadata_, files_, leases_, tasks_),
      privileges_(kernel_, mutations_, xattrs_),
      journals_(files_, flusher_, tasks_, journalBudget_, options_.recoversWork),
      blocks_(env, session_, storage_, kernel_, oplog_, metadata_, blockIds_, credits_, files_),
      zeros_(storage_, journals_, blocks_),
      splitAppends_(session_.clock(), kernel_, tasks_),
      writer_(session_, files_, leases_, privileges_, journals_, blocks_, splitAppends_, tasks_),
      allocator_(metadata_, leases_, attributes_, truncator_, privileges_, journals_, blocks_,
                 zeros_, tasks_),
      copier_(session_, leases_, reader_, privileges_, writer_, tasks_),
      replay_(session_, oplog_, metadata_, leases_, privileges_, blocks_, zeros_),
      relocator_(session_, storage_, blockIds_, leases_, recalls_),
      kernelCalls_(kernel_.inodes(), files_, reader_),
      refs_(env, session_, kernel_, directoryLeases_, blockIds_, accesses_, files_, tasks_),
      openFiles_(session_, kernel_, accesses_, files_, locks_, sqlite_, attributes_, setter_,
                 reporter_, options_),
      reads_(session_, files_, reader_, seeker_, attributes_, openFiles_),
      writes_(files_, syncer_, writer_, allocator_, copier_, refs_, openFiles_, tasks_),
      lockCalls_(session_.clock(), soft_, cache_, metadata_, files_, locks_, openFiles_),
      lookups_(kernel_, cache_, directoryLeases_, listAhead_, metadata_, accesses_, files_,
               attributes_, refs_, tasks_),
      creator_(kernel_, mutations_, metadata_, files_, sqlite_, leases_, setter_, xattrs_, refs_,
               openFiles_, lookups_),
      namespace_(session_, mutations_, metadata_, files_, sqlite_, flusher_, recalls_, attributes_,
                 refs_),
      renamer_(session_, kernel_, cache_, oplog_, mutations_, metadata_, files_, flusher_),
      directories_(kernel_, cache_, directoryLeases_, listAhead_, metadata_, accesses_, files_,
                   attributes_, refs_),
      copyWriter_(session_.clock(), storage_.reader(), setter_, xattrs_, writes_),
      copies_(session_, metadata_, refs_, openFiles_, lookups_, creator_, namespace_, copyWriter_,
              options_.localCopies),
      recovery_(session_, mutations_, kernel_, files_, locks_, sqlite_, leases_, replay_, copies_,
                journalBudget_, tasks_, options_.recoversWork),
      quotas_(metadata_, statfs_, credits_, soft_, options_.readOnly),
      policies_(session_, metadata_, files_, relocator_, openFiles_, soft_, tasks_,
                options_.readOnly),
      pastTree_(metadata_, cache_),
      snaps_(attributes_, setter_, refs_, lookups_, namespace_, directories_, pastTree_,
             options_.snapName),
      router_(attributes_, xattrs_, refs_, lookups_, pastTree_, snaps_, soft_),
      history_(metadata_, reader_.readAhead(), refs_, writes_, pastTree_, snaps_, router_, soft_),
      snapshots_(env, metadata_, pastTree_, soft_, options_.readOnly),
      offsite_(metadata_, soft_),
      limits_(metadata_, soft_),
      integrity_(metadata_, pastTree_, history_, soft_),
      openRights_(session_, router_, privileges_),
      housekeeper_(env, oplog_, files_, locks_, flusher_, recalls_, reader_.readAhead(), refs_,
                   reporter_, journalBudget_, options_.memoryBytes / 8),
      events_(kernel_, cache_, oplog_, directoryLeases_, writeBehind_, locks_, recalls_,
              bulkRelease_, refs_, recovery_),
      transfer_({session_,
                 storage_.writer(),
                 kernel_,
                 credits_,
                 accesses_,
                 oplog_,
                 recovery_,
                 blockIds_,
                 files_,
                 locks_,
                 flusher_,
                 splitAppends_,
                 refs_,
                 reporter_,
                 creator_,
                 directories_,
                 pastTree_,
                 snaps_,
                 history_.userView(),
                 tasks_}),
      lifecycle_({env.clock, options_,  session_,  kernel_, cache_,
                  accesses_, oplog_,    files_,    syncer_, attributes_,
                  refs_,     reporter_, pastTree_, router_, housekeeper_,
                  events_,   transfer_, recovery_, tasks_,  diskCache_.get()}) {
  credits_.setListener(flusher_);
  accesses_.setListener(accessSender_);
  mutations_.setListener(recalls_);
  flusher_.setListener(recalls_);
  recalls_.setListener(recovery_);
  journals_.setListener(recovery_);
  cache_.limit(cachedMax(options_));
}

Client::~Client() noexcept(false) {
  files_.beginClosing();
}

BlockSource& Client::blockSource() {
  if (cachedReader_) return *cachedReader_;
  return storage_.reader();
}

void Client::setKernel(KernelCaches& kernel) {
  kernel_.connect(kernel);
  files_.connect(kernel);
  housekeeper_.setCommitsClosedFiles(!kernel.forwardsSyncs());
}

void Client::setCallers(Callers& callers) {
  kernel_.connect(callers);
  files_.connect(callers);
}

// --- the mount ---

std::string Client::describe() {
  return statisticsJson(session_, storage_, cache_, listAhead_, oplog_, writeBehind_, files_,
                        diskCache_.get());
}

kj::Promise<Outcome<FsStat>> Client::statfs(InodeId ino) {
  return quotas_.statfs(pastTree_.origin(ino));
}

// --- lookups and the kernel's caches ---

kj::Promise<Outcome<Attr>> Client::lookup(InodeId parent, std::string name, bool saved) {
  return router_.lookup(parent, kj::mv(name), saved);
}

void Client::forget(InodeId ino, uint64_t lookups) {
  router_.forget(ino, lookups);
}

kj::Promise<Outcome<std::string>> Client::readlink(InodeId ino) {
  return router_.readlink(ino);
}

uint64_t Client::timeoutMs(Attr& attr) {
  auto ms = isPast(attr.ino) ? pastTree_.timeoutMs(attr.ino) : attributes_.timeoutMs(attr);
  return transfer_.isLeaving() ? 0 : ms;
}

void Client::timeoutGiven(InodeId ino) {
  kernel_.timeouts(kernel_.inodes().kind(ino)).written(ino);
}

uint64_t Client::nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino,
                               bool mayEnd) {
  if (isPast(directory)) return pastTree_.nameTimeoutMs(directory);
  if (isPast(ino) || mayShowHistory(directory, name)) return 0;
  kernel_.inodes().named(ino, directory, name);
  return transfer_.isLeaving() ? 0 : cache_.nameTimeoutMs(directory, name, ino, mayEnd);
}

void Client::nameTimeoutGiven(int32_t tid) {
  kernel_.names().written(tid);
}

// --- directories ---

kj::Promise<Outcome<DirHandle>> Client::opendir(InodeId ino) {
  return Outcome<DirHandle>(isPast(ino) ? ino.value : directories_.open());
}

kj::Promise<Outcome<std::vector<Listing>>> Client::readdir(InodeId ino, DirHandle handle,
                                                           uint64_t cookie, uint32_t entriesMax,
                                                           bool attrs) {
  if (snaps_.affectsListing(ino)) return soft_(snaps_.readdir(ino, cookie, entriesMax, attrs));
  if (isPast(ino)) return soft_(pastTree_.readdir(ino, cookie, entriesMax, attrs));
  if (!directories_.isOpen(handle)) return Outcome<std::vector<Listing>>(Errno::INVAL);
  return soft_(directories_.read(ino, cookie, entriesMax, attrs));
}

void Client::releasedir(DirHandle handle) {
  directories_.close(handle);
}

// --- changes to the tree ---

template <typename T>
Task<T> Client::changeSnap(InodeId ino, Caller caller, kj::Function<kj::Promise<T>(InodeId)> change,
                           StoredSnaps::Cause cause) {
  if (history_.isPlaceholder(ino)) {
    auto err = co_await soft_(snaps_.store(ino, caller, cause));
    if (err != Errno::OK) co_return err;
  }
  if (isPast(snaps_.resolve(ino))) co_return Errno::RO_FS;
  co_return co_await change(snaps_.resolve(ino));
}

kj::Promise<Outcome<Attr>> Client::mknod(InodeId parent, std::string name, schema::Kind kind,
                                         uint32_t mode, uint64_t rdev, Caller caller) {
  if (isReadOnly()) return Outcome<Attr>(Errno::RO_FS);
  if (!isPast(parent))
    return soft_(namespace_.mknod(parent, kj::mv(name), kind, mode, rdev, kj::mv(caller)));
  return changeSnap<Outcome<Attr>>(parent, caller, [=, this](InodeId stored) {
    return mknod(stored, name, kind, mode, rdev, caller);
  });
}

kj::Promise<Outcome<Attr>> Client::mkdir(InodeId parent, std::string name, uint32_t mode,
                                         Caller caller) {
  return mknod(parent, kj::mv(name), schema::Kind::DIRECTORY, mode, 0, kj::mv(caller));
}

kj::Promise<Outcome<Attr>> Client::symlink(InodeId parent, std::string name, std::string target,
                                           Caller caller) {
  if (isReadOnly()) return Outcome<Attr>(Errno::RO_FS);
  if (!isPast(parent))
    return soft_(namespace_.symlink(parent, kj::mv(name), kj::mv(target), kj::mv(caller)));
  return changeSnap<Outcome<Attr>>(
      parent, caller, [=, this](InodeId stored) { return symlink(stored, name, target, caller); });
}

kj::Promise<Outcome<Attr>> Client::link(InodeId ino, InodeId parent, std::string name,
                                        Caller caller) {
  if (isReadOnly() || isPast(ino)) return Outcome<Attr>(Errno::RO_FS);
  if (!isPast(parent)) {
    return soft_(kernelCalls_.setAttributes(
        ino, caller.tid, [=, this]() { return namespace_.link(ino, parent, name, caller); }));
  }
  return changeSnap<Outcome<Attr>>(
      parent, caller, [=, this](InodeId stored) { return link(ino, stored, name, caller); });
}

kj::Promise<Outcome<Vfs::Created>> Client::create(InodeId parent, std::string name, uint32_t mode,
                                                  int flags, Caller caller) {
  if (isReadOnly()) return Outcome<Created>(Errno::RO_FS);
  if (!isPast(parent))
    return soft_(creator_.create(parent, kj::mv(name), mode, flags, kj::mv(caller)));
  return changeSnap<Outcome<Created>>(parent, caller, [=, this](InodeId stored) {
    return create(stored, name, mode, flags, caller);
  });
}

kj::Promise<Errno> Client::unlink(InodeId parent, std::string name, Caller caller,
                                  Precondition precondition) {
  return remove(parent, kj::mv(name), false, kj::mv(caller), precondition);
}

kj::Promise<Errno> Client::rmdir(InodeId parent, std::string name, Caller caller) {
  return remove(parent, kj::mv(name), true, kj::mv(caller), {});
}

kj::Promise<Errno> Client::remove(InodeId parent, std::string name, bool directory, Caller caller,
                                  Precondition precondition) {
  parent = snaps_.resolve(parent);
  if (isReadOnly() || isPast(parent)) return Errno::RO_FS;
  auto removed = namespace_.remove(parent, name, directory, kj::mv(caller), precondition);
  return soft_(kj::mv(removed)).then([this, entry = EntryName{parent, kj::mv(name)}](Errno err) {
    if (err == Errno::OK) kernel_.inodes().unlinked(entry);
    return err;
  });
}

kj::Promise<Errno> Client::rename(InodeId fromParent, std::string fromName, InodeId toParent,
                                  std::string toName, uint32_t flags, Caller caller,
                                  Precondition precondition) {
  fromParent = snaps_.resolve(fromParent);
  if (isReadOnly() || isPast(fromParent)) return Errno::RO_FS;
  if (isPast(toParent)) {
    return changeSnap<Errno>(toParent, caller, [=, this](InodeId stored) {
      return rename(fromParent, fromName, stored, toName, flags, caller, precondition);
    });
  }
  auto renamed =
      renamer_.rename(fromParent, fromName, toParent, toName, flags, kj::mv(caller), precondition);
  if (!mayShowHistory(fromParent, fromName) && !mayShowHistory(toParent, toName))
    return soft_(kj::mv(renamed));
  return soft_(finishRenameNearHistory(kj::mv(renamed), {fromParent, kj::mv(fromName)},
                                       {toParent, kj::mv(toName)}));
}

bool Client::mayShowHistory(InodeId directory, const std::string& name) const {
  return snaps_.isName(name) || snaps_.isStored(directory);
}

Task<Errno> Client::finishRenameNearHistory(kj::Promise<Errno> renamed, EntryName from,
                                            EntryName to) {
  // Such names get no timeout, but the kernel moves the old name's along. Both ends: an exchange.
  auto err = co_await kj::mv(renamed);
  if (err != Errno::OK) co_return err;
  for (int i = 0; i < 2; ++i, std::swap(from, to)) {
    if (!mayShowHistory(to.directory, to.name)) continue;
    kernel_.names().moved(from.directory, {to.directory, to.name}, nullptr);
    if (snaps_.isName(to.name)) co_await snaps_.renamedTo(to.directory);
  }
  co_return err;
}

// --- attributes ---

kj::Promise<Outcome<Attr>> Client::getattr(InodeId ino, int32_t tid) {
  return router_.getattr(ino, tid);
}

kj::Promise<Outcome<Attr>> Client::getattrToRead(InodeId ino, FileHandle handle, int32_t tid) {
  if (isPast(ino)) return soft_(pastTree_.getattr(ino));
  return soft_(reads_.getattrToRead(ino, handle, tid));
}

kj::Promise<Outcome<Attr>> Client::setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                           Caller caller) {
  if (isReadOnly()) return Outcome<Attr>(Errno::RO_FS);
  if (!isPast(ino)) {
    return soft_(kernelCalls_.setAttributes(
        ino, caller.tid, [=, this]() { return setter_.setattr(ino, set, handle, caller); }));
  }
  auto change = [=, this](InodeId stored) {
    return numbered(ino, setattr(stored, set, nullptr, caller));
  };
  return changeSnap<Outcome<Attr>>(ino, caller, kj::mv(change), StoredSnaps::Cause::NEW_ATTRIBUTES);
}

kj::Promise<Outcome<kj::Array<kj::byte>>> Client::getxattr(InodeId ino, std::string name) {
  return router_.getxattr(ino, kj::mv(name));
}

bool Client::isKnownToLackAcls(InodeId ino) {
  return !isPast(ino) && !session_.lockout().isActive() && xattrs_.isKnownToLackAcls(ino);
}

kj::Promise<Outcome<std::vector<std::string>>> Client::listxattr(InodeId ino, Caller caller) {
  return router_.listxattr(ino, caller);
}

kj::Promise<Errno> Client::setxattr(InodeId ino, std::string name, kj::Array<kj::byte> value,
                                    Replace replace, Caller caller) {
  if (isReadOnly()) return Errno::RO_FS;
  if (!isPast(ino))
    return soft_(xattrs_.set(ino, kj::mv(name), kj::mv(value), replace, kj::mv(caller)));
  auto change = [=, this, bytes = kj::mv(value)](InodeId stored) {
    return setxattr(stored, name, kj::heapArray(bytes.asPtr()), replace, caller);
  };
  return changeSnap<Errno>(ino, caller, kj::mv(change), StoredSnaps::Cause::NEW_ATTRIBUTES);
}

kj::Promise<Errno> Client::removexattr(InodeId ino, std::string name, Caller caller) {
  if (isReadOnly()) return Errno::RO_FS;
  if (!isPast(ino)) return soft_(xattrs_.remove(ino, kj::mv(name), kj::mv(caller)));
  auto change = [=, this](InodeId stored) { return removexattr(stored, name, caller); };
  return changeSnap<Errno>(ino, caller, kj::mv(change), StoredSnaps::Cause::NEW_ATTRIBUTES);
}

// --- open files ---

bool Client::openNeedsRights(InodeId ino, int flags) {
  // Otherwise the kernel's check is the only one.
  return (flags & O_TRUNC) != 0 || isPast(ino) || session_.restrictions().any();
}

kj::Promise<Outcome<Vfs::Opened>> Client::open(InodeId ino, int flags, Caller caller) {
  bool writes = (flags & (O_ACCMODE | O_TRUNC)) != O_RDONLY;
  if (writes && (isReadOnly() || isPast(ino))) return Outcome<Opened>(Errno::RO_FS);
  if (session_.lockout().isActive()) return Outcome<Opened>(Errno::ACCESS);
  if (!openRights_.applies(flags, caller)) return openPermitted(ino, flags, kj::mv(caller));
  kj::Promise<Errno> checked = soft_(openRights_.check(ino, flags, caller));
  return checked.then([this, ino, flags, caller](Errno err) -> kj::Promise<Outcome<Opened>> {
    if (err != Errno::OK) return Outcome<Opened>(err);
    return openPermitted(ino, flags, caller);
  });
}

kj::Promise<Outcome<Vfs::Opened>> Client::openPermitted(InodeId ino, int flags, Caller caller) {
  if (isPast(ino)) {
    // Outside snapshots an old name may show later writes (P6), and no KernelFile guards its pages.
    bool direct = options_.directIo;
    KJ_IF_MAYBE(kernel, kernel_.caches()) {
      direct = direct || (pastTree_.timeoutMs(ino) == 0 && kernel->mapsDirectFiles());
    }
    Opened opened{ino.value, pastTree_.isInSnapshot(ino), direct};
    bool mayOpenAll = caller.isFullRoot() && !session_.restrictions().any();
    // The kernel's pages must not outlive their snapshot.
    if (mayOpenAll && (!opened.keepCache || pastTree_.isCached(ino)))
      return Outcome<Opened>(opened);
    return soft_(pastTree_.mayOpen(ino, kj::mv(caller))).then([opened](Errno err) {
      return err == Errno::OK ? Outcome<Opened>(opened) : err;
    });
  }
  return soft_(openFiles_.open(ino, flags, kj::mv(caller)));
}

std::vector<EntryName> Client::otherKernelNames(InodeId ino, const EntryName& than,
                                                size_t countMax) {
  return kernel_.inodes().otherNames(ino, than, countMax);
}

kj::Promise<bool> Client::isNameOf(EntryName name, InodeId ino) {
  if (isPast(ino) || isPast(name.directory)) return true;  // nothing is renamed there
  return soft_(lookups_.isNameOf(kj::mv(name), ino)).then([](Outcome<bool>&& isName) {
    return isName.ok() && *isName;
  });
}

bool Client::mayHoldLocks(InodeId ino) {
  return locks_.holders().hasAny(ino);
}

bool Client::isContended(InodeId ino) {
  auto* file = files_.findActive(ino);
  if (file == nullptr) return true;  // it is in history, where its users are not known
  if (file->directWrites().isUnderWay()) return true;  // its other parts must follow at once (V10)
  return file->kernel().waitsForKernel() || files_.hasSeveralUsers(*file) ||
         (file->lease().recalled() && file->appends().expectsRest());
}

void Client::setWriteDelayed(InodeId ino, bool delayed) {
  if (auto* file = files_.findActive(ino)) file->appends().setDelayed(delayed);
}

kj::Promise<Errno> Client::release(FileHandle handle) {
  if (isPast(handle)) {
    reader_.readAhead().release(InodeId(handle));
    return Errno::OK;
  }
  reads_.closing(handle);
  return session_.lockout().guard(openFiles_.release(handle), []() { return Errno::OK; });
}

kj::Promise<Errno> Client::flush(FileHandle handle, uint64_t lockOwner) {
  if (isPast(handle)) return Errno::OK;
  return soft_(openFiles_.flush(handle, lockOwner));
}

kj::Promise<Errno> Client::fsync(InodeId ino, bool dataOnly, FileHandle handle) {
  ino = snaps_.resolve(ino);
  if (isPast(ino)) return Errno::OK;
  return soft_(writes_.fsync(ino, dataOnly, handle));
}

kj::Promise<Outcome<kj::Array<kj::byte>>> Client::read(FileHandle handle, uint64_t offset,
                                                       uint32_t bytes, ReadHow how) {
  if (std::exchange(how.warms, false) && diskCache_) {
    kj::Promise<void> hasRoom = diskCache_->warm();
    return hasRoom.then(
        [this, handle, offset, bytes, how]() { return read(handle, offset, bytes, how); });
  }
  if (isPast(handle)) return soft_(history_.read(InodeId(handle), offset, bytes, how));
  return soft_(reads_.read(handle, offset, bytes, how));
}

kj::Promise<Outcome<kj::Maybe<uint64_t>>> Client::seek(FileHandle handle, uint64_t offset,
                                                       bool data) {
  if (isPast(handle)) return soft_(pastTree_.seek(seeker_, InodeId(handle), offset, data));
  return soft_(reads_.seek(handle, offset, data));
}

kj::Promise<Outcome<uint32_t>> Client::write(FileHandle handle, uint64_t offset,
                                             kj::Array<kj::byte> data, WriteHow how,
                                             kj::Maybe<Caller> unprivileged) {
  if (isReadOnly()) return Outcome<uint32_t>(Errno::RO_FS);
  session_.noteChange();
  auto bytes = data.size();
  auto work = [=, this, data = kj::mv(data), unprivileged = kj::mv(unprivileged)]() mutable {
    return writes_.write(handle, offset, kj::mv(data), how, kj::mv(unprivileged));
  };
  return soft_(kernelCalls_.write(handle, offset, bytes, how, kj::mv(work)));
}

kj::Promise<Errno> Client::fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                                     uint64_t bytes, bool keepSize,
                                     kj::Maybe<Caller> unprivileged) {
  if (isReadOnly()) return Errno::RO_FS;
  session_.noteChange();
  uint64_t reach = keepSize || change == SpaceChange::PUNCH ? 0 : bytes;
  auto work = [=, this]() {
    return writes_.fallocate(handle, change, offset, bytes, keepSize, unprivileged)
        .then([reach](Errno err) { return err == Errno::OK ? Outcome<uint64_t>(reach) : err; });
  };
  return soft_(kernelCalls_.extend(handle, offset, kj::mv(work))).then([](auto&& done) {
    return done.err();
  });
}

kj::Promise<Outcome<uint64_t>> Client::copyRange(FileHandle from, uint64_t fromOffset,
                                                 FileHandle to, uint64_t toOffset, uint64_t bytes,
                                                 kj::Maybe<Caller> unprivileged) {
  if (isReadOnly()) return Outcome<uint64_t>(Errno::RO_FS);
  session_.noteChange();
  return soft_(kernelCalls_.extend(to, toOffset, [=, this]() -> kj::Promise<Outcome<uint64_t>> {
    if (!isPast(from))
      return writes_.copyRange(from, fromOffset, to, toOffset, bytes, unprivileged);
    return history_.copyRange(InodeId(from), fromOffset, to, toOffset, bytes, unprivileged);
  }));
}

bool Client::leaveCopyToKernel(FileHandle from, uint64_t bytes) {
  return !isPast(from) && reads_.leaveCopyToKernel(from, bytes);
}

kj::Promise<Errno> Client::lock(FileHandle handle, FileLock lock, bool wait,
                                kj::Promise<void> interrupted) {
  if (isPast(handle)) return Errno::OK;
  return session_.lockout().guard(lockCalls_.lock(handle, lock, wait, kj::mv(interrupted)));
}

kj::Promise<Outcome<FileLock>> Client::testLock(FileHandle handle, FileLock lock) {
  if (isPast(handle)) return Outcome<FileLock>(FileLock());
  return soft_(lockCalls_.testLock(handle, lock));
}

kj::Promise<Outcome<LockBlocker>> Client::blockerOf(FileHandle handle, FileLock lock) {
  return soft_(lockCalls_.blockerOf(handle, lock));
}

}  // namespace dfs
