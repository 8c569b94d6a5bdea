#include "fuse-client/file/reader.h"

#include "fuse-client/file/read_retries.h"
#include "fuse-client/file/rows.h"

namespace dfs {
namespace {

constexpr uint32_t kReadRefusalsMax = 3;  // under the own lease, where nobody else can say more
// A file that keeps changing may be truncated and extended between two fetches of its block map.
constexpr uint32_t kChangingRefusalsMax = 16;
constexpr uint64_t kReadRestartsMax = 6;  // a lease that comes and goes makes three
constexpr uint64_t kGroupRows = MetadataCache::kRowsPerGroup;

}  // namespace

Reader::Reader(Env& env, Session& session, StoreReader& storage, MetadataCache& cache,
               MetadataClient& metadata, RecentWrites& recentWrites, kj::TaskSet& tasks,
               FileLeases* leases, uint32_t readAheadPieceBytes)
    : env_(env),
      session_(session),
      storage_(storage),
      cache_(cache),
      metadata_(metadata),
      recentWrites_(recentWrites),
      tasks_(tasks),
      leases_(leases),
      readAhead_(env.clock, storage, recentWrites, readAheadPieceBytes) {}

Task<Outcome<kj::Array<kj::byte>>> Reader::read(kj::Own<File> file, uint64_t offset, uint32_t bytes,
                                                ReadHow how, bool readsAhead) {
  using Kind = PendingIo::Kind;
  PendingIo::Request request(file->io(), offset, bytes,
                             how.cached ? Kind::CACHED_READ : Kind::READ);
  KernelFile::Read pages(file->kernel(), offset, bytes, how);
  file->touch();
  if (session_.leaseValid() && pages.mayAnswer(file->answeredSize().value_or(0))) {
    auto recent = recentWrites_.read(*file, offset, bytes);
    KJ_IF_MAYBE(data, recent) {
      pages.answered(data->size());
      co_return kj::mv(*data);
    }
  }
  // At the end of what is known the file may already be longer: what extends it is waited for too.
  bool inside = file->held() && offset + bytes <= file->map().size();
  // Also those without an answer: the kernel has dropped their pages, or it would not ask, and keeps what this READ brings.
  co_await file->io().done(Which::WRITES, offset, inside ? offset + bytes : PendingIo::kNoEnd,
                           request.id());
  ReadRetries retries;
  DataVersion refusedVersion;
  auto standstillAt = file->io().restarts() + kReadRestartsMax;
  kj::Own<LeaseUse> standstill;
  for (;;) {
    if (leases_ != nullptr && file->io().restarts() >= standstillAt) {
      standstillAt = UINT64_MAX;
      standstill = co_await leases_->holdStill(kj::addRef(*file));
    }
    while (request.takeOverwritten()) {
      pages.excludeWriters();
      co_await file->io().done(Which::WRITES, offset, offset + bytes);
    }
    if (file->recovering()) co_await file->recovered();
    auto restarts = file->io().restarts();
    auto era = session_.era();
    std::vector<ReadSlice> slices;
    uint64_t view = 0, size = 0;
    DataVersion version;
    kj::Own<LeaseUse> use;
    kj::Own<RowsAnswer> rows;
    // What is written here is not at the name server before the recall is done.
    while (file->held() && file->lease().leaving()) co_await file->lease().next();
    if (file->held() && !file->lease().leaving()) {
      co_await session_.whenValid();
      if (!file->held() || file->lease().leaving()) continue;
      use = file->lease().use();
      uint64_t blockBytes = file->map().blockBytes();
      auto err = co_await ensureRows(metadata_, kj::addRef(*file), offset / blockBytes,
                                     (offset + bytes - 1) / blockBytes);
      if (!use->good()) continue;
      if (err != Errno::OK) co_return err;
      slices = file->map().slices(offset, bytes);
      size = file->map().size();
      view = file->lease().view();
      version = file->kernel().cache().version;
    } else {
      if (file->blockBytes() == 0) {
        auto attr = co_await metadata_.getattr(file->ino());
        if (!attr.ok()) co_return attr.err();
        file->learnBlockBytes(attr->first.blockBytes == 0 ? kBlockBytes : attr->first.blockBytes);
        continue;
      }
      uint64_t unit = file->blockBytes();
      auto extra = readsAhead ? readAhead_.windowBytesMax() / unit + 1 : 0;
      rows = co_await rowsOf(*file, offset / unit, (offset + bytes - 1) / unit + 1, extra);
      if (rows->err != Errno::OK) co_return rows->err;
      slices = rows->map.slices(offset, bytes);
      size = rows->map.size();
      view = rows->view;
      version = rows->version;
    }
    if (restarts != file->io().restarts()) continue;
    if (!pages.mayAnswer(size)) {
      use = nullptr;
      // Beside local writers, the kernel's size could otherwise chase the file's for long.
      if (leases_ != nullptr && file->isOpenForWrite() && standstillAt != UINT64_MAX) {
        pages.excludeWriters();
        standstillAt = 0;
        continue;
      }
      bool mayRetry = co_await pages.prepare(size);
      if (!mayRetry) co_return Errno::INTR;
      continue;
    }
    pages.fetches(version);
    restarts = file->io().restarts();
    bool held = use.get() != nullptr;
    auto triesMax = held ? kReadRefusalsMax : version == refusedVersion ? 1 : kChangingRefusalsMax;
    if (retries.failuresOf(slices) >= triesMax) {
      KJ_LOG(ERROR, "a block of a file is missing", file->ino(), offset);
      co_return Errno::IO;
    }
    ReadAhead::Version contents{version, era, restarts, file->changes(), file->losses()};
    auto stream = readsAhead && !file->isChanging() ? file->ino() : InodeId();
    ReadAhead::Request wanted{stream, offset, bytes, view, contents};
    kj::Promise<ReadResult> reading =
        held ? readAhead_.read(wanted, file->map()) : readUnheld(file->ino(), wanted, kj::mv(rows));
    auto data = co_await kj::mv(reading);
    if (use.get() != nullptr && use->good()) co_await session_.whenValid();
    bool stale = restarts != file->io().restarts() || request.isOverwritten() ||
                 !pages.mayAnswer(size) || era != session_.era() ||
                 (use.get() != nullptr && !use->good());
    if (stale) continue;  // V7, G3: what was read belongs to a state that is over
    if (data.ok()) {
      pages.answered(data->size());
      co_return kj::mv(data);
    }
    if (data.err() != Errno::NO_BLOCK) co_return data.err();
    cache_.invalidate(file->ino());  // the next rows are asked for after this refusal (C9)
    retries.noteMissing(kj::mv(slices));
    refusedVersion = version;
    if (use.get() != nullptr) {
      co_await env_.clock.timer().afterDelay(100 * kj::MILLISECONDS);
    }
  }
}

Task<ReadResult> Reader::readUnheld(InodeId ino, ReadAhead::Request request,
                                    kj::Own<RowsAnswer> rows) {
  auto slices = rows->map.slices(request.offset, request.bytes);
  kj::Promise<kj::Maybe<kj::Array<kj::byte>>> prefetched = kj::Maybe<kj::Array<kj::byte>>();
  if (slices.size() == 1 && slices[0].stored == slices[0].bytes)
    prefetched = prefetch_.read(ino, request.offset, slices[0].bytes);
  auto early = co_await kj::mv(prefetched);  // in any case, or sequential reads would be reordered
  KJ_IF_MAYBE(data, early) co_return kj::mv(*data);
  co_return co_await readAhead_.read(request, rows->map);
}

kj::Promise<kj::Own<Reader::RowsAnswer>> Reader::rowsOf(File& file, uint64_t first, uint64_t end,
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
    batch = kj::refcounted<RowsBatch>();
    batch->first = isGroup ? group * kGroupRows : first;
    batch->end = isGroup ? batch->first + kGroupRows : end;
    batch->isGroup = isGroup;
    tasks_.add(sendRows(kj::addRef(file), kj::addRef(*batch)));
  }
  auto pair = kj::newPromiseAndFulfiller<kj::Own<RowsAnswer>>();
  batch->waiters.push_back(kj::mv(pair.fulfiller));
  return kj::mv(pair.promise);
}

Task<void> Reader::sendRows(kj::Own<File> file, kj::Own<RowsBatch> batch) {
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

kj::Own<Reader::RowsAnswer> Reader::rowsIn(schema::Session::RowsResults::Reader answer,
                                           uint32_t blockBytes, uint64_t first, uint64_t end) {
  auto rows = kj::refcounted<RowsAnswer>();
  rows->err = answer.getErr();
  if (rows->err != Errno::OK) return rows;
  rows->map.reset(answer.getSize(), blockBytes, true);
  putRows(rows->map, answer.getRows(), first, end);
  rows->version = fromWire(answer.getDataVersion());
  rows->view = answer.getView();
  return rows;
}

}  // namespace dfs
