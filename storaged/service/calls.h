#pragma once
// Runs what peers ask for, for as long as the server lives.
//
// A call in Cap'n Proto goes on after its connection has ended, and one may still be on its way to
// us when the server goes. So the work belongs to this set and not to the connection, and the
// objects that peers call ask here first.
//
// Thread: the loop's. Owner: Server, and every object that peers call. Invariant: after close()
// nothing runs, and run() calls nothing.

#include "common/async/background_tasks.h"
#include "common/base/outcome.h"

#include <kj/async.h>
#include <kj/debug.h>
#include <kj/refcount.h>

#include <set>

namespace dfs {

class Calls final : public kj::Refcounted {
 public:
  template <typename F, typename... Args> kj::Promise<void> run(F start, Args... args) {
    if (tasks_.get() == nullptr) return KJ_EXCEPTION(DISCONNECTED, "this daemon is stopping");
    kj::Promise<void> work = start(args...);
    auto place = open_.insert(open_.end(), ++begun_);
    work = work.attach(kj::defer([this, place]() { open_.erase(place); }));
    auto paf = kj::newPromiseAndFulfiller<void>();
    auto fulfiller = kj::refcounted<Fulfiller>();
    fulfiller->own = kj::mv(paf.fulfiller);
    auto ok = [f = kj::addRef(*fulfiller)]() mutable { f->own->fulfill(); };
    auto failed = [f = kj::addRef(*fulfiller)](kj::Exception&& e) mutable {
      f->own->reject(kj::mv(e));
    };
    tasks_->add(work.then(kj::mv(ok), kj::mv(failed)));
    return kj::mv(paf.promise);
  }
  void close() { tasks_ = nullptr; }
  uint64_t begun() const { return begun_; }
  bool haveEnded(uint64_t first) const { return open_.empty() || *open_.begin() > first; }

 private:
  struct Fulfiller : kj::Refcounted {
    kj::Own<kj::PromiseFulfiller<void>> own;
  };

  uint64_t begun_ = 0;
  std::set<uint64_t> open_;
  kj::Own<BackgroundTasks> tasks_ = kj::heap<BackgroundTasks>("a call ended");
};

template <typename Context> kj::Promise<void> replyErrno(Context context, kj::Promise<Errno> work) {
  return work.then([context](Errno err) mutable { context.getResults().setErr(err); });
}

}  // namespace dfs
