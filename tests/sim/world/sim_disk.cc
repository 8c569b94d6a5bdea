#include "tests/sim/world/sim_disk.h"

#include "tests/sim/world/memory_kv.h"
#include "tests/sim/world/sim_file.h"

#include <set>
#include <utility>

namespace dfs {

SimDisk::SimDisk(VirtualTime& time, SimRandom& random) : time_(time), random_(random) {}
SimDisk::~SimDisk() noexcept(false) {}

kj::Promise<void> SimDisk::delay() {
  if (onStep_) onStep_();
  return time_.timer.afterDelay(random_.between(delayUs_[0], delayUs_[1]) * kj::MICROSECONDS);
}

kj::Promise<void> SimDisk::syncDelay() {
  if (onStep_) onStep_();
  ++syncs_;
  return time_.timer.afterDelay(random_.between(syncDelayUs_[0], syncDelayUs_[1]) *
                                kj::MICROSECONDS);
}

void SimDisk::setDelayUs(uint64_t low, uint64_t high, uint64_t syncLow, uint64_t syncHigh) {
  delayUs_[0] = low;
  delayUs_[1] = high;
  syncDelayUs_[0] = syncLow;
  syncDelayUs_[1] = syncHigh;
}

void SimDisk::rename(std::function<void(Names&)> change) {
  change(names_);
  unsyncedSteps_.push_back(kj::mv(change));
}

void SimDisk::powerCut() {
  putBack(copy());
  memory_.clear();
  faults_->lies = false;
}

void SimDisk::dropCaches() {
  for (auto& [name, file] : names_) {
    file->endSync(file->beginSync(), faults_->lies);
    file->evictCleanPages();
    file->hasUnreportedError = false;
  }
  flushNames(unsyncedSteps_.size());
  memory_.clear();
}

void SimDisk::evictCleanPages() {
  for (auto& [name, file] : names_) file->evictCleanPages();
}

void SimDisk::failWriteBack(std::string_view pathPart) {
  for (auto& [name, file] : names_) {
    if (name.find(pathPart) == std::string::npos || !file->isDirty()) continue;
    file->failWriteBack(random_);
    file->hasUnreportedError = true;
    ++faults_->failed;
  }
}

void SimDisk::setLiesAboutFlushes(bool on) {
  faults_->lies = on;
  if (on) return;
  for (auto& [name, file] : names_) file->drainDriveCache();
  for (auto& [name, kv] : kvs_) kv->undo.clear();
  flushNames(std::exchange(confirmedSteps_, 0));
}

void SimDisk::flushNames(size_t steps) {
  if (faults_->lies) {
    confirmedSteps_ = kj::max(confirmedSteps_, steps);
    return;
  }
  for (size_t i = 0; i < steps; ++i) unsyncedSteps_[i](durableNames_);
  unsyncedSteps_.erase(unsyncedSteps_.begin(), unsyncedSteps_.begin() + steps);
}

SimDisk::Copy SimDisk::copy() {
  Copy left;
  auto names = durableNames_;
  size_t kept = random_.below(unsyncedSteps_.size() + 1);
  for (size_t i = 0; i < kept; ++i) unsyncedSteps_[i](names);
  std::map<SimFile*, std::shared_ptr<SimFile>> done;
  for (auto& [name, file] : names) {
    auto& own = done[file.get()];
    if (!own) {
      own = std::make_shared<SimFile>(*file);
      own->powerCut(random_);
    }
    left.files[name] = own;
  }
  for (auto& [name, kv] : kvs_) {
    left.kvs[name] = std::make_shared<MemoryKvState>(*kv);
    left.kvs[name]->powerCut(random_);
    left.kvs[name]->open = false;
  }
  return left;
}

SimDisk::Copy SimDisk::copyAfterFailedFlush() {
  Copy left{{}, {}, memory_};
  for (auto& [name, file] : names_) {
    auto& own = left.files[name] = std::make_shared<SimFile>(*file);
    if (!own->isDirty() || random_.chance(25)) continue;
    own->failWriteBack(random_);
    own->hasUnreportedError = random_.chance(50);
  }
  for (auto& [name, kv] : kvs_) {
    left.kvs[name] = std::make_shared<MemoryKvState>(*kv);
    left.kvs[name]->open = false;
  }
  return left;
}

void SimDisk::putBack(const Copy& copy) {
  if (copy.memory) memory_ = *copy.memory;
  // Copied, so that it can be put back again.
  std::map<SimFile*, std::shared_ptr<SimFile>> done;
  names_.clear();
  for (auto& [name, file] : copy.files) {
    auto& own = done[file.get()];
    if (!own) own = std::make_shared<SimFile>(*file);
    names_[name] = own;
  }
  durableNames_ = names_;
  unsyncedSteps_.clear();
  confirmedSteps_ = 0;
  kvs_.clear();
  for (auto& [name, kv] : copy.kvs) kvs_[name] = std::make_shared<MemoryKvState>(*kv);
}

void SimDisk::putBack(const std::string& path, const SimFile& file) {
  durableNames_[path] = names_[path] = std::make_shared<SimFile>(file);
}

bool SimDisk::flipBit(const std::string& path, uint64_t offset, uint8_t bit) {
  auto found = names_.find(path);
  return found != names_.end() && found->second->flip(offset, bit);
}

bool SimDisk::damage(const std::string& path, uint64_t offset, Damage kind) {
  auto found = names_.find(path);
  if (found == names_.end() || offset >= found->second->size) return false;
  auto& file = *found->second;
  switch (kind) {
    case Damage::FLIPPED_BIT:
      return file.flip(offset, random_.below(8));
    case Damage::ZEROED:
    case Damage::STALE:
      file.revert(offset, kind == Damage::ZEROED);
      break;
    case Damage::UNREADABLE:
      file.makeUnreadable(offset);
      break;
    case Damage::TRUNCATED:
      file.truncate(offset);
      file.endSync(file.beginSync());
      break;
    case Damage::DELETED:
      durableNames_.erase(path);
      rename([path](Names& names) { names.erase(path); });
      break;
  }
  return true;
}

std::vector<uint64_t> SimDisk::writtenSectors(const std::string& path) {
  return names_.at(path)->writtenPages();
}

std::vector<std::string> SimDisk::files() {
  std::vector<std::string> all;
  for (auto& [name, file] : names_) {
    if (!name.ends_with("/")) all.push_back(name);
  }
  return all;
}

kj::Array<kj::byte> SimDisk::contents(const std::string& path) {
  auto found = names_.find(path);
  if (found == names_.end()) return nullptr;
  auto bytes = kj::heapArray<kj::byte>(found->second->size);
  found->second->read(0, bytes);
  return bytes;
}

void SimDisk::refuseCommits(bool on) {
  for (auto& [name, kv] : kvs_) kv->full = on;
}

uint64_t SimDisk::usedBytes(std::string_view pathPart) {
  uint64_t used = pathPart.empty() ? ballast_ : 0;
  std::set<SimFile*> seen;
  for (auto& [name, file] : names_) {
    if (name.find(pathPart) == std::string::npos) continue;
    if (seen.insert(file.get()).second) used += file->taken();
  }
  return used;
}

struct SimDisk::Op final : public kj::Refcounted {
  // A write that its process has begun. It takes effect when its time is over; if the process dies
  // before, any prefix of it does.
  Op(SimRandom& random, std::shared_ptr<SimFile> file, uint64_t offset, kj::Array<kj::byte> data)
      : random(random), file(kj::mv(file)), offset(offset), data(kj::mv(data)) {}
  ~Op() noexcept(false) {
    if (done) return;
    size_t part = random.below(data.size() + 1);
    if (part > 0) file->write(offset, data.slice(0, part));
  }
  SimRandom& random;
  std::shared_ptr<SimFile> file;
  uint64_t offset;
  kj::Array<kj::byte> data;
  bool done = false;
};

class SimDiskFile final : public DiskFile {
 public:
  SimDiskFile(SimDisk& disk, std::shared_ptr<SimFile> file) : disk_(disk), file_(kj::mv(file)) {}

  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    disk_.bytesRead_ += into.size();
    ++disk_.reads_;
    return disk_.delay().then(
        [file = file_, offset, into]() { return readOf(*file, offset, into); });
  }

  Outcome<size_t> readNow(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    ++disk_.blockingReads_;
    return readOf(*file_, offset, into);
  }

  kj::Promise<Errno> write(uint64_t offset, Bytes data) override {
    auto needs = disk_.copiesOnWrite_ ? data.size() : file_->wouldTake(offset, data.size());
    if (disk_.usedBytes() + needs > disk_.capacity_) {
      return disk_.delay().then([]() { return Errno::NO_SPACE; });
    }
    if (!file_->isWritable(offset, data.size())) return Errno::IO;
    file_->reserve(offset, data.size());
    disk_.bytesWritten_ += data.size();
    auto op = kj::refcounted<SimDisk::Op>(disk_.random_, file_, offset, kj::heapArray(data));
    auto& o = *op;
    auto written = disk_.delay().then([&o]() {
      o.file->write(o.offset, o.data);
      o.done = true;
      return Errno::OK;
    });
    return written.attach(kj::mv(op));
  }

  kj::Promise<Errno> sync() override {
    if (disk_.failSyncs_) return Errno::IO;
    // The error is used up at once: a process that is killed during the delay takes it along.
    bool fails = disk_.faults_->takeFailure();
    if (fails) file_->failWriteBack(disk_.random_);
    fails = std::exchange(file_->hasUnreportedError, false) || fails;
    auto state = file_->beginSync();
    return disk_.syncDelay().then(
        [faults = disk_.faults_, file = file_, state = kj::mv(state), fails]() {
          file->endSync(state, faults->lies);
          return fails ? Errno::IO : Errno::OK;
        });
  }

  kj::Promise<void> evictCleanPages() override {
    file_->evictCleanPages();
    return kj::READY_NOW;
  }

  kj::Promise<Errno> allocate(uint64_t offset, uint64_t bytes) override {
    if (disk_.usedBytes() + file_->wouldTake(offset, bytes) > disk_.capacity_) {
      return disk_.delay().then([]() { return Errno::NO_SPACE; });
    }
    file_->reserve(offset, bytes);
    return disk_.delay().then([file = file_, offset, bytes]() {
      file->size = kj::max(file->size, offset + bytes);
      return Errno::OK;
    });
  }

  kj::Promise<Errno> punch(uint64_t offset, uint64_t bytes) override {
    if (!disk_.punches_) return Errno::NOT_SUP;
    ++disk_.punchCount_;
    return disk_.delay().then([file = file_, offset, bytes]() {
      file->zero(offset, bytes);
      file->release(offset, bytes);
      return Errno::OK;
    });
  }

  kj::Promise<Errno> truncate(uint64_t bytes) override {
    return disk_.delay().then([file = file_, bytes]() {
      file->truncate(bytes);
      return Errno::OK;
    });
  }

  uint64_t size() override { return file_->size; }

  kj::Promise<Outcome<uint64_t>> allocatedBytes() override {
    auto bytes = disk_.hidesSpace_ ? 0 : file_->taken();  // may be outdated when it arrives
    return disk_.delay().then([bytes]() { return Outcome<uint64_t>(bytes); });
  }

 private:
  static Outcome<size_t> readOf(const SimFile& file, uint64_t offset, kj::ArrayPtr<kj::byte> into) {
    if (!file.isReadable(offset, into.size())) return Errno::IO;
    return file.read(offset, into);
  }

  SimDisk& disk_;
  std::shared_ptr<SimFile> file_;
  std::shared_ptr<char> open_ = disk_.openFiles_;
};

class SimSinceCell final : public SinceCell {
 public:
  SimSinceCell(SimDisk& disk, Uuid store) : disk_(disk), store_(store) {}
  uint64_t since() override {
    return disk_.memory_.count(store_) ? disk_.memory_[store_].since : 0;
  }
  uint64_t sequence() override {
    return disk_.memory_.count(store_) ? disk_.memory_[store_].sequence : 0;
  }
  void reset(uint64_t since) override { disk_.memory_[store_] = {since, 0}; }
  void setSequence(uint64_t sequence) override { disk_.memory_[store_].sequence = sequence; }
  Synced synced() override {
    return disk_.memory_.count(store_) ? disk_.memory_[store_].synced : Synced();
  }
  void setSynced(Synced synced) override { disk_.memory_[store_].synced = synced; }
  void forget() override { disk_.memory_.erase(store_); }

 private:
  SimDisk& disk_;
  const Uuid store_;
};

class SimDirectory final : public Disk {
  // Directories are entries whose path ends in '/'.
 public:
  SimDirectory(SimDisk& disk, std::string root) : disk_(disk), root_(kj::mv(root) + "/") {}

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    if (size_t(disk_.openFiles_.use_count()) > disk_.openFilesMax_.second)
      return Outcome<kj::Own<DiskFile>>(Errno::OVERLOADED);
    auto path = pathOf(name);
    if (path == disk_.badInode_) return Outcome<kj::Own<DiskFile>>(Errno::IO);
    auto found = disk_.names_.find(path);
    bool there = found != disk_.names_.end();
    if (!there && mode == OpenMode::MUST_EXIST) return Outcome<kj::Own<DiskFile>>(Errno::NO_ENT);
    if (there && mode == OpenMode::CREATE_NEW) return Outcome<kj::Own<DiskFile>>(Errno::EXIST);
    if (!there) {
      auto slash = path.rfind('/');
      auto parent = path.substr(0, slash + 1);
      if (parent != root_ && disk_.names_.count(parent) == 0) {
        return Outcome<kj::Own<DiskFile>>(Errno::NO_ENT);
      }
      auto file = std::make_shared<SimFile>();
      disk_.rename([path, file](SimDisk::Names& names) { names[path] = file; });
    }
    auto file = disk_.names_.at(path);
    return disk_.delay().then([this, file]() -> Outcome<kj::Own<DiskFile>> {
      return kj::Own<DiskFile>(kj::heap<SimDiskFile>(disk_, file));
    });
  }

  size_t openFilesMax() override { return disk_.openFilesMax_.first; }

  kj::Promise<Errno> makeDirectory(kj::StringPtr name) override {
    auto path = pathOf(name) + "/";
    if (disk_.names_.count(path) == 0) {
      auto file = std::make_shared<SimFile>();
      disk_.rename([path, file](SimDisk::Names& names) { names[path] = file; });
    }
    return Errno::OK;
  }

  kj::Promise<Outcome<kj::Array<kj::String>>> list(kj::StringPtr directory) override {
    auto prefix = directory.size() == 0 ? root_ : pathOf(directory) + "/";
    if (prefix != root_ && disk_.names_.count(prefix) == 0) {
      return Outcome<kj::Array<kj::String>>(Errno::NO_ENT);
    }
    std::set<std::string> names;
    for (auto it = disk_.names_.lower_bound(prefix);
         it != disk_.names_.end() && it->first.starts_with(prefix); ++it) {
      auto rest = it->first.substr(prefix.size());
      if (rest.empty()) continue;
      names.insert(rest.substr(0, rest.find('/')));
    }
    auto result = kj::heapArrayBuilder<kj::String>(names.size());
    for (auto& n : names) result.add(kj::str(n));
    return Outcome<kj::Array<kj::String>>(result.finish());
  }

  kj::Promise<Errno> remove(kj::StringPtr name) override {
    auto path = pathOf(name);
    if (disk_.names_.count(path) == 0) path += "/";
    if (disk_.names_.count(path) == 0) return Errno::NO_ENT;
    disk_.rename([path](SimDisk::Names& names) { names.erase(path); });
    return disk_.delay().then([]() { return Errno::OK; });
  }

  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    auto old = pathOf(from), now = pathOf(to);
    if (disk_.names_.count(old) == 0) return Errno::NO_ENT;
    disk_.rename([old, now](SimDisk::Names& names) {
      auto found = names.find(old);
      if (found == names.end()) return;
      names[now] = found->second;
      names.erase(old);
    });
    return disk_.delay().then([]() { return Errno::OK; });
  }

  kj::Promise<Errno> syncDirectory(kj::StringPtr) override {
    if (disk_.failSyncs_ || disk_.faults_->takeFailure()) return Errno::IO;
    size_t steps = disk_.unsyncedSteps_.size();
    auto names = disk_.names_;
    return disk_.syncDelay().then([this, steps, names = kj::mv(names)]() {
      // Another sync may have been quicker: what it has made durable is no longer in the list.
      size_t now = disk_.unsyncedSteps_.size();
      disk_.flushNames(now >= steps && steps > 0 ? steps : now);
      return Errno::OK;
    });
  }

  Outcome<SpaceInfo> space() override {
    uint64_t used = disk_.usedBytes();
    return SpaceInfo{disk_.capacity_, used > disk_.capacity_ ? 0 : disk_.capacity_ - used};
  }

  kj::Promise<kj::Own<Kv>> openKv(kj::StringPtr directory) override {
    auto& state = disk_.kvs_[pathOf(directory)];
    if (!state) state = std::make_shared<MemoryKvState>();
    state->faults = disk_.faults_;
    return newMemoryKv(state, disk_.time_, disk_.random_);
  }

  kj::Promise<Errno> removeKv(kj::StringPtr directory) override {
    disk_.kvs_.erase(pathOf(directory));
    return disk_.syncDelay().then([]() { return Errno::OK; });
  }

  kj::Own<SinceCell> sinceCell(const Uuid& store) override {
    return kj::heap<SimSinceCell>(disk_, store);
  }

 private:
  std::string pathOf(kj::StringPtr name) const { return root_ + name.cStr(); }

  SimDisk& disk_;
  const std::string root_;
};

kj::Own<Disk> SimDisk::open(std::string directory) {
  return kj::heap<SimDirectory>(*this, kj::mv(directory));
}

}  // namespace dfs
