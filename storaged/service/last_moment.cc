#include "storaged/service/last_moment.h"

#include "common/base/checksum.h"
#include "common/base/little_endian.h"
#include "common/storage/reload.h"
#include "common/storage/whole_file.h"

namespace dfs {
namespace {

constexpr const char* kMomentFile = "moment";
constexpr uint64_t kMagic = 0x544e4d4f4d534644;
constexpr size_t kNumbers = 8;  // The file of an older release has only the first six.

struct Encoded {
  kj::byte bytes[kNumbers * 8];
  kj::ArrayPtr<kj::byte> all() { return kj::arrayPtr(bytes, sizeof(bytes)); }
  uint64_t sum(size_t numbers) { return checksum(all().slice(0, numbers * 8)); }
  uint64_t get(size_t i) const { return loadLittleEndian({&bytes[i * 8], 8}); }
  void set(size_t i, uint64_t number) { storeLittleEndian({&bytes[i * 8], 8}, number); }
};

}  // namespace

Task<Moment> readMoment(Env* env) {
  auto opened = co_await openReloaded(env->disk, kMomentFile);
  if (!opened.ok()) co_return Moment();
  Encoded e{};
  auto n = co_await (*opened)->read(0, e.all());
  if (!n.ok())
    (void)co_await env->disk.remove(kMomentFile);  // a bad sector cannot be overwritten in part
  bool whole = n.ok() && e.get(0) == kMagic && e.get(5) == e.sum(5);
  if (!whole) co_return Moment();
  co_return Moment{static_cast<uint32_t>(e.get(1)),    e.get(2), e.get(3), e.get(4), false,
                   e.get(7) == e.sum(7) ? e.get(6) : 0};
}

Task<Errno> writeMoment(Env* env, Moment moment) {
  Encoded e{};
  e.set(0, kMagic);
  e.set(1, moment.leap);
  e.set(2, moment.term);
  e.set(3, moment.name);
  e.set(4, moment.index);
  e.set(5, e.sum(5));
  e.set(6, moment.activeMs);
  e.set(7, e.sum(7));
  auto err = co_await overwriteRecord(env->disk, kMomentFile, e.all());
  if (err == Errno::OK) err = co_await env->disk.syncDirectory("");
  co_return err;
}

}  // namespace dfs
