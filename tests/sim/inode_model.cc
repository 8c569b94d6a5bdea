#include "tests/sim/inode_model.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kModelPage = 4096;

uint64_t pagesUpTo(uint64_t end) {
  return end / kModelPage + (end % kModelPage != 0);
}

}  // namespace

kj::Promise<void> KernelTraits::scheduled() {
  auto usMax = random.chance(latePercent) ? (lateMsMax * 1000) >> random.below(10) : 50;
  return time.timer.afterDelay((1 + random.below(usMax + 1)) * kj::MICROSECONDS);
}

template <typename... Parts> void InodeModel::trace(Parts&&... parts) {
  if (kernel_.trace) kernel_.trace(kj::str("  [size ", size(), "] ", parts...));
}

// --- pages ---

InodeModel::Page& InodeModel::pageAt(uint64_t index) {
  auto& page = pages_[index];
  if (page.get() == nullptr) {
    page = kj::refcounted<Page>();
    page->data.assign(kModelPage, '?');
  }
  return *page;
}

kj::Own<InodeModel::Page> InodeModel::lockNow(Page& page) {
  KJ_ASSERT(!page.isLocked);
  page.isLocked = true;
  return kj::addRef(page).attach(kj::defer([held = kj::addRef(page)]() mutable {
    held->isLocked = false;
    held->unlocked.wake();
  }));
}

Task<void> InodeModel::sleepOn(kj::Own<Page> page) {
  co_await page->unlocked.next();
  co_await kernel_.scheduled();
}

void InodeModel::remove(uint64_t index) {
  trace("page ", index, " removed");
  pages_.extract(index).mapped()->isRemoved = true;
}

Task<void> InodeModel::invalidate(uint64_t from, uint64_t end) {
  auto self = kj::addRef(*this);
  for (auto index = from / kModelPage;; ++index) {
    auto next = pages_.lower_bound(index);
    if (next == pages_.end() || next->first >= pagesUpTo(end)) break;
    index = next->first;
    auto page = kj::addRef(*next->second);
    while (page->isLocked) co_await sleepOn(kj::addRef(*page));
    if (!page->isRemoved) remove(index);
  }
}

Task<void> InodeModel::truncatePages(uint64_t from, uint64_t end) {
  auto first = pagesUpTo(from), last = end / kModelPage;
  for (auto next = pages_.lower_bound(first); next != pages_.end() && next->first < last;) {
    auto one = next++;
    if (!one->second->isLocked) remove(one->first);
  }
  std::set<uint64_t> partial;
  if (from % kModelPage != 0) partial.insert(from / kModelPage);
  if (end % kModelPage != 0) partial.insert(last);
  for (auto index : partial) {
    while (pages_.contains(index) && pageAt(index).isLocked)
      co_await sleepOn(kj::addRef(pageAt(index)));
    if (!pages_.contains(index)) continue;
    trace("page ", index, " zeroed from ", from);
    auto start = index * kModelPage;
    auto* data = pageAt(index).data.data();
    std::fill(data + (std::max(from, start) - start), data + std::min(end - start, kModelPage), 0);
  }
  if (first < last) co_await invalidate(first * kModelPage, last * kModelPage);
}

void InodeModel::store(uint64_t offset, uint64_t end, kj::ArrayPtr<const kj::byte> data) {
  trace("STORE of ", data.size(), " up to ", end);
  if (end > size()) raiseTo(end);
  auto& page = pageAt(offset / kModelPage);
  if (page.isLocked || data.size() == 0) return;
  if (!page.isUpToDate && offset % kModelPage == 0 &&
      (data.size() == kModelPage || end == size())) {
    page.data.assign(kModelPage, '\0');
    page.isUpToDate = true;
  }
  std::copy(data.begin(), data.end(), &page.data[offset % kModelPage]);
}

// --- attributes ---

std::optional<Attr> InodeModel::validAttributes() const {
  if (kernel_.time.nowNs() >= validUntilNs_) return std::nullopt;
  return attr_;
}

void InodeModel::invalidateAttributes() {
  version_ = ++kernel_.attrVersion;
  expireAttributes();
}

void InodeModel::raiseTo(uint64_t size) {
  invalidateAttributes();
  attr_.size = std::max(attr_.size, size);
}

Task<void> InodeModel::accept(Attr attr, uint64_t timeoutMs, uint64_t asked) {
  if (version_ > asked || isSizeUnstable_) co_return;
  auto self = kj::addRef(*this);
  invalidateAttributes();
  validUntilNs_ = kernel_.time.nowNs() + timeoutMs * 1'000'000;
  trace("attributes accepted: ", attr.size);
  auto old = std::exchange(attr_, attr);
  if (old.size != attr.size) co_await truncatePages(attr.size);
  if (old.size != attr.size || old.mtime != attr.mtime) co_await invalidate();
}

Task<void> InodeModel::overwrite(Attr attr) {
  auto self = kj::addRef(*this);
  invalidateAttributes();
  auto oldSize = std::exchange(attr_, attr).size;
  if (oldSize == attr.size) co_return;
  if (oldSize < attr.size && kernel_.release != KernelTraits::LINUX_6_1)
    co_await truncatePages(oldSize, attr.size);
  co_await truncatePages(attr.size);
  co_await invalidate();
}

Task<bool> InodeModel::offer(uint64_t size, kj::Maybe<Attr> others) {
  auto self = kj::addRef(*this);
  auto withdrawals = withdrawals_;
  Attr attr = others.orDefault(attr_);
  attr.size = size;
  co_await kernel_.scheduled();
  if (withdrawals_ != withdrawals) co_return false;
  auto asked = kernel_.attrVersion;
  co_await kernel_.scheduled();
  co_await accept(attr, 0, asked);
  co_await kernel_.scheduled();
  co_return attr_.mode == attr.mode;
}

Task<kj::Own<FifoLock::Hold>> InodeModel::lock() {
  auto self = kj::addRef(*this);
  bool sleeps = !lock_.idle();
  auto hold = co_await lock_.alone();
  if (sleeps) co_await kernel_.scheduled();
  co_return hold.attach(kj::mv(self));
}

Task<Outcome<Attr>> InodeModel::stat(Descriptor fd) {
  if (auto valid = validAttributes()) co_return kj::mv(*valid);
  auto self = kj::addRef(*this);
  auto asked = kernel_.attrVersion;
  auto reply =
      fd.handle == 0 ? fd.vfs.getattr(ino_, fd.tid) : fd.vfs.getattrToRead(ino_, fd.handle, fd.tid);
  auto attr = co_await kj::mv(reply);
  if (!attr.ok()) co_return attr.err();
  auto timeoutMs = fd.vfs.timeoutMs(*attr);
  if (timeoutMs > 0) fd.vfs.timeoutGiven(ino_);
  co_await kernel_.scheduled();
  co_await accept(*attr, timeoutMs, asked);
  co_return kj::mv(attr);
}

Task<Outcome<uint64_t>> InodeModel::seekToEnd(Descriptor fd) {
  auto hold = co_await lock();
  kernel_.seeking.insert(fd.tid);
  KJ_DEFER(kernel_.seeking.erase(fd.tid));
  auto attr = co_await stat(fd);
  if (!attr.ok()) co_return attr.err();
  co_return size();
}

Task<Outcome<Attr>> InodeModel::setattr(Descriptor fd, SetAttr set) {
  auto hold = co_await lock();
  isSizeUnstable_ = set.size;
  KJ_DEFER(isSizeUnstable_ = false);
  kj::Maybe<FileHandle> handle;
  if (fd.handle != 0) handle = fd.handle;
  Caller caller;
  caller.tid = fd.tid;
  auto attr = co_await fd.vfs.setattr(ino_, set, handle, caller);
  co_await kernel_.scheduled();
  if (attr.ok()) co_await overwrite(*attr);
  co_return kj::mv(attr);
}

Task<Outcome<Vfs::Opened>> InodeModel::open(Descriptor fd, int flags) {
  auto self = kj::addRef(*this);
  auto attr = co_await stat(fd);
  if (!attr.ok()) co_return attr.err();
  auto opened = co_await fd.vfs.open(ino_, flags & ~O_TRUNC, Caller());
  co_await kernel_.scheduled();
  if (opened.ok() && !opened->keepCache) co_await invalidate();
  if (!opened.ok() || (flags & O_TRUNC) == 0) co_return kj::mv(opened);
  SetAttr empty;
  empty.size = true;
  attr = co_await setattr(fd, empty);
  if (attr.ok()) co_return kj::mv(opened);
  co_await fd.vfs.release(opened->handle);
  co_return attr.err();
}

// --- reads ---

Task<Errno> InodeModel::fill(Descriptor fd, uint64_t index, uint64_t count, bool inCaller) {
  Pages locked;
  for (auto i = index; i < index + count; ++i) locked.push_back(lockNow(pageAt(i)));
  auto asked = kernel_.attrVersion;
  auto offset = index * kModelPage, bytes = count * kModelPage;
  trace("READ of ", count, " pages from ", index);
  co_await kernel_.scheduled();  // in the queue of background requests
  ReadHow how{true, fd.tid};
  auto got = co_await fd.vfs.read(fd.handle, offset, static_cast<uint32_t>(bytes), how);
  trace("READ from ", index, ": ", nameOf(got.err()), ", ", got.ok() ? got->size() : 0);
  if (inCaller) co_await kernel_.scheduled();
  if (!got.ok()) co_return got.err();
  std::string data(got->begin(), got->end());
  if (data.size() < bytes && offset + data.size() < size() && version_ <= asked &&
      !isSizeUnstable_) {
    version_ = ++kernel_.attrVersion;
    attr_.size = offset + data.size();
  }
  data.resize(bytes, '\0');
  for (uint64_t i = 0; i < count; ++i) {
    locked[i]->data = data.substr(i * kModelPage, kModelPage);
    locked[i]->isUpToDate = true;
  }
  co_return Errno::OK;
}

Task<void> InodeModel::readAhead(Descriptor fd, uint64_t index, uint64_t end) {
  std::vector<kj::Promise<Errno>> reads;
  uint64_t pagesMax = end - index <= 8 && kernel_.random.chance(30) ? 1 : 256;
  while (index < end) {
    uint64_t count = 0;
    while (count < pagesMax && index + count < end && !pages_.contains(index + count)) ++count;
    if (count > 0) reads.push_back(fill(fd, index, count, false));
    index += std::max<uint64_t>(count, 1);
  }
  for (auto& read : reads) co_await kj::mv(read);  // after an error the reader asks again
}

Task<Outcome<std::string>> InodeModel::splice(Descriptor fd, uint64_t offset, uint32_t bytes) {
  auto self = kj::addRef(*this);
  std::string text;
  std::vector<kj::Promise<void>> readAheads;
  auto err = Errno::OK;
  auto at = offset, end = offset + bytes;
  for (bool goesOn = at < std::min(end, size()); goesOn && err == Errno::OK;) {
    auto first = at / kModelPage, next = first;
    if (!pages_.contains(first) && first < pagesUpTo(size()))
      readAheads.push_back(readAhead(fd, first, pagesUpTo(std::min(end, size()))));
    // The batch ends with the first page without data. The others are held while it is waited for.
    Pages batch;
    do {
      batch.push_back(kj::addRef(pageAt(next++)));
    } while (batch.back()->isUpToDate && next < pagesUpTo(end) && pages_.contains(next));
    auto sizeBefore = size();
    trace("handle ", fd.handle, " takes pages ", first, " to ", next - 1);
    if (!batch.back()->isUpToDate && batch.back()->isLocked) {
      co_await sleepOn(kj::mv(batch.back()));
      batch.pop_back();
    } else if (!batch.back()->isUpToDate) {
      err = co_await fill(fd, next - 1, 1, true);
    }
    // V7's kernel gap: Linux copies from such pages, up to the new size. No server can reach them.
    bool isInGap = size() > sizeBefore && std::ranges::any_of(batch, [&](auto& page) {
                     return page->isRemoved && sizeBefore < (first + batch.size()) * kModelPage;
                   });
    if (batch.empty() || isInGap) continue;
    auto stop = std::min(end, size());
    for (uint64_t i = 0; i < batch.size() && at < stop; ++i) {
      auto count = std::min(stop - at, kModelPage - at % kModelPage);
      text.append(batch[i]->data, at % kModelPage, count);
      at += count;
    }
    goesOn = at < stop;
  }
  for (auto& one : readAheads) co_await kj::mv(one);
  if (err != Errno::OK) co_return err;
  co_return kj::mv(text);
}

Task<Outcome<std::string>> InodeModel::read(Descriptor fd, uint64_t offset, uint32_t bytes) {
  auto self = kj::addRef(*this);
  if (fd.direct) {
    auto got = co_await fd.vfs.read(fd.handle, offset, bytes);
    if (!got.ok()) co_return got.err();
    co_return std::string(got->begin(), got->end());
  }
  for (;; ++kernel_.interruptedReads) {
    auto attr = co_await stat(fd);
    if (!attr.ok()) co_return attr.err();
    co_await kernel_.scheduled();
    auto text = co_await splice(fd, offset, bytes);
    if (text.err() != Errno::INTR) co_return kj::mv(text);
  }
}

// --- writes ---

Task<Outcome<uint32_t>> InodeModel::send(Descriptor fd, uint64_t offset, std::string data,
                                         bool append) {
  auto bytes = kj::heapArray<kj::byte>(data.size());
  std::copy(data.begin(), data.end(), bytes.begin());
  trace("WRITE of ", data.size(), " at ", offset);
  WriteHow how{.append = append, .tid = fd.tid};
  co_await kernel_.scheduled();
  auto written = co_await fd.vfs.write(fd.handle, offset, kj::mv(bytes), how, nullptr);
  trace("WRITE answered");
  co_await kernel_.scheduled();
  co_return kj::mv(written);
}

Task<Outcome<uint32_t>> InodeModel::write(Descriptor fd, uint64_t offset, std::string data,
                                          bool append) {
  auto hold = co_await lock();
  if (append) offset = size();
  if (!fd.direct) co_return co_await writeBuffered(fd, offset, kj::mv(data), append);
  auto end = offset + data.size();
  if (kernel_.release != KernelTraits::LINUX_6_1) co_await invalidate(offset, end);
  auto written = co_await send(fd, offset, kj::mv(data), append);
  if (kernel_.release == KernelTraits::LINUX_6_12) co_await invalidate(offset, end);
  raiseTo(written.ok() ? offset + *written : 0);
  if (kernel_.release == KernelTraits::LINUX_7) co_await invalidate(offset, end);
  co_return kj::mv(written);
}

Task<Outcome<uint32_t>> InodeModel::writeBuffered(Descriptor fd, uint64_t offset, std::string data,
                                                  bool append) {
  co_await kernel_.scheduled();  // after a GETXATTR
  if (offset > size() && kernel_.release != KernelTraits::LINUX_6_1)
    co_await truncatePages(size(), offset);
  isSizeUnstable_ = offset + data.size() > size();
  uint32_t done = 0;
  KJ_DEFER({
    raiseTo(done > 0 ? offset + done : 0);
    isSizeUnstable_ = false;
  });
  while (done < data.size()) {
    Pages pages;
    uint64_t copied = done;
    for (bool isLocked = false; copied < data.size() && !isLocked;) {
      auto index = (offset + copied) / kModelPage, within = (offset + copied) % kModelPage;
      while (pageAt(index).isLocked) co_await sleepOn(kj::addRef(pageAt(index)));
      auto& page = pageAt(index);
      auto count = std::min(data.size() - copied, kModelPage - within);
      page.data.replace(within, count, data, copied, count);
      copied += count;
      page.isUpToDate |= count == kModelPage;
      isLocked = !page.isUpToDate && (kernel_.splitsWrites || copied == data.size());
      pages.push_back(isLocked ? lockNow(page) : kj::addRef(page));
    }
    auto written = co_await send(fd, offset + done, data.substr(done, copied - done), append);
    done += written.ok() ? *written : 0;
    if (done == copied) continue;
    for (auto& page : pages) page->isUpToDate = false;
    if (done == 0) co_return kj::mv(written);
    break;
  }
  co_return done;
}

Task<Errno> InodeModel::fallocate(Descriptor fd, SpaceChange change, uint64_t offset,
                                  uint64_t bytes, bool keepSize) {
  auto hold = co_await lock();
  bool extends = !keepSize && change != SpaceChange::PUNCH;
  isSizeUnstable_ = extends;
  KJ_DEFER(isSizeUnstable_ = false);
  auto err = co_await fd.vfs.fallocate(fd.handle, change, offset, bytes, keepSize, nullptr);
  co_await kernel_.scheduled();
  if (err != Errno::OK) co_return err;
  auto end = offset + bytes;
  if (extends && end > size() && kernel_.release != KernelTraits::LINUX_6_1)
    co_await truncatePages(size(), end);
  if (extends) raiseTo(end);
  if (change != SpaceChange::ALLOCATE) co_await truncatePages(offset, end);
  expireAttributes();
  co_return err;
}

Task<Outcome<uint64_t>> InodeModel::copyFrom(Descriptor fd, FileHandle from, uint64_t fromOffset,
                                             uint64_t offset, uint64_t bytes) {
  auto hold = co_await lock();
  isSizeUnstable_ = offset + bytes > size();
  KJ_DEFER(isSizeUnstable_ = false);
  auto done = co_await fd.vfs.copyRange(from, fromOffset, fd.handle, offset, bytes, nullptr);
  co_await kernel_.scheduled();
  if (!done.ok()) co_return done.err();
  co_await invalidate(offset, offset + *done);
  raiseTo(*done > 0 ? offset + *done : 0);
  co_return kj::mv(done);
}

}  // namespace dfs
