#include "storaged/service/starts.h"

#include "common/base/checksum.h"
#include "common/storage/ballast.h"
#include "common/storage/reload.h"
#include "common/storage/whole_file.h"
#include "storaged/block/block_store.h"

#include <kj/debug.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr std::array<const char*, 2> kStartsNames{"incarnation", "incarnation.copy"};

struct Record {
  uint64_t last = 0;
  uint64_t lastAgain = 0;
  uint64_t endedCleanly = 0;
  uint64_t saw[kSawMax] = {};
  uint64_t sum = 0;

  kj::ArrayPtr<kj::byte> bytes() { return {reinterpret_cast<kj::byte*>(this), sizeof(*this)}; }
  uint64_t rightSum() { return checksum(bytes().slice(0, offsetof(Record, sum))); }
  bool isIntact() { return sum == rightSum(); }
};
static_assert(sizeof(Record) == (kSawMax + 4) * 8 && sizeof(Record) <= 512);

Task<Record> getOne(Env* env, const char* name) {
  // Zeros if it is missing or unreadable.
  Record record;
  auto opened = co_await openReloaded(env->disk, name);
  if (opened.err() == Errno::NO_ENT) co_return record;
  KJ_REQUIRE(opened.ok() || opened.err() == Errno::IO, "cannot open the file", name, opened.err());
  Outcome<size_t> got = Errno::IO;
  if (opened.ok()) got = co_await (*opened)->read(0, record.bytes());
  if (got.ok()) co_return record;
  (void)co_await env->disk.remove(name);  // a bad sector cannot be overwritten in part
  co_return Record();
}

Task<Record> getNewest(Env* env, bool* wasDamaged) {
  auto first = co_await getOne(env, kStartsNames[0]);
  auto copy = co_await getOne(env, kStartsNames[1]);
  // The first counts even if it is older: it may have been restored, with the disk, by a release that makes no copy.
  bool isGood =
      first.isIntact() || (first.sum == 0 && first.last != 0 && first.last == first.lastAgain);
  *wasDamaged = isGood ? !copy.isIntact() && copy.last != 0 : copy.isIntact();
  co_return !isGood && copy.isIntact() ? copy : first;
}

Task<Errno> put(Env* env, uint64_t incarnation, std::vector<uint64_t> saw, bool clean) {
  Record record;
  record.last = record.lastAgain = incarnation;
  record.endedCleanly = clean ? incarnation : 0;
  std::copy(saw.begin(), saw.end(), record.saw);
  record.sum = record.rightSum();
  auto err = co_await overwriteRecord(env->disk, kStartsNames[0], record.bytes());
  if (err != Errno::OK) co_return err;
  // Without room for the copy a store still starts; one that is left behind loses against the first.
  (void)co_await overwriteRecord(env->disk, kStartsNames[1], record.bytes());
  co_return Errno::OK;
}

std::vector<uint64_t> withThis(const StoreStart& start) {
  auto saw = start.saw;
  if (saw.size() < kSawMax) saw.push_back(start.incarnation);
  return saw;
}

}  // namespace

Task<StoreStart> beginStart(Env* env) {
  StoreStart start;
  auto record = co_await getNewest(env, &start.wasDamaged);
  uint64_t last =
      kj::max(record.last, record.lastAgain);  // they differ if a crash has cut a write short

  if (record.isIntact()) {
    start.wasClean = record.endedCleanly == last;
    std::copy_if(record.saw, record.saw + kSawMax, std::back_inserter(start.saw),
                 [](uint64_t incarnation) { return incarnation != 0; });
  } else {
    start.saw.push_back(kj::max(last, uint64_t(1)));
  }
  auto wall = env->clock.wallTime();
  uint64_t now = static_cast<uint64_t>(wall.sec) * 1000 + wall.nsec / 1'000'000;
  start.incarnation = kj::max(last + 1, now);
  auto write = [env, &start]() -> kj::Promise<Errno> { return put(env, start.incarnation, withThis(start), false); };
  auto err = co_await write();
  if (err == Errno::NO_SPACE) {  // as for an older release's short file on btrfs (R5)
    Ballast ballast(*env);
    co_await ballast.hold();
    err = co_await ballast.insist(kj::mv(write));
  }
  KJ_REQUIRE(err == Errno::OK, "cannot write the file `incarnation`", err);
  err = co_await env->disk.syncDirectory("");
  KJ_REQUIRE(err == Errno::OK, "cannot sync the data directory", err);
  co_return start;
}

Task<StoreStart> forgetEarlierStarts(Env* env, StoreStart start) {
  start.saw = {1};
  start.wasClean = false;
  auto err = co_await put(env, start.incarnation, withThis(start), false);
  KJ_REQUIRE(err == Errno::OK, "cannot write the file `incarnation`", err);
  co_return start;
}

Task<Errno> noteRegistered(Env* env, uint64_t incarnation) {
  auto err = co_await put(env, incarnation, {incarnation}, false);
  if (err != Errno::OK) co_return err;
  auto removed = co_await env->disk.remove(kLostUpdatesFile);
  if (removed == Errno::OK) err = co_await env->disk.syncDirectory("");
  co_return err;
}

Task<Errno> endCleanly(Env* env, StoreStart start, bool registered) {
  auto saw = registered ? std::vector<uint64_t>{start.incarnation} : withThis(start);
  co_return co_await put(env, start.incarnation, kj::mv(saw), true);
}

}  // namespace dfs
