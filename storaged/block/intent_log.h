#pragma once
// The intent log: files `intents/NNNNNNNN`, one after the other. Each update of a block appends a record before it counts.
//
// Thread: the loop's. Owner: DiskBlockStore.
// Invariants:
//   1. Records reach the file in the order of append(): one write at a time, with all that wait in it. So a killed process leaves
//      no gap before a record that was answered.
//   2. Records go into the next file only when all of the previous one is synced.
//   3. Beside the file in use there is a spare one, number 0, made of a log that is no longer needed: on a full disk none has to be
//      made anew.
// A crash leaves a torn or missing tail of what was not synced; log_reader.h tells it from damage.

#include "common/async/task.h"
#include "common/base/env.h"
#include "common/storage/ballast.h"
#include "storaged/block/intent.h"

namespace dfs::block {

class IntentLog {
 public:
  IntentLog(Env& env, Ballast& ballast, uint64_t diskBytes);
  KJ_DISALLOW_COPY(IntentLog);

  static kj::String nameOf(uint64_t number);

  Task<Errno> prepare(uint64_t number);
  // Makes the next file, of the spare one if there is any, preallocated and with a durable name; not yet used. NO_SPACE, IO.
  void use(uint64_t salt);
  // The prepared file takes records from now on. REQUIRES: no append() or sync() is under way.
  Task<Errno> retire(uint64_t number);
  // That one becomes the spare one, durably. There may be none of that number.
  Task<void> holdSpare();
  // Makes a spare one if there is none, and room.

  kj::Promise<Errno> append(const Intent& intent);
  // When it is in the page cache. It is written even if the promise is dropped.
  Task<Errno> sync();
  // Everything that was appended before is on the disk. One at a time.

  uint64_t number() const { return number_; }
  uint64_t salt() const { return salt_; }
  uint64_t bytes() const { return end_; }
  uint64_t capacity() const { return capacity_; }  // beyond it, the file needs more space

 private:
  kj::Promise<Errno> written();
  Task<void> pump();
  Task<Errno> writeWholePages(uint64_t at, std::string batch);
  void zeroAhead(std::string& batch);
  void fillLastPage(std::string& batch);

  Env& env_;
  Ballast& ballast_;
  const uint64_t capacity_;
  uint64_t salt_ = 0;
  uint64_t number_ = 0;
  LogKey key_{};
  kj::Own<DiskFile> file_;
  uint64_t end_ = 0;  // of the records, with those in queue_
  uint64_t zeroedTo_ = 0;
  uint64_t smallSyncs_ = 0;  // in a row
  uint64_t syncedTo_ = 0;
  uint64_t preparedNumber_ = 0;
  kj::Own<DiskFile> prepared_;
  std::string lastPage_;  // the records' bytes in the page in which the file's records end
  std::string queue_;
  std::vector<kj::Own<kj::PromiseFulfiller<Errno>>> waiters_;
  bool writing_ = false;
  Errno failed_ = Errno::OK;
  kj::Promise<void> pumping_ = nullptr;
};

}  // namespace dfs::block
