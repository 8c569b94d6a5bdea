#include "fuse-client/file/kernel_pages.h"

#include <string.h>
#include <unistd.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kClearPatienceMs = 20;
constexpr uint64_t kSlipMs = 20;  // from the kernel's drop to the append that follows it

}  // namespace

uint64_t kernelPageBytes() {
  // Exactly: what a request of ours does not lie on is dropped while it is under way, and what it lies on is locked.
  static const auto bytes = static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

uint64_t pageStart(uint64_t offset) {
  return offset / kernelPageBytes() * kernelPageBytes();
}

uint64_t pageEnd(uint64_t end) {
  return pageStart(end + kernelPageBytes() - 1);
}

// --- requests ---

KernelPages::Request::Request(kj::Own<KernelPages> pages, uint64_t offset, uint64_t bytes, bool write)
    : pages_(kj::mv(pages)), id_(pages_->next_++) {
  auto& p = *pages_;
  p.requests_[id_] = {offset, offset + bytes, offset + bytes, write};
  if (write) {
    p.writeDueMs_ = 0;
    ++p.writes_;
    for (auto& stored : p.storing_) {
      stored.overwritten |= offset < stored.end && stored.from < offset + bytes;
    }
  } else {
    p.mayBeWholeTo(offset + bytes);
    p.readAtMs_ = p.side_.clock.bootMs();
  }
  if (p.dropping()) p.moves_.wake();
}

KernelPages::Request::~Request() noexcept(false) {
  auto range = pages_->requests_[id_];
  pages_->requests_.erase(id_);
  // A page under the request was passed over by a drop: its turn comes now.
  if (range.dropAfter) pages_->dropRange(pageStart(range.from), pageEnd(range.end));
  pages_->moves_.wake();
}

void KernelPages::Request::answeredEarly(int32_t tid) {
  auto& range = pages_->requests_.at(id_);
  range.early = true;
  range.tid = tid;
}

void KernelPages::Request::appendsAt(uint64_t offset, uint64_t bytes) {
  auto& range = pages_->requests_.at(id_);
  range.from = kj::min(range.from, offset);
  range.end = kj::max(range.end, offset + bytes);
  range.fileEnd = offset + bytes;
}

bool KernelPages::is(const Range& range, Which which) {
  switch (which) {
    case Which::READS:
      return !range.write;
    case Which::WRITES:
      return range.write;
    case Which::SERVED:
      return range.write && range.served;
    case Which::EARLY:
      return range.early;
    case Which::UNANSWERED:
      return range.write && !range.early;
  }
  KJ_UNREACHABLE;
}

bool KernelPages::any(Which which) const {
  return std::any_of(requests_.begin(), requests_.end(), [which](auto& one) { return is(one.second, which); });
}

bool KernelPages::allAnswered() const {
  return std::all_of(requests_.begin(), requests_.end(), [](auto& one) { return one.second.early; });
}

bool KernelPages::allAnsweredTo(int32_t tid) const {
  auto isAnsweredToIt = [tid](auto& one) { return one.second.early && one.second.tid == tid; };
  return tid != 0 && std::all_of(requests_.begin(), requests_.end(), isAnsweredToIt);
}

KernelPages::Ranges KernelPages::earlyWrites() const {
  Ranges all;
  for (auto& [id, range] : requests_) {
    if (range.early) all.emplace_back(range.from, range.fileEnd);
  }
  return all;
}

bool KernelPages::isAnswered(uint64_t request) const {
  auto found = requests_.find(request);
  return found == requests_.end() || found->second.early;
}

bool KernelPages::locked(uint64_t from, uint64_t end, uint64_t before) const {
  return std::any_of(requests_.begin(), requests_.lower_bound(before), [from, end](auto& one) {
    return pageStart(one.second.from) < end && pageStart(from) < pageEnd(one.second.end);
  });
}

Task<void> KernelPages::done(Which which, uint64_t from, uint64_t end, uint64_t before) {
  auto self = kj::addRef(*this);
  // Not what comes later.
  std::vector<uint64_t> now;
  for (auto& [id, range] : requests_) {
    if (is(range, which) && id < before && range.from < end && from < range.end) now.push_back(id);
  }
  if (!now.empty()) side_.window.hurry();
  for (auto id : now) {
    while (requests_.count(id) != 0) co_await moves_.next();
  }
}

uint64_t KernelPages::endBefore(uint64_t size, uint64_t request) const {
  for (auto& [id, range] : requests_) {
    if (range.write && id < request) size = kj::max(size, range.fileEnd);
  }
  return size;
}

// --- pages ---

void KernelPages::read(const DataVersion& version) {
  if (!present_) {
    present_ = true;
    version_ = version;
  } else if (!(version_ == version)) {
    mixed_ = true;
  }
}

void KernelPages::leased(const DataVersion& version) {
  outdate();
  // Old ones go with the next GETATTR: the write that wanted the lease must not wait for it.
  if (present_ && !(version_ == version)) mixed_ = true;
  version_ = version;
}

void KernelPages::gone() {
  present_ = mixed_ = unsure_ = false;
  wholeEnd_ = 0;
}

void KernelPages::restore(const Summary& summary) {
  present_ = true;
  version_ = summary.version;
  toldTimeMax_ = summary.toldTimeMax;
  wholeEnd_ = summary.wholeEnd;
  mixed_ = summary.mixed;
  unsure_ = summary.unsure;
}

void KernelPages::changed() {
  for (auto& stored : storing_) stored.overwritten = true;
}

void KernelPages::dropBefore(const Time& mtime, bool sizeUnsure) {
  // A drop of ours makes the kernel forget the very answer that waits for it. Nothing but an answer makes a file shorter for the
  // kernel; and of one that is held here it knows the size by itself, but for what others have appended before. So there, with a later
  // mtime than any that it knows, the kernel is left to drop the pages itself when it takes the answer (AUTO_INVAL_DATA), which it does
  // unless another one about the same file came in between: so the next answer is preceded by a drop of ours, even if nothing has
  // changed since.
  bool itself = sizeUnsure && !any(Which::WRITES) && !dropping() && toldTimeMax_ < mtime;
  if (itself) {
    outdate();
    mixed_ = false;
  } else {
    side_.tasks.add(drop());
  }
  unsure_ = itself;
}

kj::Promise<void> KernelPages::drop() {
  outdate();
  Ranges taken, gaps;
  for (auto& [id, range] : requests_) {
    range.dropAfter = true;
    taken.push_back({pageStart(range.from), pageEnd(range.end)});
  }
  std::sort(taken.begin(), taken.end());
  uint64_t at = 0;
  for (auto& [from, end] : taken) {
    if (from > at) gaps.push_back({at, from});
    at = kj::max(at, end);
  }
  gaps.push_back({at, kNoEnd});
  if (requests_.empty()) present_ = false;
  mixed_ = unsure_ = false;
  auto pair = kj::newPromiseAndFulfiller<void>();
  kj::Promise<void> work = dropNow(kj::mv(gaps), true);
  side_.tasks.add(work.then([f = kj::mv(pair.fulfiller)]() mutable { f->fulfill(); }));
  return kj::mv(pair.promise);
}

void KernelPages::dropRange(uint64_t from, uint64_t end) {
  if (side_.closing) return;
  Ranges one{{from, end}};
  side_.tasks.add(dropNow(kj::mv(one), false));
}

Task<void> KernelPages::dropNow(Ranges ranges, bool attributes) {
  auto self = kj::addRef(*this);
  KJ_IF_MAYBE(kernel, side_.caches) {
    ++dropping_;
    KJ_DEFER({
      --dropping_;
      moves_.wake();
    });
    if (attributes) co_await kernel->dropAttributes(ino_);
    for (auto& [from, end] : ranges) {
      co_await kernel->dropPages(ino_, from, end == kNoEnd ? 0 : end - from);
    }
  }
}

Task<void> KernelPages::dropped() {
  auto self = kj::addRef(*this);
  while (dropping()) co_await moves_.next();
}

Task<void> KernelPages::droppedAll(uint64_t patienceMs) {
  auto self = kj::addRef(*this);
  auto& clock = side_.clock;
  auto until = clock.bootMs() + patienceMs;
  auto old = [this]() {
    return dropping() ||
           std::any_of(requests_.begin(), requests_.end(), [](auto& one) { return one.second.dropAfter; });
  };
  while (old() && clock.bootMs() < until) {
    auto late = clock.timer().afterDelay((until - clock.bootMs()) * kj::MILLISECONDS);
    co_await late.exclusiveJoin(moves_.next());
  }
}

Task<void> KernelPages::dropBeforeWriteReply(uint64_t patienceMs) {
  auto self = kj::addRef(*this);
  co_await done(Which::EARLY);  // else their pages would be dropped later, perhaps during a GETATTR
  if (mixed_) side_.tasks.add(drop());
  co_await droppedAll(patienceMs);
}

Task<void> KernelPages::dropAfterRacingWrite(uint64_t begunBefore) {
  auto self = kj::addRef(*this);
  auto deadlineMs = side_.clock.bootMs() + kWriteExpectedMsMax;
  auto writes = writes_;
  while (writes_ == writes && side_.clock.bootMs() < kj::min(writeDueMs_, deadlineMs))
    co_await side_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
  if (begun() == begunBefore) co_return;
  co_await done(Which::WRITES);
  co_await drop();
  co_await droppedAll(kClearPatienceMs);
}

Task<void> KernelPages::dropTail(uint64_t end, uint64_t request) {
  // The kernel has dropped its last page before it sent a direct append. Who read it just then got it back, with nothing behind the
  // end; whoever reads it from now on waits for the append.
  auto self = kj::addRef(*this);
  auto& clock = side_.clock;
  auto from = pageStart(end);
  auto readsThere = [from](auto& one) { return !one.second.write && one.second.end > from; };
  bool read = clock.bootMs() < readAtMs_ + kSlipMs || std::any_of(requests_.begin(), requests_.end(), readsThere);
  if (!read) co_return;
  dropRange(from, pageEnd(end + 1));
  auto until = clock.bootMs() + kClearPatienceMs;
  // Then it was dropped; and now it is locked.
  auto readAnew = [&]() { return std::any_of(requests_.upper_bound(request), requests_.end(), readsThere); };
  while (dropping() && clock.bootMs() < until && !readAnew()) {
    auto late = clock.timer().afterDelay((until - clock.bootMs()) * kj::MILLISECONDS);
    co_await late.exclusiveJoin(moves_.next());
  }
}

Task<void> KernelPages::store(uint64_t offset, kj::Array<kj::byte> bytes) {
  auto self = kj::addRef(*this);
  KJ_IF_MAYBE(kernel, side_.caches) {
    // Until it is known that it lies on nothing that a program writes meanwhile. Drops that come later come behind it.
    bool mixed = mixed_;
    mixed_ = present_ = true;
    // What begins a page the kernel takes for all of it, at the file's end.
    auto end = offset + bytes.size();
    if (offset == pageStart(offset)) end = pageEnd(end);
    auto stored = storing_.insert(storing_.end(), {offset, end});
    KJ_DEFER(storing_.erase(stored));
    co_await kernel->storePages(ino_, offset, kj::mv(bytes));
    if (!stored->overwritten && !mixed) mixed_ = false;
  }
}

kj::Promise<void> KernelPages::raiseSize(uint64_t size) {
  KJ_IF_MAYBE(kernel, side_.caches) return kernel->raiseSize(ino_, size);
  return kj::READY_NOW;
}

Task<void> KernelPages::clearBehind(uint64_t end, uint64_t grownTo) {
  // Of the last page a program can only have stored behind the end if it is mapped, and so whole. The kernel holds a page that is
  // not under the WRITE that makes the file longer; and while a change of the size is unanswered a drop may hold any: hence the
  // patience.
  auto start = pageStart(end);
  auto to = kj::min(grownTo, start + kernelPageBytes());
  if (end == start || to <= end || start >= wholeEnd_) co_return;
  auto zeros = kj::heapArray<kj::byte>(to - end);
  memset(zeros.begin(), 0, zeros.size());
  auto stored = kj::Promise<void>(store(end, kj::mv(zeros)));
  auto late = side_.clock.timer().afterDelay(kClearPatienceMs * kj::MILLISECONDS);
  co_await stored.exclusiveJoin(kj::mv(late));
}

}  // namespace dfs
