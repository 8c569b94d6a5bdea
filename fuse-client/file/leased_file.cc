#include "fuse-client/file/leased_file.h"

#include "fuse-client/file/rows.h"

namespace dfs {

LeasedFile::LeasedFile(File& file, kj::Own<LeaseUse> use, Mutations& mutations,
                       MetadataClient& metadata, FileTable& files, Flusher& flusher)
    : LeaseGuard(file, kj::mv(use)),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      flusher_(flusher) {}

LeasedFile LeasedFile::share() {
  KJ_REQUIRE(valid(), "a lost lease cannot be shared", file_->ino());
  return {*file_, file_->lease().use(), mutations_, metadata_, files_, flusher_};
}

bool LeasedFile::valid() const {
  return holdsLease() && (source_ == nullptr || source_->valid());
}

// --- locks ---

kj::Promise<Errno> LeasedFile::lock(Mode mode, uint64_t onlyEra) {
  KJ_REQUIRE(ioLock_.get() == nullptr && commitLock_.get() == nullptr, "lock order");
  if (mode == Mode::EXCLUSIVE) files_.window().hurry();  // batched writes hold the lock
  auto locked = mode == Mode::EXCLUSIVE ? file_->ops_.alone() : file_->ops_.shared();
  return locked.then([this, onlyEra](kj::Own<FifoLock::Hold>&& hold) {
    ioLock_ = kj::mv(hold);
    return onlyEra == 0 || onlyEra == file_->lease().era() ? status() : Errno::IO;
  });
}

kj::Promise<Errno> LeasedFile::lockCommits() {
  KJ_REQUIRE(commitLock_.get() == nullptr, "lock order");
  return file_->publishing_.alone().then([this](kj::Own<FifoLock::Hold>&& hold) {
    commitLock_ = kj::mv(hold);
    return status();
  });
}

kj::Promise<Errno> LeasedFile::lockForClone(LeasedFile& source, uint64_t onlyEra) {
  if (&source != this) source_ = &source;
  return wait(lockBoth(source, onlyEra));
}

Task<Errno> LeasedFile::lockBoth(LeasedFile& other, uint64_t onlyEra) {
  auto* low = this;
  auto* high = &other;
  if (high->file_->ino() < low->file_->ino()) std::swap(low, high);
  auto err = co_await low->lock(Mode::EXCLUSIVE, onlyEra);
  if (err == Errno::OK && high != low) err = co_await high->lock(Mode::EXCLUSIVE, onlyEra);
  if (err == Errno::OK) err = co_await low->lockCommits();
  if (err == Errno::OK && high != low) err = co_await high->lockCommits();
  co_return err;
}

kj::Promise<Outcome<kj::Own<FifoLock::Hold>>> LeasedFile::lockBlock(uint64_t index) {
  using Result = Outcome<kj::Own<FifoLock::Hold>>;
  KJ_REQUIRE(commitLock_.get() == nullptr, "lock order");
  return file_->blockLock(index).alone().then([this](kj::Own<FifoLock::Hold>&& hold) {
    return valid() ? Result(kj::mv(hold)) : Result(Errno::IO);
  });
}

void LeasedFile::unlock() {
  commitLock_ = nullptr;
  ioLock_ = nullptr;
}

// --- steps of a change ---

void LeasedFile::beginChange(Growth* growth) {
  ++file_->changes_;
  if (growth != nullptr) growth->goesOn(*file_);
}

kj::Promise<Errno> LeasedFile::loadRows(uint64_t first, uint64_t last) {
  return wait(ensureRows(metadata_, kj::addRef(*file_), first, last));
}

kj::Promise<Errno> LeasedFile::zeroGap(uint64_t oldEnd, uint64_t newEnd) {
  return wait(file_->kernel().zeroTail(oldEnd, newEnd));
}

kj::Promise<Errno> LeasedFile::commit() {
  if (!valid()) return Errno::IO;
  return wait(flusher_.publishNow(kj::addRef(*file_), commitLock_.get() == nullptr));
}

kj::Promise<Errno> LeasedFile::sync(bool dataOnly) {
  KJ_REQUIRE(ioLock_.get() == nullptr && commitLock_.get() == nullptr, "lock order");
  if (!valid()) return Errno::IO;
  if (dataOnly && flusher_.mayLeaveMetadata(*file_))
    return wait(flusher_.saveInPlace(kj::addRef(*file_)));
  return wait(flusher_.publish(kj::addRef(*file_)));
}

// --- local changes ---

Contents& LeasedFile::contents() {
  KJ_REQUIRE(valid(), "a file is changed without its lease", file_->ino());
  return file_->contents_;
}

void LeasedFile::markDirty() {
  contents().written(metadata_.clock().bootMs());
  files_.noteWriting(*file_);
}

void LeasedFile::updateMtime(bool append) {
  contents().modified(files_.nextMtime(*file_), metadata_.clock().bootMs(), append);
  files_.noteWriting(*file_);
}

void LeasedFile::restoreMtime(const Time& mtime) {
  contents().modified(mtime, metadata_.clock().bootMs());
}

void LeasedFile::addCharge(QuotaCharge charge) {
  if (charge.isEmpty()) return;
  contents().addCharge(kj::mv(charge));
  markDirty();
}

void LeasedFile::addUnsynced(Written written, uint64_t storeWritesBefore) {
  contents().addWritten(kj::mv(written), storeWritesBefore);
}

void LeasedFile::replaceBlock(BlockId unshared) {
  if (unshared.value != 0) contents().addReplaced(unshared);
}

void LeasedFile::blockWritten(uint64_t index, BlockId block, const BlockUpdate& change) {
  auto filled = unitsTouchedBy(change.allocate), punched = unitsCoveredBy(change.hole);
  for (auto span : change.spans) {
    if (change.punch) {
      punched |= unitsCoveredBy(span);
    } else {
      filled |= unitsTouchedBy(span);
    }
  }
  contents().map().written(index, block, change.end(), filled, punched);
  markDirty();
}

void LeasedFile::moveFirstBlock(BlockId copy, uint64_t epoch) {
  if (contents().isProvisional()) {
    contents().abandonProvisional(epoch);
  } else {
    replaceBlock(map().blockOf(0));  // a commit has taken it meanwhile
  }
  blockWritten(0, copy, {});
}

void LeasedFile::shortenBlock(uint64_t index, uint32_t end) {
  contents().map().cut(index, end);
}

kj::Own<WriteJournal::Entry> LeasedFile::addToJournal(JournalBudget& budget, FileChange change) {
  WriteJournal::Stamp stamp{file_->ino(), contents().mtime(), metadata_.clock().bootMs()};
  auto entry = contents().journal().add(budget, kj::mv(change), stamp);
  files_.record(*file_);
  return entry;
}

void LeasedFile::completeInJournal(WriteJournal::Entry& entry) {
  contents().journal().complete(entry);
  markDirty();  // so that a commit follows and trims the journal
}

// --- changes by a command ---

void LeasedFile::takeResult(const Applied& applied) {
  KJ_IF_MAYBE(results, applied.response) {
    if (results->hasAttr()) file_->takeResult(results->getAttr());
  }
  contents().discardMtime();
  file_->touch();
}

kj::Promise<Outcome<uint64_t>> LeasedFile::resize(uint64_t size, Mutations::Fill setattr,
                                                  uint64_t onlyEra) {
  kj::Maybe<uint64_t> era;
  // In a later session another call could acquire the lease first, and keep the old block map.
  if (valid()) era = file_->lease().era();
  if (onlyEra != 0) era = onlyEra;
  auto sent = mutations_.apply(kj::mv(setattr), era);
  return sent.then([this, size, onlyEra](Applied&& applied) -> Outcome<uint64_t> {
    if (applied.skipped && onlyEra == 0) return Errno::NOT_LIVE;
    if (applied.err != Errno::OK) return applied.err;
    if (!valid()) return size;
    auto oldSize = map().size();
    contents().resized(size);
    if (size == 0) file_->errors().discarded();
    takeResult(applied);
    return oldSize;
  });
}

kj::Promise<Errno> LeasedFile::removeBlocks(uint64_t first, uint64_t end) {
  return wait(sendPunches(first, end));
}

Task<Errno> LeasedFile::sendPunches(uint64_t first, uint64_t end) {
  auto mtime = contents().mtime();
  auto fill = [&](schema::Command::Builder command) {
    auto punch = command.getDo().initPunch();
    punch.setIno(file_->ino().value);
    punch.setFirst(first);
    punch.setEnd(end);
    toWire(mtime, punch.initMtime());
  };
  for (bool more = true; more;) {
    auto applied = co_await mutations_.apply(fill, file_->lease().era());
    if (!valid()) co_return Errno::IO;
    if (applied.err != Errno::OK) co_return applied.err;
    more = false;
    KJ_IF_MAYBE(response, applied.response) more = response->getOutcome().getCount() != 0;
    if (!more) contents().map().punch(first, end);
    takeResult(applied);
  }
  co_return Errno::OK;
}

kj::Promise<Errno> LeasedFile::cloneBlocks(CloneSource from, uint64_t fromFirst, uint64_t count,
                                           uint64_t toFirst, uint64_t minSize) {
  if (!valid()) return Errno::IO;
  auto fill = [&](schema::Command::Builder command) {
    auto clone = command.getDo().initClone();
    clone.setFrom(from.ino.value);
    clone.setFromFirst(fromFirst);
    clone.setCount(count);
    clone.setTo(file_->ino().value);
    clone.setToFirst(toFirst);
    clone.setSize(minSize);
    clone.setSnapshot(from.snapshot);
    clone.setAnyPool(from.anyPool);
    toWire(files_.nextMtime(*file_), clone.initMtime());
  };
  return mutations_.apply(fill, file_->lease().era()).then([=, this](Applied&& applied) {
    if (!valid()) return Errno::IO;
    if (applied.err != Errno::OK) return applied.err;
    contents().map().clone(from.map, fromFirst, count, toFirst, minSize);
    if (from.leased != nullptr) from.leased->contents().map().share(fromFirst, count);
    contents().publishedPart(map().size());
    contents().setMetadataDurable(false);
    takeResult(applied);
    return Errno::OK;
  });
}

kj::Promise<Errno> LeasedFile::relocateBlocks(std::map<uint64_t, BlockId> copies) {
  if (!valid()) return Errno::IO;
  auto fill = [&](schema::Command::Builder command) {
    auto publish = command.getDo().initPublish();
    publish.setIno(file_->ino().value);
    publish.setSize(map().size());
    publish.setTellsHoles(true);
    publish.setRelocates(true);
    auto list = publish.initRows(copies.size());
    uint32_t at = 0;
    for (auto [index, block] : copies) {
      const auto& old = map().rows().at(index);
      toWire(index, {block, old.end, false, old.holes}, list[at++]);
    }
  };
  auto sent = mutations_.apply(fill, file_->lease().era());
  return sent.then([this, copies = kj::mv(copies)](Applied&& applied) {
    if (!valid()) return Errno::IO;
    if (applied.err != Errno::OK) return applied.err;
    for (auto [index, block] : copies) contents().map().relocate(index, block);
    contents().setMetadataDurable(false);
    takeResult(applied);
    return Errno::OK;
  });
}

}  // namespace dfs
