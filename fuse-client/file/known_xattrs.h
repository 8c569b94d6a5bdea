#pragma once
// Which extended attributes one file is known not to have, so that a write need not ask for security.capability. Right only under the
// lease: another session's change recalls that.
//
// Thread: the loop's; a value. Owner: File. Invariant: an answer counts only if no change of this mount began or ended since its mark().

#include <cstdint>

namespace dfs {

class KnownXattrs {
 public:
  bool none() const { return !some_ && changing_ == 0; }
  bool noCapability() const { return (!some_ || !capability_) && changing_ == 0; }

  uint64_t mark() const { return changes_; }  // taken before a question
  void told(bool some, uint64_t mark) {
    some_ = some || mark != changes_;
    capability_ = true;
  }
  void toldNoCapability(uint64_t mark) { capability_ = capability_ && mark != changes_; }

  uint64_t beginChange() {  // the mark of its answer
    ++changing_;
    return ++changes_ + 1;
  }
  void endChange() {
    --changing_;
    ++changes_;
  }
  void changed(bool some, uint64_t mark) { told(some || changing_ != 0, mark); }  // after endChange()

 private:
  bool some_ = true;
  bool capability_ = true;  // security.capability may be among them
  uint32_t changing_ = 0;
  uint64_t changes_ = 0;
};

}  // namespace dfs
