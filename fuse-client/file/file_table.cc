#include "fuse-client/file/file_table.h"

#include <fcntl.h>

namespace dfs {

File* FileTable::findActive(InodeId ino) {
  auto found = files_.find(ino);
  return found == files_.end() ? nullptr : found->second.get();
}

File* FileTable::add(InodeId ino, const CachedPages::Summary& cache) {
  auto& file = files_[ino] = kj::refcounted<File>(ino, kernel_, leases_.add(ino));
  file->lease().drop(lastEvictedDrop_);
  if (auto* view = inodes_.view(ino)) file->kernel().restore(*view, cache);
  return file.get();
}

File* FileTable::find(InodeId ino) {
  if (auto* active = findActive(ino)) return active;
  auto summary = summaries_.extract(ino.value);
  if (summary.empty()) return nullptr;
  auto* file = add(ino, summary.mapped());
  file->learnBlockBytes(inodes_.blockBytes(ino));
  return file;
}

kj::Own<File> FileTable::get(InodeId ino) {
  auto* file = find(ino);
  if (file == nullptr) file = add(ino);
  if (file->blockBytes() == 0) file->learnBlockBytes(inodes_.blockBytes(ino));
  file->touch();
  return kj::addRef(*file);
}

std::vector<File*> FileTable::all(InodeId from, InodeId to) {
  std::vector<File*> files;
  for (auto one = files_.lower_bound(from); one != files_.end() && one->first <= to; ++one) {
    files.push_back(one->second.get());
  }
  return files;
}

void FileTable::evictIfUnused(File& file) {
  if (file.held() || file.isOpen() || file.isShared() || file.errors().unreported()) return;
  auto ino = file.ino();
  auto& kernel = file.kernel();
  if (auto* view = inodes_.view(ino)) {
    if (file.errors().any()) return;
    *view = kernel.view().summary();
    if (kernel.cache().present) summaries_[ino.value] = kernel.cache();
  }
  lastEvictedDrop_ = kj::max(lastEvictedDrop_, file.lease().dropNumber());
  record(file, File::CrashRecord());
  written_.erase(ino);
  leases_.remove(ino);
  files_.erase(ino);
}

void FileTable::forgotten(InodeId ino) {
  summaries_.erase(ino.value);
  auto* file = findActive(ino);
  if (file != nullptr && !file->isOpen()) file->kernel().restore({}, {});
}

void FileTable::attributesSent(const Attr& attr) {
  if (attr.kind != schema::Kind::FILE) return;
  if (auto* file = findActive(attr.ino)) {
    file->kernel().attributesSent(attr);
  } else if (auto* summary = inodes_.view(attr.ino)) {
    KernelView view(*summary);
    view.attributesSent(attr);
    *summary = view.summary();
  }
}

// --- handles ---

uint64_t FileTable::newHandleNumber() {
  if (nextHandle_ > recordedHandles_) recordNextHandle();
  return nextHandle_++;
}

FileHandle FileTable::open(Handle handle) {
  auto number = newHandleNumber();
  handle.file->opened(number, handle.flags);
  handles_.emplace(number, kj::mv(handle));
  record(number);
  return number;
}

FileTable::Handle* FileTable::findHandle(FileHandle handle) {
  auto found = handles_.find(handle);
  return found == handles_.end() ? nullptr : &found->second;
}

bool FileTable::close(FileHandle handle) {
  auto found = handles_.find(handle);
  if (found == handles_.end()) return false;
  found->second.file->closed(handle, found->second.flags);
  handles_.erase(found);
  recorder_.erase(RecordKind::HANDLE, handle);
  return true;
}

void FileTable::closeAll(InodeId ino) {
  auto* file = findActive(ino);
  while (file != nullptr && file->isOpen()) close(*file->handles().begin());
}

std::set<FileHandle> FileTable::mappersWith(FileHandle handle) {
  auto& file = *handles_.at(handle).file;
  // All mappings share the pages, and the kernel picks any of their handles.
  auto mappers = file.handles();
  std::erase_if(mappers,
                [this](FileHandle one) { return (handles_.at(one).flags & O_ACCMODE) != O_RDWR; });
  KJ_IF_MAYBE(name, inodes_.nameOf(file.ino())) {
    // SQLite's shared memory holds no data of another mount (V11), and idle connections keep it open.
    auto isOtherEra = [&](FileHandle one) {
      return handles_.at(one).era != handles_.at(handle).era;
    };
    if (name->name.ends_with("-shm")) std::erase_if(mappers, isOtherEra);
  }
  return mappers;
}

bool FileTable::hasSeveralUsers(const File& file) const {
  if (file.openCount() < 2) return false;
  auto uid = handles_.at(*file.handles().begin()).uid;
  auto isAnothers = [&](FileHandle handle) { return handles_.at(handle).uid != uid; };
  return uid == kUnknownUid || std::ranges::any_of(file.handles(), isAnothers);
}

// --- writes ---

void FileTable::noteWriting(File& file) {
  written_.insert(file.ino());
  file.touch();
}

Time FileTable::nextMtime(File& file) {
  auto next = file.contents().nextMtime(clock_.wallTime());
  clock_.seenChange(next);  // whatever changes after it is later
  return next;
}

bool FileTable::anyUnsaved() {
  std::erase_if(written_, [this](InodeId ino) {
    auto file = findActive(ino);
    if (file == nullptr) return true;
    return !file->dirty() && !file->io().any(PendingIo::Which::WRITES) && !file->recovering() &&
           !file->errors().any();
  });
  return !written_.empty();
}

// --- leases ---

void FileTable::dropLease(File& file) {
  file.io().restartReads();  // a block read under this grant is thrown away (G3)
  file.takeContents();
  recentWrites_.forget(file.ino());
  file.lease().drop(++kernel_.ticket);
}

bool FileTable::droppedAfter(InodeId ino, uint64_t drops) {
  auto* file = findActive(ino);
  return file == nullptr ? lastEvictedDrop_ > drops : file->lease().droppedAfter(drops);
}

void FileTable::outdateSummaries() {
  for (auto& [ino, summary] : summaries_) summary.stale = true;
}

void FileTable::dropStalePages(File& file) {
  ++staleDrops_;
  ++file.stalePageDrops_;
  file.pagesGoStale_.wake();
  auto end = [this, own = kj::addRef(file)]() mutable {
    --staleDrops_;
    --own->stalePageDrops_;
    staleDropped_.wake();
  };
  kernel_.tasks.add(file.kernel().invalidatePages().attach(kj::defer(kj::mv(end))));
}

// --- remounts and crashes ---

void FileTable::record(File& file, const File::CrashRecord& now) {
  if (std::exchange(file.recorded_, now) == now) return;
  auto ino = file.ino();
  if (now == File::CrashRecord()) return recorder_.erase(RecordKind::UNSAVED_FILE, ino.value);
  auto fill = [&](schema::ClientState::UnsavedFile::Builder to) {
    to.setHasError(now.hasError);
    to.setHandlesHaveError(now.handlesHaveError);
    const auto& name = inodes_.nameOf(ino).orDefault(file.lastName());
    to.setDirectory(name.directory.value);
    to.setName(dataOf(name.name));
    if (!now.writes) return;
    const auto& [baseline, owner, mayHaveAcl] = *now.writes;
    to.setHasWrites(true);
    to.setUnlinked(now.unlinked);
    to.setMayHaveAcl(mayHaveAcl);
    to.setMode(owner.mode);
    to.setUid(owner.uid);
    to.setGid(owner.gid);
    to.setSize(baseline.size);
    to.setSentSize(baseline.sentSize);
    toWire(baseline.mtime, to.initMtime());
    toWire(baseline.ctime, to.initCtime());
    toWire(baseline.sentMtime, to.initSentMtime());
    to.setMtimeDirty(baseline.mtimeDirty);
  };
  recorder_.put<schema::ClientState::UnsavedFile>(RecordKind::UNSAVED_FILE, ino.value, fill);
}

void FileTable::record(FileHandle handle) {
  recorder_.put<schema::ClientState::Handle>(RecordKind::HANDLE, handle, [&](auto to) {
    save(handle, to);
    to.setRequest(handles_.at(handle).request);
  });
}

void FileTable::recordNextHandle() {
  constexpr uint64_t kHandlesAhead = 1024;
  recordedHandles_ = nextHandle_ + kHandlesAhead;
  recorder_.put<schema::ClientState>(RecordKind::NEXT_HANDLE, 0,
                                     [this](auto to) { to.setNextHandle(recordedHandles_); });
}

void FileTable::save(FileHandle number, schema::ClientState::Handle::Builder to) const {
  auto& handle = handles_.at(number);
  to.setNumber(number);
  to.setIno(handle.file->ino().value);
  to.setFlags(handle.flags);
  to.setDirect(handle.direct);
  to.setUid(handle.uid);
}

void FileTable::save(schema::ClientState::Builder to, uint64_t era) const {
  fillList(to.initFiles(files_.size()), files_,
           [](auto saved, auto& entry) { entry.second->save(saved); });
  fillList(to.initClosedFiles(summaries_.size()), summaries_,
           [](auto saved, auto& entry) { entry.second.save(InodeId(entry.first), saved); });
  fillList(to.initHandles(handles_.size()), handles_, [this, era](auto saved, auto& entry) {
    save(entry.first, saved);
    saved.setOutlivedSession(entry.second.era != era);
  });
  to.setNextHandle(nextHandle_);
}

void FileTable::restore(schema::ClientState::Reader from, uint64_t era) {
  for (auto saved : from.getFiles()) {
    auto* file = add(InodeId(saved.getPages().getIno()));
    file->restore(saved);
    record(*file);
    if (file->errors().any()) written_.insert(file->ino());
  }
  for (auto saved : from.getClosedFiles()) summaries_[saved.getIno()] = fromWire(saved);
  for (auto saved : from.getHandles()) {
    nextHandle_ = saved.getNumber();
    open({get(InodeId(saved.getIno())), saved.getFlags(), saved.getOutlivedSession() ? 0 : era,
          saved.getDirect(), 0, saved.getUid()});
    if ((saved.getFlags() & O_ACCMODE) != O_RDONLY)
      findActive(InodeId(saved.getIno()))->noteChanged();  // it may be
  }
  nextHandle_ = from.getNextHandle();
  recordNextHandle();
}

}  // namespace dfs
