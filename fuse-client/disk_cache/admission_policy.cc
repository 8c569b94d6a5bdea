#include "fuse-client/disk_cache/admission_policy.h"

#include "common/base/checksum.h"

namespace dfs::disk_cache {
namespace {

constexpr uint64_t kMissesPerHitMax =
    8;  // with more, this mount reads other data than earlier ones

}  // namespace

bool AdmissionPolicy::admits(BlockRange range, const Segment& victim, uint64_t now,
                             uint32_t nowSec) {
  misses_.resize(missesMax_);
  auto key = checksum(kj::arrayPtr(&range.block.value, 1).asBytes(), range.offset);
  auto& miss = misses_[key % misses_.size()];
  auto previous = miss.key == key ? miss : Miss();
  miss = {key, now, previous.at};
  missBytes_ += range.bytes;
  if (previous.before > victim.lastUse) return true;
  if (victim.lastUse == 0 && missBytes_ > hitBytes_ * kMissesPerHitMax) return true;
  return int64_t{nowSec} - victim.usedSec > kIdleSec;
}

}  // namespace dfs::disk_cache
