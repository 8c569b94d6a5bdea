#include "tests/sim/kernel_model.h"

namespace dfs {
namespace {
constexpr uint64_t kPage = 4096;
constexpr uint64_t kNamesLateMsMax = 20;  // from the answer to where its timeout begins
}

kj::Promise<void> KernelModel::turn(uint64_t usMax) {
  auto now = time_.timer.now();
  lastTurn_ = (lastTurn_ < now ? now : lastTurn_) + random_.between(5, usMax) * kj::MICROSECONDS;
  return time_.timer.atTime(lastTurn_);
}

kj::Promise<void> KernelModel::dropAttributes(InodeId ino) {
  return turn(60).then([this, ino]() {
    if (pages_.count(ino) != 0) changed(pages_[ino]);
  });
}

kj::Promise<void> KernelModel::dropPages(InodeId ino, uint64_t offset, uint64_t bytes) {
  ++drops_;
  return turn(200).then([this, ino, offset, bytes]() {
    if (pages_.count(ino) == 0) return;
    changed(pages_[ino]);
    forgetRange(ino, offset, bytes);
  });
}

kj::Promise<void> KernelModel::storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) {
  return turn(200).then([this, ino, offset, stored = kj::mv(data)]() {
    if (pages_.count(ino) == 0) return;
    grown(ino, offset + stored.size());
    auto& pages = pages_[ino].pages;
    auto found = pages.find(offset / kPage);
    if (found == pages.end()) return;
    auto& page = found->second;
    page.resize(kPage, '\0');
    memcpy(&page[offset % kPage], stored.begin(), kj::min(stored.size(), kPage - offset % kPage));
  });
}

kj::Promise<void> KernelModel::raiseSize(InodeId ino, uint64_t size) {
  return turn(200).then([this, ino, size]() {
    if (pages_.count(ino) != 0 && pages_[ino].size < size) grown(ino, size);
  });
}

bool KernelModel::take(const Attr& attr, uint64_t asked) {
  auto& known = pages_[attr.ino];
  if (known.version > asked || known.extending > 0) return false;
  changed(known);
  if (known.mtime != attr.mtime || known.size != attr.size) known.pages.clear();
  known.mtime = attr.mtime;
  known.size = attr.size;
  return true;
}

void KernelModel::grown(InodeId ino, uint64_t end) {
  touched();
  auto& known = pages_[ino];
  changed(known);
  known.size = kj::max(known.size, end);
}

void KernelModel::knows(const Attr& attr) {
  touched();
  auto& known = pages_[attr.ino];
  changed(known);
  if (known.size != attr.size) known.pages.clear();
  known.size = attr.size;
}

void KernelModel::forgetRange(InodeId ino, uint64_t offset, uint64_t bytes) {
  auto found = pages_.find(ino);
  if (found == pages_.end()) return;
  auto& pages = found->second.pages;
  auto end = bytes == 0 ? pages.end() : pages.lower_bound((offset + bytes + kPage - 1) / kPage);
  pages.erase(pages.lower_bound(offset / kPage), end);
}

Task<Outcome<std::string>> KernelModel::read(Vfs& vfs, InodeId ino, FileHandle handle,
                                             uint64_t offset, uint32_t bytes) {
  auto asked = changes_;
  auto told = files_.find(ino);
  if (told == files_.end() || time_.nowNs() >= told->second.untilNs) {
    auto attr = co_await vfs.getattrToRead(ino, handle);
    if (!attr.ok()) co_return attr.err();
    if (take(*attr, asked)) answered(vfs, *attr, asked);
  }
  co_return co_await readPages(vfs, ino, handle, offset, bytes);
}

Task<Outcome<std::string>> KernelModel::readPages(Vfs& vfs, InodeId ino, FileHandle handle,
                                                  uint64_t offset, uint32_t bytes) {
  auto& known = pages_[ino];
  if (offset >= known.size || bytes == 0) co_return std::string();
  uint64_t end = kj::min(offset + bytes, known.size);
  std::string text;
  bool all = true;
  for (uint64_t page = offset / kPage; all && page * kPage < end; ++page) {
    auto found = known.pages.find(page);
    all = found != known.pages.end();
    if (all) text += found->second;
  }
  if (all) {
    text.resize(kj::min(text.size(), end - offset / kPage * kPage), '\0');
    co_return text.substr(offset % kPage);
  }
  auto from = offset / kPage * kPage;
  auto count = static_cast<uint32_t>((end + kPage - 1) / kPage * kPage - from);
  auto writes = known.writes;
  auto asked = changes_;
  auto got = co_await vfs.read(handle, from, count);
  if (!got.ok()) co_return got.err();
  std::string data(reinterpret_cast<const char*>(got->begin()), got->size());
  auto& now = pages_[ino];
  if (data.size() < count && now.version <= asked && now.size > from + data.size()) {
    changed(now);
    now.size = from + data.size();
  }
  data.resize(count, '\0');
  if (now.writes == writes) {
    for (uint64_t at = 0; at < data.size(); at += kPage) {
      now.pages[(from + at) / kPage] = data.substr(at, kPage);
    }
  }
  if (now.size <= offset) co_return std::string();
  co_return data.substr(offset - from, kj::min(end, now.size) - offset);
}

Task<Outcome<uint32_t>> KernelModel::write(Vfs& vfs, InodeId ino, FileHandle handle,
                                           uint64_t offset, std::string data, bool append) {
  auto bytes = kj::heapArray<kj::byte>(data.size());
  memcpy(bytes.begin(), data.data(), data.size());
  auto forget = [&]() {
    ++pages_[ino].writes;
    forgetRange(ino, append ? 0 : offset, append ? 0 : data.size());
  };
  if (append) offset = pages_[ino].size;
  bool extends = offset + data.size() > pages_[ino].size;
  forget();
  pages_[ino].extending += extends;
  auto done = co_await vfs.write(handle, offset, kj::mv(bytes), {.append = append}, nullptr);
  pages_[ino].extending -= extends;
  if (done.ok()) grown(ino, offset + *done);
  forget();
  co_return kj::mv(done);
}

Task<Errno> KernelModel::fallocate(Vfs& vfs, InodeId ino, FileHandle handle, SpaceChange change,
                                   uint64_t offset, uint64_t bytes, bool keepSize) {
  ++pages_[ino].writes;
  auto err = co_await vfs.fallocate(handle, change, offset, bytes, keepSize, nullptr);
  ++pages_[ino].writes;
  if (err == Errno::OK && !keepSize) grown(ino, offset + bytes);
  forgetRange(ino, offset, bytes);
  co_return err;
}

Task<Outcome<uint64_t>> KernelModel::copyRange(Vfs& vfs, InodeId fromIno, FileHandle from,
                                               uint64_t fromOffset, InodeId toIno, FileHandle to,
                                               uint64_t toOffset, uint64_t bytes) {
  // Linux asks for nothing past the size that it knows. The workload does, to check the whole range.
  bool isWithinSize = fromOffset + bytes <= pages_[fromIno].size;
  if (isWithinSize && vfs.leaveCopyToKernel(from, bytes)) {
    auto data = co_await readPages(vfs, fromIno, from, fromOffset, static_cast<uint32_t>(bytes));
    if (!data.ok()) co_return data.err();
    if (data->empty()) co_return uint64_t(0);
    auto written = co_await write(vfs, toIno, to, toOffset, kj::mv(*data), false);
    if (!written.ok()) co_return written.err();
    co_return uint64_t(*written);
  }
  ++pages_[toIno].writes;
  auto done = co_await vfs.copyRange(from, fromOffset, to, toOffset, bytes, nullptr);
  ++pages_[toIno].writes;
  if (done.ok()) grown(toIno, toOffset + *done);
  forgetRange(toIno, toOffset, bytes);
  co_return kj::mv(done);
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
    files_[attr.ino] = {attr, timeoutMs == 0 ? 0 : time_.nowNs() + timeoutMs * 1'000'000};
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
    if (files_.erase(directory) != 0) return true;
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
    auto file = files_.find(known.ino);
    if (file != files_.end() && time_.nowNs() < file->second.untilNs) co_return Attr(file->second.attr);
    kj::Promise<Outcome<Attr>> answer = known.directory ? directory(vfs, known.ino) : vfs.getattr(known.ino);
    auto attr = co_await kj::mv(answer);
    if (attr.ok() && !known.directory) take(*attr, asked);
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
  bool taken = take(*found, asked);
  if (taken || found->kind == schema::Kind::DIRECTORY) answered(vfs, *found, asked);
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
  pages_[ino];  // drops are for inodes that the kernel has
}

void KernelModel::unhold(InodeId ino) {
  auto found = holds_.find(ino);
  if (found != holds_.end() && --found->second == 0) holds_.erase(found);
}

void KernelModel::forgetAll(Vfs& vfs) {
  names_.clear();
  files_.clear();
  auto known = kj::mv(lookups_);
  lookups_.clear();
  for (auto& [ino, count] : known) {
    if (holds_.count(ino) != 0) {
      lookups_[ino] = count;
    } else {
      pages_.erase(ino);
      directories_.erase(ino);
      std::erase_if(late_, [gone = ino](auto& one) { return one.second.attr.ino == gone; });
      vfs.forget(ino, count);
    }
  }
}

}  // namespace dfs
