#include "tests/sim/kernel_model.h"

namespace dfs {
namespace {
constexpr uint64_t kNamesLateMsMax = 20;  // from the answer to where its timeout begins
}

kj::Promise<void> KernelModel::turn(uint64_t usMax) {
  auto now = time_.timer.now();
  lastTurn_ = (lastTurn_ < now ? now : lastTurn_) + random_.between(5, usMax) * kj::MICROSECONDS;
  return time_.timer.atTime(lastTurn_);
}

// --- regular files ---

InodeModel& KernelModel::inode(InodeId ino) {
  auto& file = files_[ino];
  if (file.get() == nullptr) file = kj::refcounted<InodeModel>(traits_, ino);
  return *file;
}

Task<void> KernelModel::onThread(InodeId ino, kj::Function<kj::Promise<void>(InodeModel&)> call) {
  if (!files_.contains(ino)) co_return;
  auto file = kj::addRef(inode(ino));
  co_await traits_.scheduled();
  co_await call(*file);
  co_await traits_.scheduled();
}

kj::Promise<void> KernelModel::dropPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  return onThread(ino, [=](InodeModel& file) -> kj::Promise<void> {
    file.invalidateAttributes();
    return file.invalidate(offset, bytes == 0 ? UINT64_MAX : offset + bytes);
  });
}

kj::Promise<void> KernelModel::dropUnlockedPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  return onThread(ino, [=, this](InodeModel& file) -> kj::Promise<void> {
    file.invalidateAttributes();
    blocked_.add(file.invalidate(offset, offset + bytes));
    return kj::READY_NOW;
  });
}

kj::Promise<void> KernelModel::storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) {
  return onThread(ino, [offset, data = kj::mv(data)](InodeModel& file) -> kj::Promise<void> {
    file.store(offset, offset + data.size(), data);
    return kj::READY_NOW;
  });
}

kj::Promise<void> KernelModel::raiseSize(InodeId ino, uint64_t size) {
  return onThread(ino, [size](InodeModel& file) -> kj::Promise<void> {
    file.store(size - 1, size, nullptr);
    return kj::READY_NOW;
  });
}

kj::Promise<std::optional<uint64_t>> KernelModel::cachedSize(InodeId ino) {
  if (!files_.contains(ino)) return std::optional<uint64_t>();
  return traits_.scheduled().then(
      [file = kj::addRef(inode(ino))]() { return std::optional(file->size()); });
}

kj::Promise<bool> KernelModel::offerAttributes(InodeId ino, uint64_t size, kj::Maybe<Attr> others) {
  if (!files_.contains(ino)) return false;
  return inode(ino).offer(size, others);
}

void KernelModel::withdrawOffers(InodeId ino) {
  if (files_.contains(ino)) inode(ino).withdrawOffers();
}

kj::Promise<kj::Own<InodeHold>> KernelModel::lockInode(InodeId ino) {
  if (!files_.contains(ino)) return kj::Own<InodeHold>();
  using Hold = kj::Own<FifoLock::Hold>;
  return traits_.scheduled()
      .then([file = kj::addRef(inode(ino))]() mutable -> kj::Promise<Hold> { return file->lock(); })
      .then([](Hold hold) { return kj::heap<InodeHold>().attach(kj::mv(hold)); });
}

InCall KernelModel::seeking(int32_t tid) {
  if (tid == 0) return InCall::UNSEEN;
  return traits_.seeking.contains(tid) ? InCall::YES : InCall::NO;
}

void KernelModel::touched() {
  for (auto& [ino, file] : files_) file->expireAttributes();
}

void KernelModel::knows(const Attr& attr) {
  if (!files_.contains(attr.ino)) blocked_.add(inode(attr.ino).overwrite(attr));
}

Task<Outcome<std::string>> KernelModel::read(Vfs& vfs, InodeId ino, FileHandle handle,
                                             uint64_t offset, uint32_t bytes) {
  return inode(ino).read({vfs, handle}, offset, bytes);
}

Task<Outcome<uint32_t>> KernelModel::write(Vfs& vfs, InodeId ino, FileHandle handle,
                                           uint64_t offset, std::string data, bool append) {
  return inode(ino).write({vfs, handle}, offset, kj::mv(data), append);
}

Task<Errno> KernelModel::fallocate(Vfs& vfs, InodeId ino, FileHandle handle, SpaceChange change,
                                   uint64_t offset, uint64_t bytes, bool keepSize) {
  return inode(ino).fallocate({vfs, handle}, change, offset, bytes, keepSize);
}

Task<Outcome<uint64_t>> KernelModel::copyRange(Vfs& vfs, InodeId fromIno, FileHandle from,
                                               uint64_t fromOffset, InodeId toIno, FileHandle to,
                                               uint64_t toOffset, uint64_t bytes) {
  // Linux asks for nothing past the size that it knows. The workload does, to check the whole range.
  bool isWithinSize = fromOffset + bytes <= inode(fromIno).size();
  Descriptor source{vfs, from}, target{vfs, to};
  if (isWithinSize && vfs.leaveCopyToKernel(from, bytes)) {
    auto data = co_await inode(fromIno).splice(source, fromOffset, static_cast<uint32_t>(bytes));
    if (!data.ok()) co_return data.err();
    if (data->empty()) co_return uint64_t(0);
    auto written = co_await write(vfs, toIno, to, toOffset, kj::mv(*data), false);
    if (!written.ok()) co_return written.err();
    co_return uint64_t(*written);
  }
  co_return co_await inode(toIno).copyFrom(target, from, fromOffset, toOffset, bytes);
}

Task<Outcome<Attr>> KernelModel::walk(Vfs& vfs, std::vector<std::string> names) {
  auto at = co_await directory(vfs, kRootInode);
  for (auto& name : names) {
    if (!at.ok()) break;
    at = co_await lookup(vfs, at->ino, name);
  }
  if (at.ok() && at->kind == schema::Kind::DIRECTORY) at = co_await directory(vfs, at->ino);
  co_return kj::mv(at);
}

// --- directories ---

Task<Outcome<Attr>> KernelModel::directory(Vfs& vfs, InodeId ino) {
  takeThoseLate();
  auto known = directories_.find(ino);
  if (known != directories_.end() && time_.nowNs() < known->second.untilNs) {
    ++unasked_;
    co_return Attr(known->second.attr);
  }
  auto asked = changes_;
  auto attr = co_await vfs.getattr(ino);
  if (attr.ok()) answered(vfs, *attr, asked);
  co_return kj::mv(attr);
}


void KernelModel::answered(Vfs& vfs, Attr& attr, uint64_t asked) {
  auto timeoutMs = vfs.timeoutMs(attr);
  if (timeoutMs > 0) vfs.timeoutGiven(attr.ino);
  if (attr.kind != schema::Kind::DIRECTORY) {
    blocked_.add(inode(attr.ino).accept(attr, timeoutMs, asked));
    return;
  }
  Answer answer{attr, timeoutMs, asked};
  if (random_.chance(latePercent_)) late_.emplace(time_.nowNs() + random_.below(lateMsMax_ * 1'000'000), answer);
  takeDirectory(answer);
}

void KernelModel::takeDirectory(const Answer& answer) {
  auto& known = directories_[answer.attr.ino];
  if (known.version > answer.asked) return;
  known = {answer.attr, ++changes_, answer.timeoutMs == 0 ? 0 : time_.nowNs() + answer.timeoutMs * 1'000'000};
}

void KernelModel::takeThoseLate() {
  while (!late_.empty() && late_.begin()->first <= time_.nowNs()) {
    takeDirectory(late_.begin()->second);
    late_.erase(late_.begin());
  }
}

kj::Maybe<kj::Promise<bool>> KernelModel::endTimeout(InodeId directory) {
  auto end = [this, directory]() {
    takeThoseLate();
    if (files_.contains(directory)) {
      inode(directory).invalidateAttributes();
      if (!directories_.contains(directory)) return true;
    }
    auto known = directories_.find(directory);
    if (known == directories_.end()) return false;
    known->second.version = ++changes_;
    known->second.untilNs = 0;
    return true;
  };
  if (random_.chance(70) && end()) return nullptr;
  return turn(60).then(kj::mv(end));
}

// --- names ---

kj::Promise<void> KernelModel::endNames(InodeId directory, std::vector<std::string> names) {
  // Now and then a program's call holds the directory for as long as a timeout can last.
  auto waits = random_.chance(95) ? turn(60) : kj::Promise<void>(time_.timer.afterDelay(random_.below(2000) * kj::MILLISECONDS));
  return waits.then([this, directory, names = kj::mv(names)]() {
    for (auto& name : names) {
      auto known = names_.find({directory, name});
      bool taken = known != names_.end() && known->second.takenNs <= time_.nowNs();
      if (taken) known->second.untilNs = 0;
    }
  });
}

Task<Outcome<Attr>> KernelModel::lookup(Vfs& vfs, InodeId parent, std::string name) {
  auto asked = changes_;
  auto known = names_[{parent, name}];
  if (time_.nowNs() < known.untilNs) {
    ++namesUnasked_;
    if (!known.ino) co_return Errno::NO_ENT;
    kj::Promise<Outcome<Attr>> answer =
        known.directory ? directory(vfs, known.ino) : inode(known.ino).stat({vfs, 0});
    auto attr = co_await kj::mv(answer);
    if (attr.err() != Errno::STALE) co_return kj::mv(attr);
    asked = changes_;  // it walks anew then, and asks for each name
  }
  auto found = co_await vfs.lookup(parent, name);
  if (found.ok() || found.err() == Errno::NO_ENT) {
    Name told;
    if (found.ok()) told = {found->ino, found->kind == schema::Kind::DIRECTORY};
    auto timeoutMs = vfs.nameTimeoutMs(parent, name, told.ino, true);
    if (timeoutMs > 0) vfs.nameTimeoutGiven(0);
    auto lateNs = random_.chance(latePercent_) ? random_.below(kNamesLateMsMax * 1'000'000) : 0;
    told.takenNs = time_.nowNs() + lateNs;
    told.untilNs = timeoutMs == 0 ? 0 : told.takenNs + timeoutMs * 1'000'000;
    names_[{parent, name}] = told;
  }
  if (!found.ok()) co_return kj::mv(found);
  counted(found->ino);
  answered(vfs, *found, asked);
  co_return kj::mv(found);
}

void KernelModel::renamed(Place source, Place target, bool exchanged) {
  touched();
  auto moved = names_[source], other = names_[target];
  names_[target] = moved;
  names_[source] = exchanged ? other : Name();
}

void KernelModel::counted(InodeId ino) {
  ++lookups_[ino];
  inode(ino);  // drops are for inodes that the kernel has
}

void KernelModel::unhold(InodeId ino) {
  auto found = holds_.find(ino);
  if (found != holds_.end() && --found->second == 0) holds_.erase(found);
}

void KernelModel::forgetAll(Vfs& vfs) {
  names_.clear();
  touched();
  auto known = kj::mv(lookups_);
  lookups_.clear();
  for (auto& [ino, count] : known) {
    if (holds_.count(ino) != 0) {
      lookups_[ino] = count;
    } else {
      files_.erase(ino);
      directories_.erase(ino);
      std::erase_if(late_, [gone = ino](auto& one) { return one.second.attr.ino == gone; });
      vfs.forget(ino, count);
    }
  }
}

}  // namespace dfs
