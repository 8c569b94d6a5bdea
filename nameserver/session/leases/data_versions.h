#pragma once
// The versions of files' contents (V7): (term, count), where equal means that the bytes are equal.
//
// Thread: the loop's. Owner: LeaseService. Bounded: what is forgotten raises the floor of its range of
// inode numbers, which moves the versions of all that is not kept there; spurious, and safe. Files
// created together share ranges, so writing elsewhere does not invalidate a cached data set.
// No two terms between two restores use the same count, so a count can be stored (V13).

#include "common/base/ids.h"
#include "common/cluster/moment.h"

#include <rpc-schema/types.capnp.h>

#include <map>
#include <utility>

namespace dfs {

class DataVersions {
 public:
  explicit DataVersions(uint64_t term, size_t keptMax = 65536) : term_(term), keptMax_(keptMax) {}

  bool runsOutOfCounts() const { return counter_ - first_ > kCountsPerTerm - kCountsPerTerm / 16; }

  void moved(InodeId ino) {
    auto& kept = keep(ino);
    kept.count = ++counter_;
    kept.mustMove = false;
  }
  void granted(InodeId ino, SessionId session) {
    // The version moves at least once before others can read again, also if no write is ever
    // committed. For the last holder that is put off, so that it keeps its pages.
    auto& kept = keep(ino);
    kept.mustMove = true;
    if (std::exchange(kept.lastHolder, session) != session) moved(ino);
  }
  void leaseEnded(InodeId ino) {
    auto found = kept_.find(ino);
    if (found != kept_.end() && found->second.mustMove) moved(ino);
  }
  void created(InodeId ino, SessionId session) { keep(ino).lastHolder = session; }
  bool wasGrantedTo(InodeId ino, SessionId session) const {
    // To change its bytes, last of all, and not so long ago that it is forgotten.
    auto found = kept_.find(ino);
    return found != kept_.end() && found->second.lastHolder == session;
  }

  void beginChange(InodeId ino) { changing_[ino] += 1; }
  void endChange(InodeId ino, bool appendsOnly) {
    // Between them every answer has a version of its own: whether the change had been applied when
    // the answer was made is not known here.
    moved(ino);
    if (!appendsOnly) keep(ino).rewrite = counter_;
    if (--changing_[ino] == 0) changing_.erase(ino);
  }

  uint64_t countOf(InodeId ino) {
    if (changing_.count(ino) != 0) moved(ino);
    auto found = kept_.find(ino);
    return found == kept_.end() ? floorOf(ino) : found->second.count;
  }
  void toWire(InodeId ino, schema::DataVersion::Builder b) {
    b.setTerm(term_);
    b.setCount(countOf(ino));
    auto found = kept_.find(ino);
    if (changing_.count(ino) == 0)
      b.setRewrite(found == kept_.end() ? floorOf(ino) : found->second.rewrite);
  }

 private:
  static constexpr uint64_t kInodesPerRange = 1024, kRanges = 65536;
  static constexpr uint64_t kTermsPerRestore = uint64_t(1) << (kTermBits - kLeapBits);
  static constexpr uint64_t kCountsPerTerm = (uint64_t(1) << 63) / kTermsPerRestore;
  struct Kept {
    uint64_t count = 0;
    uint64_t rewrite = 0;
    uint64_t age = 0;
    SessionId lastHolder;
    bool mustMove = false;  // before its lease ends
  };

  static uint64_t rangeOf(InodeId ino) { return ino.value / kInodesPerRange % kRanges; }
  uint64_t floorOf(InodeId ino) const {
    auto found = floors_.find(rangeOf(ino));
    return found == floors_.end() ? first_ : found->second;
  }
  Kept& keep(InodeId ino) {
    auto found = kept_.find(ino);
    if (found == kept_.end()) {
      if (kept_.size() >= keptMax_) forgetOldest();
      found = kept_.emplace(ino, Kept{floorOf(ino), floorOf(ino), 0, SessionId()}).first;
    } else {
      byAge_.erase(found->second.age);
    }
    found->second.age = ++ages_;
    byAge_[found->second.age] = ino;
    return found->second;
  }
  void forgetOldest() {
    auto oldest = byAge_.begin();
    kept_.erase(oldest->second);
    floors_[rangeOf(oldest->second)] = ++counter_;  // above whatever was told of it
    byAge_.erase(oldest);
  }

  const uint64_t term_;
  const size_t keptMax_;
  const uint64_t first_ = term_ % kTermsPerRestore * kCountsPerTerm + 1;
  uint64_t counter_ = first_;
  std::map<uint64_t, uint64_t> floors_;  // by range
  uint64_t ages_ = 0;
  std::map<InodeId, Kept> kept_;
  std::map<uint64_t, InodeId> byAge_;
  std::map<InodeId, uint32_t> changing_;
};

}  // namespace dfs
