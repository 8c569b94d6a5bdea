#include "storaged/block/shared_sync.h"

#include <utility>

namespace dfs::block {

kj::Promise<Errno> SharedSync::next() {
  if (idle()) {
    current_ = kj::Promise<Errno>(run()).fork();
    return current();
  }
  if (next_ == nullptr) {
    auto after = current().then([this](Errno) -> kj::Promise<Errno> {
      current_ = std::exchange(next_, nullptr);
      return run();
    });
    next_ = after.fork();
  }
  return KJ_ASSERT_NONNULL(next_).addBranch();
}

Task<Errno> SharedSync::run() {
  // In a later turn, so that current_ is set before it ends.
  co_await kj::evalLater([]() {});
  auto err = co_await sync_();
  if (next_ == nullptr) last_ = std::exchange(current_, nullptr);
  co_return err;
}

}  // namespace dfs::block
