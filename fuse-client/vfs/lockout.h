#pragma once
// While this machine's key is revoked, every call fails with ACCESS instead of waiting (A19). The
// same holds after the end of a session that no other may follow (SessionOptions::isSingle).
//
// Thread: the loop's. Owner: Session; outlives the calls that it guards.

#include "common/async/waiting.h"
#include "common/base/outcome.h"

#include <string>

namespace dfs {

class Lockout {
 public:
  void arm() { isArmed_ = true; }
  // Call it once a lockout is possible, as when the session has a key. Until then calls are not
  // guarded.
  void begin(std::string reason) {
    isArmed_ = true;
    reason_ = kj::mv(reason);
    began_.wake();
  }
  void end() { reason_.clear(); }
  bool isArmed() const { return isArmed_; }
  bool isActive() const { return !reason_.empty(); }
  const std::string& reason() const { return reason_; }

  template <typename T, typename Instead>
  kj::Promise<T> guard(kj::Promise<T> work, Instead instead) {
    // Drops the work when a lockout begins, and returns the result of `instead`.
    if (!isArmed_) return kj::mv(work);
    if (isActive()) return kj::evalLater(kj::mv(instead));
    return work.exclusiveJoin(began_.next().then(kj::mv(instead)));
  }
  template <typename T> kj::Promise<T> guard(kj::Promise<T> work) {
    return guard(kj::mv(work), []() -> T { return Errno::ACCESS; });
  }

 private:
  bool isArmed_ = false;
  std::string reason_;
  Signal began_;
};

}  // namespace dfs
