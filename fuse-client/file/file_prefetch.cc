#include "fuse-client/file/file_prefetch.h"

#include <algorithm>
#include <utility>

namespace dfs {
namespace {

constexpr size_t kFilesPerFetchMax = kChecksumRangesMax;
constexpr uint64_t kBytesPerReadFile =
    256;  // of bytesMax, for each file that is remembered as read
constexpr uint64_t kUnusedPieceMs = 30'000;
constexpr size_t kEntriesWorthConnecting = 8;

}  // namespace

FilePrefetch::FilePrefetch(Clock& clock, MetadataCache& cache, BlockSource& stores,
                           ReadAhead& readAhead, uint64_t bytesMax)
    : clock_(clock),
      cache_(cache),
      stores_(stores),
      readAhead_(readAhead),
      bytesMax_(bytesMax),
      credit_(bytesMax),
      candidates_(cache, bytesMax / 2,
                  [this](InodeId ino, const SmallFile& file) { return isWanted(ino, file); }) {}

// --- serving reads ---

kj::Promise<kj::Maybe<kj::Array<kj::byte>>> FilePrefetch::read(InodeId ino, uint64_t from,
                                                               uint32_t bytes) {
  using Result = kj::Maybe<kj::Array<kj::byte>>;
  auto known = cache_.smallFile(ino);
  if (known == nullptr || from + bytes > KJ_ASSERT_NONNULL(known).bytes) return Result(nullptr);
  const auto& file = KJ_ASSERT_NONNULL(known);
  auto piece = currentPiece(ino);
  bool isHit = piece.get() != nullptr;
  if (from + bytes == file.bytes) drop(ino);  // the kernel has it now
  if (!isHit) earn(bytes / 4);
  if (from == 0) firstRead(ino, file, isHit);
  if (!isHit) return Result(nullptr);
  return serve(kj::mv(piece), from, bytes);
}

Task<kj::Maybe<kj::Array<kj::byte>>> FilePrefetch::serve(kj::Own<Piece> piece, uint64_t from,
                                                         uint32_t bytes) {
  while (!piece->here) co_await piece->arrived.next();
  if (piece->data.size() == 0 || !isCurrent(*piece)) {
    earn(bytes / 4);
    co_return nullptr;
  }
  bool isLast = from + bytes == piece->file.bytes;
  earn((isLast ? prefetchCost(bytes) : bytes) + bytes / 2);  // what it has cost, and more
  auto part = piece->data.slice(from, from + bytes);
  co_return part.attach(kj::mv(piece));
}

bool FilePrefetch::isCurrent(const Piece& piece) {
  auto now = cache_.smallFile(piece.ino);
  KJ_IF_MAYBE(file, now) {
    return file->since == piece.file.since && file->block == piece.file.block &&
           file->bytes == piece.file.bytes;
  }
  return false;
}

kj::Own<FilePrefetch::Piece> FilePrefetch::currentPiece(InodeId ino) {
  auto found = byInode_.find(ino.value);
  if (found == byInode_.end()) return {};
  if (isCurrent(**found->second)) return kj::addRef(**found->second);
  drop(ino);
  return {};
}

bool FilePrefetch::isWanted(InodeId ino, const SmallFile& file) const {
  auto piece = byInode_.find(ino.value);
  if (piece != byInode_.end() && (*piece->second)->file.since == file.since) return false;
  auto last = read_.find(ino.value);
  return last == read_.end() || last->second != file.since;
}

void FilePrefetch::earn(uint64_t bytes) {
  credit_ = std::min(credit_ + bytes, bytesMax_);
}

// --- fetching ---

void FilePrefetch::firstRead(InodeId ino, const SmallFile& file, bool isHit) {
  if (read_.size() >= bytesMax_ / kBytesPerReadFile) read_.clear();
  if (std::exchange(read_[ino.value], file.since) == file.since) return;
  if (!hasConnected_ &&
      cache_.listedPart(file.directory).entries.size() >= kEntriesWorthConnecting) {
    // Beside this read, which may be waiting for its own connection.
    hasConnected_ = true;
    stores_.connectForSmallReads(file.block.chain());
  }
  request(candidates_.after(ino, file.directory, isHit, credit_));
}

void FilePrefetch::request(const std::vector<InodeId>& files) {
  std::vector<kj::Own<Piece>> batch;
  uint64_t batchBytes = 0;
  for (auto ino : files) {
    auto known = cache_.smallFile(ino);
    if (known == nullptr) continue;
    const auto& file = KJ_ASSERT_NONNULL(known);
    if (file.bytes > kReadBytesMax || !isWanted(ino, file)) continue;
    auto piece = addPiece(ino, file);
    if (piece.get() == nullptr) break;
    if (batch.size() == kFilesPerFetchMax || batchBytes + file.bytes > kReadBytesMax) {
      tasks_.add(fetch(std::exchange(batch, {})));
      batchBytes = 0;
    }
    batchBytes += file.bytes;
    batch.push_back(kj::mv(piece));
  }
  if (batch.empty()) return;
  tasks_.add(fetch(kj::mv(batch)));
  if (!std::exchange(isDroppingUnused_, true)) tasks_.add(dropUnused());
}

kj::Own<FilePrefetch::Piece> FilePrefetch::addPiece(InodeId ino, const SmallFile& file) {
  auto cost = prefetchCost(file.bytes);
  if (cost > credit_) return {};
  drop(ino);  // an outdated one
  // Dropping a piece that is in flight would free nothing.
  while (bytes_ + cost > bytesMax_ && pieces_.front()->here) drop(pieces_.front()->ino);
  if (bytes_ + cost > bytesMax_ || !readAhead_.reserve(cost)) return {};
  credit_ -= cost;
  bytes_ += cost;
  auto piece = kj::refcounted<Piece>();
  piece->ino = ino;
  piece->file = file;
  piece->requestedMs = clock_.bootMs();
  byInode_[ino.value] = pieces_.insert(pieces_.end(), kj::addRef(*piece));
  return piece;
}

Task<void> FilePrefetch::fetch(std::vector<kj::Own<Piece>> pieces) {
  std::vector<BlockRange> blocks;
  uint64_t view = 0;
  for (auto& piece : pieces) {
    blocks.push_back({piece->file.block, 0, piece->file.bytes});
    view = kj::max(view, piece->file.view);
  }
  kj::Promise<kj::Array<kj::Array<kj::byte>>> reading = stores_.readSmall(kj::mv(blocks), view);
  auto tried = co_await attempt(kj::mv(reading));
  for (size_t i = 0; i < pieces.size(); ++i) {
    KJ_IF_MAYBE(contents, tried.value) pieces[i]->data = kj::mv((*contents)[i]);
    pieces[i]->here = true;
    pieces[i]->arrived.wake();
  }
}

// --- freeing memory ---

void FilePrefetch::drop(InodeId ino) {
  auto found = byInode_.find(ino.value);
  if (found == byInode_.end()) return;
  auto cost = prefetchCost((*found->second)->file.bytes);
  bytes_ -= cost;
  readAhead_.unreserve(cost);
  pieces_.erase(found->second);
  byInode_.erase(found);
}

Task<void> FilePrefetch::dropUnused() {
  while (!pieces_.empty()) {
    co_await clock_.sleep(kUnusedPieceMs);
    while (!pieces_.empty() && pieces_.front()->requestedMs + kUnusedPieceMs <= clock_.bootMs())
      drop(pieces_.front()->ino);
  }
  isDroppingUnused_ = false;
}

}  // namespace dfs
