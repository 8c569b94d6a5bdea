#pragma once
// Keeps a file's lease from being released, and revalidates it after each wait, because a lease in
// use is still lost when its session ends.
//
// Thread: the loop's. Owner: a coroutine's frame. The guard must outlive the promises that it
// returns, and must not move while one is pending.
// Invariant: its promises yield IO if the guard has become invalid. The check runs in the
// event-loop turn that resumes the caller, so after any other result the guard is valid until the
// caller's next co_await.

#include "fuse-client/file/file.h"

namespace dfs {

class LeaseGuard {
 public:
  LeaseGuard(File& file, kj::Own<LeaseUse> use) : file_(kj::addRef(file)), use_(kj::mv(use)) {}
  // `use` is null if the lease was refused. Such a guard is never valid.
  explicit LeaseGuard(File& file) : LeaseGuard(file, file.lease().use()) {}
  // REQUIRES: file.held()

  LeaseGuard(LeaseGuard&&) = default;
  virtual ~LeaseGuard() noexcept(false) = default;
  KJ_DISALLOW_COPY(LeaseGuard);

  File& file() { return *file_; }
  bool holdsLease() const { return use_.get() != nullptr && use_->good(); }
  virtual bool valid() const { return holdsLease(); }

  // T is Errno or an Outcome. The checks are continuations, not coroutines, because KJ runs a
  // continuation when its result is fetched, whereas other events may run between a coroutine's end
  // and its caller.
  template <typename T> kj::Promise<T> wait(kj::Promise<T> work) {
    return work.then([this](T&& result) { return valid() ? kj::mv(result) : T(Errno::IO); });
  }
  template <typename T> kj::Promise<T> wait(Task<T> work) {
    return wait(kj::Promise<T>(kj::mv(work)));
  }
  kj::Promise<Errno> wait(kj::Promise<void> work) {
    return work.then([this]() { return status(); });
  }
  kj::Promise<Errno> wait(Task<void> work) { return wait(kj::Promise<void>(kj::mv(work))); }

 protected:
  Errno status() const { return valid() ? Errno::OK : Errno::IO; }

  kj::Own<File> file_;

 private:
  kj::Own<LeaseUse> use_;
};

}  // namespace dfs
