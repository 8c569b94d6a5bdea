#include "fuse-client/file/reader.h"

#include "fuse-client/file/read_retries.h"

namespace dfs {
namespace {

constexpr uint64_t kReadRestartsMax = 6;  // a lease that comes and goes makes three
constexpr uint64_t kMissingBlockPauseMs = 100;
constexpr uint64_t kPrefetchedBytesMax = 8U << 20;

}  // namespace

struct Reader::Operation {
  // One read, through all its attempts.
  static constexpr uint64_t kNever = UINT64_MAX;

  Operation(File& of, uint64_t from, uint32_t count, ReadHow how, bool ahead)
      : file(of),
        offset(from),
        bytes(count),
        readsAhead(ahead),
        request(file.io(), offset, bytes,
                how.cached ? PendingIo::Kind::CACHED_READ : PendingIo::Kind::READ),
        pages(file.kernel(), offset, bytes, how) {}

  bool needsLease() const { return file.io().restarts() >= leaseAtRestarts; }

  File& file;
  const uint64_t offset;
  const uint32_t bytes;
  const bool readsAhead;
  PendingIo::Request request;
  KernelFile::Read pages;
  ReadRetries retries;
  uint64_t fileSize = 0;              // as of the current attempt
  uint64_t leaseAtRestarts = kNever;  // then it takes the lease, once, so that other mounts wait
  kj::Own<LeaseUse> lease;
  bool hasFailed = false;  // whatever has changed meanwhile
};

Reader::Reader(Env& env, Session& session, BlockSource& storage, MetadataCache& cache,
               MetadataClient& metadata, RecentWrites& recentWrites, kj::TaskSet& tasks,
               FileLeases* leases, uint32_t readAheadPieceBytes)
    : env_(env),
      session_(session),
      recentWrites_(recentWrites),
      leases_(leases),
      readAhead_(env.clock, storage, recentWrites, readAheadPieceBytes),
      prefetch_(env.clock, cache, storage, readAhead_,
                kj::min(recentWrites.bytesMax() / 4, kPrefetchedBytesMax)),
      maps_(session, cache, metadata, tasks) {}

Task<ReadResult> Reader::read(kj::Own<File> file, uint64_t offset, uint32_t bytes, ReadHow how,
                              bool readsAhead) {
  Operation op(*file, offset, bytes, how, readsAhead);
  file->touch();
  if (session_.leaseValid() && op.pages.mayAnswer(file->answeredSize().value_or(0))) {
    auto recent = recentWrites_.read(*file, offset, bytes);
    KJ_IF_MAYBE(data, recent) {
      op.pages.answered(data->size());
      co_return kj::mv(*data);
    }
  }
  // At the end of what is known the file may already be longer: what extends it is waited for too.
  bool inside = file->held() && offset + bytes <= file->map().size();
  // Also those without an answer: the kernel has dropped their pages, or it would not ask, and keeps what this READ brings.
  co_await file->io().done(Which::WRITES, offset, inside ? offset + bytes : PendingIo::kNoEnd,
                           op.request.id());
  if (leases_ != nullptr) op.leaseAtRestarts = file->io().restarts() + kReadRestartsMax;
  auto aheadBytes = readsAhead ? readAhead_.windowBytesMax() : 0;
  for (;;) {
    if (op.needsLease() || op.request.isOverwritten()) co_await holdOffWriters(op);
    auto map = co_await maps_.resolve(*file, offset, bytes, aheadBytes);
    if (!map.ok()) co_return map.err();
    auto data = co_await readBlocks(op, *map);
    if (op.lease.get() != nullptr && !op.lease->good()) op.lease = nullptr;
    if (!op.hasFailed && !isCurrent(op, *map)) continue;
    if (data.ok()) op.pages.answered(data->size());
    co_return kj::mv(data);
  }
}

bool Reader::isCurrent(const Operation& op, const ResolvedMap& map) const {
  // V7, G3: otherwise what was read belongs to a state that is over.
  return map.isCurrent() && map.era() == session_.era() && !op.request.isOverwritten() &&
         op.pages.mayAnswer(op.fileSize);
}

bool Reader::mayShowLostWrites(const File& file, const std::vector<ReadSlice>& slices) const {
  // Where a write was lost, the block has older bytes, nothing, or bytes that were cut off (Y3).
  return leases_ != nullptr && std::ranges::any_of(slices, [&](auto& slice) {
           auto chain = slice.block.chain();
           return chain && file.contents().mayHaveLostWrites(session_.view(), chain);
         });
}

Task<void> Reader::holdOffWriters(Operation& op) {
  if (op.needsLease()) {
    op.leaseAtRestarts = Operation::kNever;
    op.lease = co_await leases_->holdStill(kj::addRef(op.file));
  }
  while (op.request.takeOverwritten()) {
    op.pages.excludeWriters();
    co_await op.file.io().done(Which::WRITES, op.offset, op.offset + op.bytes);
  }
}

Task<ReadResult> Reader::readBlocks(Operation& op, ResolvedMap& map) {
  if (!map.isCurrent()) {
    map.expire();
    co_return Errno::AGAIN;
  }
  op.fileSize = map.blocks().size();
  if (!op.pages.mayAnswer(op.fileSize)) {
    map.expire();
    // Beside local writers, the kernel's size could otherwise chase the file's for long.
    if (op.file.isOpenForWrite() && op.leaseAtRestarts != Operation::kNever) {
      op.pages.excludeWriters();
      op.leaseAtRestarts = 0;
      co_return Errno::AGAIN;
    }
    bool mayRetry = co_await op.pages.prepare(op.fileSize);
    op.hasFailed = !mayRetry;
    co_return Errno::INTR;
  }
  auto slices = map.blocks().slices(op.offset, op.bytes);
  auto version = map.version();
  op.pages.fetches(version);
  map.ignoreRestarts();  // which that may have caused
  if (op.retries.isExhausted(slices, version, map.isLeased())) {
    KJ_LOG(ERROR, "a block of a file is missing", op.file.ino(), op.offset);
    op.hasFailed = true;
    co_return Errno::IO;
  }
  auto fetched = fetch(op, map, version);
  if (map.isLeased()) {
    ChainId last;
    for (const auto& slice : slices) {
      auto chain = slice.block.chain();
      if (chain && std::exchange(last, chain) != chain)
        fetched = op.file.storeRequests().track(chain, kj::mv(fetched));
    }
  }
  auto data = co_await kj::mv(fetched);
  if (map.holdsLease()) co_await session_.whenValid();
  if (isCurrent(op, map) && map.isLeased() && mayShowLostWrites(op.file, slices)) {
    co_await leases_->verifyWrites(op.file);
    map.expire();
    co_return Errno::AGAIN;
  }
  if (data.err() != Errno::NO_BLOCK) co_return kj::mv(data);
  if (isCurrent(op, map)) {
    maps_.invalidate(op.file.ino());  // C9
    op.retries.noteMissing(kj::mv(slices), version);
    if (map.isLeased())
      co_await env_.clock.timer().afterDelay(kMissingBlockPauseMs * kj::MILLISECONDS);
  }
  map.expire();
  co_return Errno::AGAIN;
}

kj::Promise<ReadResult> Reader::fetch(const Operation& op, const ResolvedMap& map,
                                      const DataVersion& version) {
  auto& file = op.file;
  ReadAhead::Version contents{version, map.era(), file.io().restarts(), file.changes(),
                              file.losses()};
  auto stream = op.readsAhead && !file.isChanging() ? file.ino() : InodeId();
  ReadAhead::Request wanted{stream, op.offset, op.bytes, map.view(), contents};
  if (map.isLeased()) return readAhead_.read(wanted, map.blocks());
  return fetchUnleased(file.ino(), wanted, map.blocks());
}

Task<ReadResult> Reader::fetchUnleased(InodeId ino, ReadAhead::Request request,
                                       const BlockMap& map) {
  auto slices = map.slices(request.offset, request.bytes);
  kj::Promise<kj::Maybe<kj::Array<kj::byte>>> prefetched = kj::Maybe<kj::Array<kj::byte>>();
  if (slices.size() == 1 && slices[0].stored == slices[0].bytes)
    prefetched = prefetch_.read(ino, request.offset, slices[0].bytes);
  auto early = co_await kj::mv(prefetched);  // in any case, or sequential reads would be reordered
  KJ_IF_MAYBE(data, early) co_return kj::mv(*data);
  co_return co_await readAhead_.read(request, map);
}

}  // namespace dfs
