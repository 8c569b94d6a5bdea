#include "storaged/block/intent_log.h"

#include <kj/debug.h>

#include <cstdio>

namespace dfs::block {
namespace {
constexpr size_t kBatchBytesMax = 1 << 20;
constexpr uint64_t kSpare = 0;  // a start takes it for an old log
}

kj::String IntentLog::nameOf(uint64_t number) {
  char name[32];
  std::snprintf(name, sizeof name, "intents/%08llu", static_cast<unsigned long long>(number));
  return kj::str(name);
}

Task<Errno> IntentLog::prepare(uint64_t number, uint64_t bytes) {
  // What the spare one holds is of other numbers, and so is no record of this one.
  auto renamed = co_await env_.disk.rename(nameOf(kSpare), nameOf(number));
  if (renamed != Errno::OK && renamed != Errno::NO_ENT) co_return renamed;
  auto opened = co_await env_.disk.open(nameOf(number), OpenMode::CREATE);
  if (!opened.ok()) co_return opened.err();
  auto file = kj::mv(*opened);
  auto err = Errno::OK;
  if (file->size() > bytes) err = co_await file->truncate(bytes);
  if (err != Errno::OK) co_return err;
  err = co_await file->allocate(0, bytes);
  if (err != Errno::OK) co_return err;
  err = co_await file->sync();
  if (err != Errno::OK) co_return err;
  err = co_await env_.disk.syncDirectory("intents");
  if (err != Errno::OK) co_return err;
  prepared_ = kj::mv(file);
  preparedNumber_ = number;
  co_return Errno::OK;
}

Task<void> IntentLog::retire(uint64_t number) {
  if (number == kSpare) co_return;
  auto renamed = co_await env_.disk.rename(nameOf(number), nameOf(kSpare));
  if (renamed != Errno::OK && renamed != Errno::NO_ENT) {
    KJ_LOG(WARNING, "an intent log that is no longer needed stays", number, dfs::nameOf(renamed));
  }
}

Task<void> IntentLog::holdSpare(uint64_t bytes) {
  auto opened = co_await env_.disk.open(nameOf(kSpare), OpenMode::CREATE_NEW);
  if (!opened.ok()) co_return;  // it is there, or there is no room for it
  auto file = kj::mv(*opened);
  auto err = co_await file->allocate(0, bytes);
  if (err == Errno::OK) co_return;
  file = nullptr;
  (void)co_await env_.disk.remove(nameOf(kSpare));  // or it stays, with what it has got
}

void IntentLog::use() {
  KJ_REQUIRE(idle() && prepared_.get() != nullptr, "the intent log is changed while records wait");
  file_ = kj::mv(prepared_);
  number_ = preparedNumber_;
  at_ = 0;
}

kj::Promise<void> IntentLog::whenIdle() {
  if (idle()) return kj::READY_NOW;
  auto paf = kj::newPromiseAndFulfiller<void>();
  idleWaiters_.push_back(kj::mv(paf.fulfiller));
  return kj::mv(paf.promise);
}

kj::Promise<Errno> IntentLog::append(std::string record) {
  if (failed_ != Errno::OK) return failed_;
  auto paf = kj::newPromiseAndFulfiller<Errno>();
  queue_.push_back({kj::mv(record), kj::mv(paf.fulfiller)});
  if (!writing_) {
    writing_ = true;
    pumping_ = kj::Promise<void>(pump()).eagerlyEvaluate(
        [](kj::Exception&& e) { KJ_LOG(ERROR, "the intent log has stopped", e); });
  }
  return kj::mv(paf.promise);
}

Task<void> IntentLog::pump() {
  // In a later turn, so that records of one turn go together, and so that pumping_ is set.
  co_await kj::evalLater([]() {});
  while (!queue_.empty()) {
    std::string batch;
    std::deque<kj::Own<kj::PromiseFulfiller<Errno>>> waiters;
    while (!queue_.empty() && batch.size() < kBatchBytesMax) {
      batch += queue_.front().record;
      waiters.push_back(kj::mv(queue_.front().fulfiller));
      queue_.pop_front();
    }
    auto err = failed_;
    if (err == Errno::OK) {
      auto written =
          ballast_.insist([this, &batch]() { return file_->write(at_, bytesOf(batch)); });
      err = co_await kj::mv(written);
    }
    at_ += batch.size();
    if (err != Errno::OK) failed_ = err;
    for (auto& w : waiters) w->fulfill(kj::cp(err));
  }
  writing_ = false;
  auto idle = kj::mv(idleWaiters_);
  idleWaiters_.clear();
  for (auto& w : idle) w->fulfill();
}

kj::Promise<Errno> IntentLog::sync() {
  if (failed_ != Errno::OK) return failed_;
  return syncs_.next();
}

Task<Errno> IntentLog::syncNow() {
  auto err = co_await file_->sync();
  if (err != Errno::OK) failed_ = err;
  co_return err;
}

}  // namespace dfs::block
