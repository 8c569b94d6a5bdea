#include "fuse-client/file/block_map_resolver.h"

#include "fuse-client/file/rows.h"

namespace dfs {
namespace {

constexpr uint64_t kGroupRows = MetadataCache::kRowsPerGroup;

}  // namespace

bool ResolvedMap::isCurrent() const {
  bool isValid = isLeased() ? lease_->good() : rows_.get() != nullptr;
  return isValid && restarts_ == file_->io().restarts();
}

void ResolvedMap::expire() {
  lease_ = nullptr;
  rows_ = nullptr;
}

Task<Outcome<ResolvedMap>> BlockMapResolver::resolve(File& file, uint64_t offset, uint32_t bytes,
                                                     uint64_t aheadBytes) {
  if (file.recovering()) co_await file.recovered();
  ResolvedMap map(file, session_.era());
  // What is written here is not at the name server before the recall is done.
  while (file.held() && file.lease().leaving()) co_await file.lease().next();
  if (file.held()) {
    co_await session_.whenValid();
    if (!file.held() || file.lease().leaving()) co_return kj::mv(map);
    map.lease_ = file.lease().use();
    uint64_t unit = file.map().blockBytes();
    auto err = co_await ensureRows(metadata_, kj::addRef(file), offset / unit,
                                   (offset + bytes - 1) / unit);
    if (err != Errno::OK && map.lease_->good()) co_return err;
    if (err != Errno::OK) map.expire();
  } else if (file.blockBytes() == 0) {
    auto attr = co_await metadata_.getattr(file.ino());
    if (!attr.ok()) co_return attr.err();
    file.learnBlockBytes(attr->first.blockBytes == 0 ? kBlockBytes : attr->first.blockBytes);
  } else {
    uint64_t unit = file.blockBytes();
    auto extra = aheadBytes == 0 ? 0 : aheadBytes / unit + 1;
    map.rows_ = co_await rowsOf(file, offset / unit, (offset + bytes - 1) / unit + 1, extra);
    if (map.rows_->err != Errno::OK) co_return map.rows_->err;
  }
  co_return kj::mv(map);
}

kj::Promise<kj::Own<FetchedRows>> BlockMapResolver::rowsOf(File& file, uint64_t first, uint64_t end,
                                                           uint64_t extra) {
  auto group = first / kGroupRows;
  kj::Own<RowsBatch> alone;
  bool isGroup = (end - 1) / kGroupRows == group;
  if (isGroup) {
    KJ_IF_MAYBE(known, cache_.rows(file.ino(), group))
      return rowsIn(*known, file.blockBytes(), first, end + extra);
  }
  // Reads that arrive before the call is sent share it.
  auto& batch = isGroup ? batches_[{file.ino(), group}] : alone;
  if (batch.get() == nullptr) {
    batch = isGroup ? kj::refcounted<RowsBatch>(group * kGroupRows, (group + 1) * kGroupRows, true)
                    : kj::refcounted<RowsBatch>(first, end, false);
    tasks_.add(sendRows(kj::addRef(file), kj::addRef(*batch)));
  }
  auto pair = kj::newPromiseAndFulfiller<kj::Own<FetchedRows>>();
  batch->waiters.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

Task<void> BlockMapResolver::sendRows(kj::Own<File> file, kj::Own<RowsBatch> batch) {
  co_await kj::evalLater([]() {});
  auto group = batch->first / kGroupRows;
  if (batch->isGroup) batches_.erase({file->ino(), group});
  auto count = static_cast<uint32_t>(batch->end - batch->first);
  kj::Promise<capnp::Response<schema::Session::RowsResults>> sent =
      metadata_.rows(file->ino(), batch->first, count);
  auto tried = co_await attempt(kj::mv(sent));
  KJ_IF_MAYBE(failure, tried.failure) {
    for (auto& waiter : batch->waiters) waiter->reject(kj::cp(*failure));
    co_return;
  }
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  auto rows = rowsIn(answer, file->blockBytes(), batch->first, batch->end);
  if (rows->err == Errno::OK) {
    KJ_IF_MAYBE(kept, cache_.attributes(file->ino())) {
      // The name server forgets versions too, and then gives new ones.
      if (!(fromWire(kept->getDataVersion()) == rows->version)) cache_.invalidate(file->ino());
    }
    if (batch->isGroup) cache_.insert(file->ino(), group, answer);
  }
  for (auto& waiter : batch->waiters) waiter->fulfill(kj::addRef(*rows));
}

kj::Own<FetchedRows> BlockMapResolver::rowsIn(schema::Session::RowsResults::Reader answer,
                                              uint32_t blockBytes, uint64_t first, uint64_t end) {
  auto rows = kj::refcounted<FetchedRows>();
  rows->err = answer.getErr();
  if (rows->err != Errno::OK) return rows;
  rows->map.reset(answer.getSize(), blockBytes, true);
  putRows(rows->map, answer.getRows(), first, end);
  rows->version = fromWire(answer.getDataVersion());
  rows->view = answer.getView();
  return rows;
}

}  // namespace dfs
