#include "fuse-client/write/write_batcher.h"

#include "common/async/detached.h"

namespace dfs {

WriteBatcher::WriteBatcher(FileTable& files, BlockWriter& blocks, kj::TaskSet& tasks)
    : files_(files), blocks_(blocks), tasks_(tasks) {}

Task<Outcome<uint32_t>> WriteBatcher::write(LeasedFile& leased, uint64_t offset,
                                            kj::ArrayPtr<const kj::byte> bytes, uint64_t hurries) {
  auto& last = batches_[leased.file().ino()];
  bool goesOn = last.get() != nullptr && last->offset + last->data.size() == offset &&
                last->data.size() + bytes.size() <= kWriteBytesMax;
  if (!goesOn) last = kj::refcounted<Batch>(offset);
  auto all = kj::addRef(*last);
  auto before = all->data.size();
  all->data.addAll(bytes);
  if (!goesOn) {
    // Detached, for it holds what holds the promise.
    all->written =
        detached(tasks_, kj::Promise<Outcome<uint32_t>>(send(leased, kj::addRef(*all), hurries)))
            .fork();
  }
  auto written = co_await all->written.addBranch();
  if (!written.ok()) co_return written.err();
  if (*written <= before) co_return Errno::IO;
  co_return static_cast<uint32_t>(kj::min(*written - before, bytes.size()));
}

Task<Outcome<uint32_t>> WriteBatcher::send(LeasedFile& first, kj::Own<Batch> all,
                                           uint64_t hurries) {
  auto leased = first.share();
  co_await files_.window().departure(hurries);
  // While the one before it is on its way, what goes on where this ends still joins it.
  auto isOpen = [&]() {
    auto open = batches_.find(leased.file().ino());
    return open != batches_.end() && open->second.get() == all.get();
  };
  if (isOpen()) co_await leased.lockBlock(all->offset / leased.map().blockBytes()).ignoreResult();
  if (isOpen()) batches_.erase(leased.file().ino());
  auto written = co_await blocks_.write(leased, all->offset, all->data);
  co_return kj::mv(written);
}

}  // namespace dfs
