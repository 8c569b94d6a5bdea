#pragma once
// Tracks which extended attributes one file is known not to have, so that a write need not ask for
// security.capability. The knowledge is valid only under the file's lease, which a change by
// another session recalls.
//
// Thread: the loop's; a value. Owner: File.
// Invariant: a reply counts only if no change by this mount began or ended since the mark() that
// was taken for its request.

#include <cstdint>

namespace dfs {

class KnownXattrs {
 public:
  bool none() const { return !some_ && changing_ == 0; }
  bool noCapability() const { return (!some_ || !capability_) && changing_ == 0; }

  uint64_t mark() const { return changes_; }  // Take this before sending a request.
  void told(bool some, uint64_t mark) {
    some_ = some || mark != changes_;
    capability_ = true;
  }
  void toldNoCapability(uint64_t mark) { capability_ = capability_ && mark != changes_; }

  uint64_t beginChange() {
    // Returns the mark to pass to changed() with this change's reply.
    ++changing_;
    return ++changes_ + 1;
  }
  void endChange() {
    --changing_;
    ++changes_;
  }
  void changed(bool some, uint64_t mark) { told(some || changing_ != 0, mark); }
  // Call this after endChange().

 private:
  bool some_ = true;
  bool capability_ = true;  // The file's attributes may include security.capability.
  uint32_t changing_ = 0;
  uint64_t changes_ = 0;
};

}  // namespace dfs
