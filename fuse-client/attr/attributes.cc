#include "fuse-client/attr/attributes.h"

#include "common/posix/inode_rules.h"

namespace dfs {
namespace {

constexpr uint32_t kStaleTries = 3;

bool isSettled(File& file) {
  // No request, invalidation or recovery is under way or due.
  return file.io().idle() && file.kernel().isSettled() && !file.recovering();
}

KernelFile::Target withLocalChanges(File& file, Attr attr, const DataVersion& version) {
  if (!file.held()) return {attr, version, attr.size};
  attr.size = file.map().size();
  file.contents().putInto(attr);
  return {attr, file.kernel().cache().version, file.io().answeredEnd(attr.size)};
}

bool offersPermissions(File& file, AttrPurpose purpose,
                       const std::optional<KernelFile::Target>& target) {
  return purpose == AttrPurpose::LOOKUP && target &&
         !file.kernel().view().hasPermissionsOf(target->attr);
}

}  // namespace

Attributes::Attributes(Session& session, KernelCache& kernel, MetadataCache& cache,
                       DirectoryLeases& directoryLeases, MetadataClient& metadata,
                       Accesses& accesses, FileTable& files, FileLeases& leases, bool readOnly)
    : session_(session),
      kernel_(kernel),
      cache_(cache),
      directoryLeases_(directoryLeases),
      metadata_(metadata),
      accesses_(accesses),
      files_(files),
      leases_(leases),
      readOnly_(readOnly) {}

Task<Outcome<Attr>> Attributes::stat(InodeId ino, int32_t tid) {
  auto attr = co_await get(ino, AttrPurpose::STAT, tid);
  if (attr.ok()) accesses_.show(*attr);
  co_return kj::mv(attr);
}

Task<Outcome<Attr>> Attributes::get(InodeId ino, AttrPurpose purpose, int32_t tid) {
  auto found = files_.find(ino);
  kj::Own<File> file;
  if (found != nullptr) {
    file = kj::addRef(*found);
    file->kernel().threadReturned(tid);
    bool waits = purpose == AttrPurpose::OWN || !file->mayReportEarlyWrites(tid);
    if (waits && !passesWrites(*file, purpose))
      co_await unlessStuck(*file, purpose, file->io().done(Which::WRITES));  // V1
  }
  kj::Own<LeaseUse> standstill;
  for (uint32_t tries = 0;; ++tries) {
    if (tries == kStaleTries && file.get() != nullptr && !readOnly_)
      standstill = co_await leases_.holdStill(kj::addRef(*file));
    while (files_.hasStalePages()) co_await files_.nextStaleDrop();  // S3
    if (purpose == AttrPurpose::READ && file.get() != nullptr && file->cachedAttr() != nullptr &&
        session_.leaseValid()) {
      // Before each read(2) the kernel wants to know where the file ends.
      auto cached = KJ_ASSERT_NONNULL(file->cachedAttr());
      auto told = co_await deliver(kj::mv(cached), file->kernel().cache().version, files_.ticket(),
                                   purpose, tid);
      if (told.ok() && session_.leaseValid()) {
        accesses_.seen(*told);
        co_return kj::mv(told);
      }
    }
    auto asked = files_.ticket();
    Attr attr;
    DataVersion version;
    bool known = false;
    if (tries == 0) {
      KJ_IF_MAYBE(kept, cache_.attributes(ino)) {
        attr = metadata_.attrOf(*kept);
        version = fromWire(kept->getDataVersion());
        known = true;
      }
    }
    if (!known) {
      auto answer = co_await metadata_.getattr(ino, isForStat(purpose));
      if (!answer.ok()) co_return answer.err();
      if (files_.hasStalePages()) continue;
      attr = answer->first;
      version = answer->second;
    }
    auto told = co_await deliver(attr, version, asked, purpose, tid);
    if (told.ok()) noteAttributes(*told);
    if (told.ok() || told.err() != Errno::STALE) co_return kj::mv(told);
  }
}

Task<Outcome<Attr>> Attributes::deliver(Attr attr, DataVersion version, uint64_t asked,
                                        AttrPurpose purpose, int32_t tid) {
  if (attr.kind != schema::Kind::FILE) co_return kj::mv(attr);
  // Held when it was asked and not any more: the answer may be older than our own publish.
  if (files_.droppedAfter(attr.ino, asked)) co_return Errno::STALE;
  bool isForKernel = purpose != AttrPurpose::OWN && files_.hasKernel();
  auto found = files_.find(attr.ino);
  if (found == nullptr || (purpose != AttrPurpose::OWN && found->mayReportEarlyWrites(tid) &&
                           (!isForKernel || found->kernel().view().hasPermissionsOf(attr)))) {
    if (found != nullptr) found->putWithEarlyWrites(attr);
    if (isForKernel) files_.attributesSent(attr);
    co_return kj::mv(attr);
  }
  auto file = kj::addRef(*found);
  auto& kernel = file->kernel();
  if (passesWrites(*file, purpose) && !passesStuck(*file, purpose)) {
    auto told = co_await besideWrites(kj::addRef(*file), attr, asked, purpose);
    if (told) co_return kj::mv(*told);
  }
  // Size and times are not known before.
  co_await unlessStuck(*file, purpose, file->io().done(Which::EARLY));
  if (passesStuck(*file, purpose)) {
    file->putWithStuckWrites(attr);
    if (file->isOpen()) {
      co_await kernel.invalidateAttributes();
    } else {
      kernel.attributesSent(attr);
    }
    co_return kj::mv(attr);
  }
  if (file->recovering()) {
    if (purpose != AttrPurpose::LISTING) co_await file->recovered();
    co_return Errno::STALE;
  }
  file->learnBlockBytes(attr.blockBytes);
  std::optional<KernelFile::Target> target;
  auto update = [&]() {
    target = withLocalChanges(*file, attr, version);
    if (file->recovering() || file->lease().droppedAfter(asked)) target.reset();
    return target;
  };
  if (isForKernel && !file->isOpen() && update()) co_await kernel.invalidateOtherVersions(*target);
  if (!update()) co_return Errno::STALE;
  if (isForKernel && file->isOpen() && !kernel.isCurrent(*target)) {
    auto err = co_await synchronize(kj::addRef(*file), update, asked, purpose, tid);
    if (err != Errno::OK || !target) co_return Errno::STALE;
  } else if (isForKernel) {
    kernel.attributesSent(target->attr);
  }
  co_return kj::mv(target->attr);
}

bool Attributes::passesStuck(File& file, AttrPurpose purpose) {
  if (!isForStat(purpose)) return false;
  return file.isSuspended() ||
         (!file.recovering() && file.io().any(Which::WRITES) && file.isStuck(session_.pools()));
}

Task<void> Attributes::whenStuck(kj::Own<File> file, AttrPurpose purpose) {
  while (!passesStuck(*file, purpose)) co_await session_.clock().sleep(kBeatMs);
}

kj::Promise<void> Attributes::unlessStuck(File& file, AttrPurpose purpose, kj::Promise<void> work) {
  if (!isForStat(purpose) || !file.io().any(Which::WRITES)) return work;
  return work.exclusiveJoin(whenStuck(kj::addRef(file), purpose));
}

bool Attributes::isForStat(AttrPurpose purpose) const {
  return files_.hasKernel() && (purpose == AttrPurpose::STAT || purpose == AttrPurpose::ENTRY ||
                                purpose == AttrPurpose::LOOKUP);
}

bool Attributes::passesWrites(File& file, AttrPurpose purpose) const {
  return isForStat(purpose) && file.isOpen() && file.io().any(Which::WRITES) &&
         file.knowsEarlyWrites();
}

Task<std::optional<Attr>> Attributes::besideWrites(kj::Own<File> file, Attr attr, uint64_t asked,
                                                   AttrPurpose purpose) {
  auto& kernel = file->kernel();
  auto update = [&]() -> std::optional<KernelFile::Target> {
    if (!file->isOpen() || !file->knowsEarlyWrites() || file->lease().droppedAfter(asked))
      return std::nullopt;
    file->putWithEarlyWrites(attr);
    return KernelFile::Target{attr, kernel.cache().version, attr.size};
  };
  if (purpose == AttrPurpose::STAT) {
    bool confirmed = co_await kernel.confirm(update);
    if (!confirmed) co_return std::nullopt;
  } else {
    if (offersPermissions(*file, purpose, update())) {
      kj::Promise<void> ended = file->io().done(Which::EARLY);
      auto err = co_await withinStatTime(ended.then([]() { return Errno::OK; }));
      if (err == Errno::OK) co_return std::nullopt;
    }
    auto target = update();
    if (!target) co_return std::nullopt;
    if (!kernel.isCurrent(*target)) co_await kernel.invalidateAttributes();
  }
  co_return kj::mv(attr);
}

kj::Promise<Errno> Attributes::withinStatTime(kj::Promise<Errno> work) {
  auto late = session_.clock().sleep(files_.waits().statMs);
  return work.exclusiveJoin(late.then([]() { return Errno::TIMED_OUT; }));
}

Task<Errno> Attributes::synchronize(kj::Own<File> file, KernelFile::TargetSource source,
                                    uint64_t asked, AttrPurpose purpose, int32_t tid) {
  if (purpose == AttrPurpose::LISTING) co_return Errno::STALE;
  auto& kernel = file->kernel();
  if (purpose == AttrPurpose::READ)
    co_return co_await kernel.synchronize(kj::mv(source), asked, true, tid);
  if (purpose == AttrPurpose::STAT || offersPermissions(*file, purpose, source())) {
    // A READ that waits for unreachable stores keeps its pages locked, and must not block a stat.
    kj::Promise<Errno> work = kernel.synchronize(kj::mv(source), asked, false, tid);
    auto err = co_await withinStatTime(kj::mv(work));
    if (err != Errno::TIMED_OUT) co_return err;
    co_await kernel.pagesInvalidated();
  }
  co_await kernel.invalidateAttributes();
  co_return Errno::OK;
}

Task<Outcome<Attr>> Attributes::afterCommand(Applied applied, InodeId ino, uint64_t asked) {
  auto found = files_.find(ino);
  if (found != nullptr && found->kernelKnowsSize()) {
    // So this answer waits for no write.
    auto& file = *found;
    KJ_IF_MAYBE(response, applied.response) {
      if (response->hasAttr()) {
        auto attr = metadata_.attrOf(response->getAttr());
        file.putWithEarlyWrites(attr);
        noteAttributes(attr);
        co_return kj::mv(attr);
      }
    }
  }
  bool moved = false;
  if (found != nullptr) {
    auto file = kj::addRef(*found);
    auto sequence = file->leaseSequence();
    co_await file->io().done(Which::WRITES);  // V1
    moved = file->leaseSequence() != sequence;
  }
  KJ_IF_MAYBE(response, applied.response) {
    // None: another session has the file.
    if (response->hasAttr() && !files_.hasStalePages() && !moved) {
      auto version = fromWire(response->getAttr().getDataVersion());
      auto told =
          co_await deliver(metadata_.attrOf(response->getAttr()), version, asked, AttrPurpose::OWN);
      if (told.ok()) noteAttributes(*told);
      if (told.err() != Errno::STALE) co_return kj::mv(told);
    }
  }
  auto answer = co_await get(ino, AttrPurpose::OWN);
  co_return kj::mv(answer);
}

kj::Maybe<Attr> Attributes::cached(InodeId ino) {
  auto known = cache_.attributes(ino);
  if (known == nullptr) return nullptr;
  auto& kept = KJ_ASSERT_NONNULL(known);
  auto attr = metadata_.attrOf(kept);
  KJ_IF_MAYBE(file, files_.find(ino)) {
    auto& cache = file->kernel().cache();
    bool same = file->held()
                    ? file->kernelKnowsSize() && (!file->isOpen() || !files_.hasKernel() ||
                                                  file->kernel().view().size().isExact())
                    : !file->isOpen() &&
                          (!cache.present || cache.version == fromWire(kept.getDataVersion()));
    if (!isSettled(*file) || !same) return nullptr;
    if (file->held()) {
      attr.size = file->map().size();
      file->contents().putInto(attr);
    }
  }
  return kj::mv(attr);
}

bool Attributes::kernelPagesAreCurrent(File& file) {
  if (!isSettled(file) || files_.hasStalePages()) return false;
  if (file.held()) return session_.leaseValid() && file.kernelKnowsSize();
  KJ_IF_MAYBE(known, cache_.attributes(file.ino())) {
    return file.kernel().cache().version == fromWire(known->getDataVersion()) &&
           file.kernel().view().size().is(known->getSize());
  }
  return false;
}

uint64_t Attributes::timeoutMs(Attr& attr) {
  accesses_.addPending(attr);
  // Without a lease the first stat must come here, so that later changes wait for the time that it shows (M11).
  if (accesses_.pending(attr.ino) && !accesses_.isShown(attr.ino) &&
      !directoryLeases_.isExclusive(attr.ino))
    return 0;
  if (attr.kind != schema::Kind::DIRECTORY) {
    bool own = false,
         asks = (attr.mode & (kSetUid | kSetGid)) != 0;  // a write takes them away here
    asks |= attr.kind == schema::Kind::SYMLINK && accesses_.due(attr.ino);
    KJ_IF_MAYBE(file, files_.find(attr.ino)) {
      own = file->held() && !file->lease().recalled();
      asks |= file->isOpen() && accesses_.due(attr.ino);
      asks |= file->isSuspended() || (!file->isOpen() && !file->io().allAnswered());
    }
    if (asks || (!own && !cache_.isAttributes(attr.ino, attr.ctime))) return 0;
    return kernel_.fileTimeouts().give(attr.ino, attr.mode, attr.uid, attr.gid,
                                       cache_.rightEndsMs());
  }
  KJ_IF_MAYBE(told, cache_.tellKernel(attr.ino)) {
    attr = metadata_.attrOf(told->attributes);
    accesses_.addPending(attr);
    return told->timeoutMs;
  }
  return 0;
}

void Attributes::noteAttributes(const Attr& told) {
  accesses_.seen(told);
  KJ_IF_MAYBE(file, files_.find(told.ino)) file->cacheAttr(told);
}

}  // namespace dfs
