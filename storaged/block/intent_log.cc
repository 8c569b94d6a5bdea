#include "storaged/block/intent_log.h"

#include "common/storage/disk_shares.h"

#include <kj/debug.h>

#include <cstdio>

namespace dfs::block {
namespace {

constexpr uint64_t kSpare = 0;  // a start takes it for an old log
constexpr uint64_t kLogBytesMin = kWriteBytesMax / 2 * 3;  // the largest overwrite must fit
constexpr uint64_t kZeroedBytes = 256u << 10;
constexpr uint64_t kSmallSyncsBeforeZeroing = 8;

}  // namespace

IntentLog::IntentLog(Env& env, Ballast& ballast, uint64_t diskBytes)
    : env_(env), ballast_(ballast), capacity_(kj::max(heldOf(diskBytes), kLogBytesMin)) {}

kj::String IntentLog::nameOf(uint64_t number) {
  char name[32];
  std::snprintf(name, sizeof name, "intents/%08llu", static_cast<unsigned long long>(number));
  return kj::str(name);
}

Task<Errno> IntentLog::prepare(uint64_t number) {
  // What the spare one holds is of other numbers, and so is no record of this one.
  auto renamed = co_await env_.disk.rename(nameOf(kSpare), nameOf(number));
  if (renamed != Errno::OK && renamed != Errno::NO_ENT) co_return renamed;
  auto opened = co_await env_.disk.open(nameOf(number), OpenMode::CREATE);
  if (!opened.ok()) co_return opened.err();
  auto file = kj::mv(*opened);
  auto err = Errno::OK;
  if (file->size() > capacity_) err = co_await file->truncate(capacity_);
  if (err == Errno::OK) err = co_await file->allocate(0, capacity_);
  if (err == Errno::OK) err = co_await file->sync();
  if (err == Errno::OK) err = co_await env_.disk.syncDirectory("intents");
  if (err != Errno::OK) co_return err;
  prepared_ = kj::mv(file);
  preparedNumber_ = number;
  co_return Errno::OK;
}

Task<Errno> IntentLog::retire(uint64_t number) {
  if (number == kSpare) co_return Errno::OK;
  auto err = co_await env_.disk.rename(nameOf(number), nameOf(kSpare));
  if (err == Errno::NO_SPACE) err = co_await env_.disk.remove(nameOf(number));
  if (err != Errno::OK && err != Errno::NO_ENT) co_return err;
  co_return co_await env_.disk.syncDirectory("intents");
}

Task<void> IntentLog::holdSpare() {
  auto opened = co_await env_.disk.open(nameOf(kSpare), OpenMode::CREATE_NEW);
  if (!opened.ok()) co_return;  // it is there, or there is no room for it
  auto file = kj::mv(*opened);
  auto err = co_await file->allocate(0, capacity_);
  if (err == Errno::OK) co_return;
  file = nullptr;
  (void)co_await env_.disk.remove(nameOf(kSpare));  // or it stays, with what it has got
}

void IntentLog::use(uint64_t salt) {
  KJ_REQUIRE(!writing_ && prepared_.get() != nullptr,
             "the intent log is changed while records wait");
  file_ = kj::mv(prepared_);
  number_ = preparedNumber_;
  salt_ = salt;
  key_ = logKey(salt, number_);
  lastPage_.clear();
  end_ = zeroedTo_ = syncedTo_ = smallSyncs_ = 0;
}

kj::Promise<Errno> IntentLog::append(const Intent& intent) {
  auto record = frame(encode(intent), key_);
  end_ += record.size();
  queue_ = queue_.empty() ? kj::mv(record) : kj::mv(queue_) + record;
  if (!std::exchange(writing_, true)) {
    pumping_ = kj::Promise<void>(pump()).eagerlyEvaluate(
        [](kj::Exception&& e) { KJ_LOG(ERROR, "the intent log has stopped", e); });
  }
  return written();
}

kj::Promise<Errno> IntentLog::written() {
  auto paf = kj::newPromiseAndFulfiller<Errno>();
  waiters_.push_back(kj::mv(paf.fulfiller));
  return kj::mv(paf.promise);
}

Task<void> IntentLog::pump() {
  // In a later turn, so that records of one turn go together, and so that pumping_ is set.
  co_await kj::evalLater([]() {});
  while (!waiters_.empty()) {
    auto batch = std::exchange(queue_, {});
    auto waiters = std::exchange(waiters_, {});
    auto at = end_ - batch.size();
    if (failed_ == Errno::OK && !batch.empty()) {
      auto recordBytes = batch.size();
      zeroAhead(batch);
      fillLastPage(batch);
      auto work = ballast_.insist([&]() { return file_->write(at, bytesOf(batch)); });
      auto err = co_await kj::mv(work);
      if (err == Errno::IO) err = co_await writeWholePages(at, batch);
      if (err != Errno::OK) failed_ = err;
      auto inLastPage = (at + recordBytes) % kUnitBytes;
      if (inLastPage <= recordBytes) lastPage_.clear();
      lastPage_.append(batch, recordBytes - std::min(inLastPage, recordBytes),
                       std::min(inLastPage, recordBytes));
    }
    for (auto& waiter : waiters) waiter->fulfill(kj::cp(failed_));
  }
  writing_ = false;
}

Task<Errno> IntentLog::writeWholePages(uint64_t at, std::string batch) {
  // The page in which the log ends may have left the page cache and gone bad. Written whole, it need not be read.
  auto pages = lastPage_ + batch;
  pages.resize(size_t{unitsUpTo(pages.size())} * kUnitBytes);
  co_return co_await file_->write(at - lastPage_.size(), bytesOf(pages));
}

void IntentLog::zeroAhead(std::string& batch) {
  // A sync into space that was only allocated also commits the local file system's journal. This way many syncs share that cost.
  bool paysOff = smallSyncs_ >= kSmallSyncsBeforeZeroing && end_ - syncedTo_ < kZeroedBytes / 4;
  if (!paysOff || end_ <= zeroedTo_ || end_ + kZeroedBytes > capacity_) return;
  zeroedTo_ = (end_ + kZeroedBytes) / kUnitBytes * kUnitBytes;
  batch.append(zeroedTo_ - end_, 0);
}

void IntentLog::fillLastPage(std::string& batch) {
  // To write a part of a page the kernel reads it first, which costs a seek, and fails on a bad sector.
  if (end_ <= zeroedTo_) return;
  zeroedTo_ = (end_ + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
  batch.append(zeroedTo_ - end_, 0);
}

Task<Errno> IntentLog::sync() {
  smallSyncs_ = end_ - syncedTo_ < kZeroedBytes / 4 ? smallSyncs_ + 1 : 0;
  syncedTo_ = end_;
  if (writing_) co_await written();
  if (failed_ != Errno::OK) co_return failed_;
  auto err = co_await file_->sync();
  if (err != Errno::OK) failed_ = err;
  co_return err;
}

}  // namespace dfs::block
