#include "fuse-client/file/file_prefetch.h"

namespace dfs {
namespace {

constexpr int32_t kFirstMisses = 3;  // small files read from the stores, then others are asked for
constexpr int32_t kPauseMisses = 1'000;  // after much that nobody wanted
constexpr uint32_t kFilesFirst = 8;
constexpr uint32_t kFilesMax = 256;
constexpr uint32_t kNumbersEach = 4;  // of inodes that are looked at for each file: others lie between
constexpr size_t kReadMax = 50'000;

}  // namespace

kj::Promise<kj::Maybe<kj::Array<kj::byte>>> FilePrefetch::read(InodeId ino, uint64_t from,
                                                                uint32_t bytes) {
  using Result = kj::Maybe<kj::Array<kj::byte>>;
  auto known = cache_.smallFile(ino);
  if (known == nullptr || from + bytes > KJ_ASSERT_NONNULL(known).bytes) return Result(nullptr);
  if (from == 0) {
    if (read_.size() >= kReadMax) read_.clear();
    read_[ino.value] = KJ_ASSERT_NONNULL(known).since;
  }
  auto found = pieces_.find(ino.value);
  if (found == pieces_.end()) {
    if (from == 0) budget_.missed();
    if (from == 0 && ++misses_ > kFirstMisses) askAround(ino);
    return Result(nullptr);
  }
  auto piece = kj::addRef(*found->second);
  if (from == 0) budget_.hit();
  if (from + bytes == piece->file.bytes) drop(ino.value);  // the kernel has it now
  bool near = ino.value <= askedTo_ && askedTo_ - ino.value < files_;
  if (near && pieces_.size() < files_ / 2) askAround(InodeId(askedTo_));
  return wait(kj::mv(piece), from, bytes);
}

Task<kj::Maybe<kj::Array<kj::byte>>> FilePrefetch::wait(kj::Own<Piece> piece, uint64_t from,
                                                         uint32_t bytes) {
  while (!piece->here) co_await piece->arrived.next();
  auto now = cache_.smallFile(piece->ino);
  KJ_IF_MAYBE(file, now) {
    if (file->since == piece->file.since) {
      if (piece->data.size() > 0)
        co_return piece->data.slice(from, from + bytes).attach(kj::addRef(*piece));
    }
  }
  co_return nullptr;
}

void FilePrefetch::askAround(InodeId ino) {
  if (!budget_.allows()) return;
  // The next ones first. Who reads in another order finds those before it, too.
  files_ = kj::min(kj::max(files_ * 2, kFilesFirst), kFilesMax);
  std::vector<kj::Own<Piece>> pieces;
  uint32_t bytes = 0;
  auto numbers = uint64_t(files_) * kNumbersEach;
  for (uint64_t i = 1; i < 2 * numbers && pieces.size() < files_; ++i) {
    auto number = i < numbers ? ino.value + i : ino.value - (i - numbers + 1);
    if (i < numbers) askedTo_ = number;
    if (pieces_.count(number) != 0) continue;
    auto known = cache_.smallFile(InodeId(number));
    KJ_IF_MAYBE(file, known) {
      auto last = read_.find(number);
      if (last != read_.end() && last->second == file->since) continue;
      if (file->bytes > kReadBytesMax - bytes) break;
      bytes += file->bytes;
      makeRoom(file->bytes);
      if (files_ == 0) break;
      auto piece = kj::refcounted<Piece>();
      piece->ino = InodeId(number);
      piece->file = *file;
      bytes_ += file->bytes;
      order_.push_back(number);
      pieces_[number] = kj::addRef(*piece);
      pieces.push_back(kj::mv(piece));
    }
  }
  budget_.fetched(pieces.size());
  if (!pieces.empty()) tasks_.add(fetch(kj::mv(pieces)));
}

void FilePrefetch::makeRoom(uint32_t bytes) {
  while (bytes_ + bytes > kBytesMax && !order_.empty()) {
    if (pieces_.count(order_.front()) != 0) {
      files_ /= 2;
      if (files_ == 0) misses_ = -kPauseMisses;
    }
    drop(order_.front());
    order_.pop_front();
  }
}

Task<void> FilePrefetch::fetch(std::vector<kj::Own<Piece>> pieces) {
  std::vector<StoreReader::SmallBlock> blocks;
  uint64_t view = 0;
  for (auto& piece : pieces) {
    blocks.push_back({piece->file.block, piece->file.bytes});
    view = kj::max(view, piece->file.view);
  }
  kj::Promise<kj::Array<kj::Array<kj::byte>>> reading = stores_.readSmall(kj::mv(blocks), view);
  auto tried = co_await attempt(kj::mv(reading));
  bool any = false;
  for (size_t i = 0; i < pieces.size(); ++i) {
    KJ_IF_MAYBE(contents, tried.value) pieces[i]->data = kj::mv((*contents)[i]);
    pieces[i]->here = true;
    pieces[i]->arrived.wake();
    any = any || pieces[i]->data.size() > 0;
  }
  if (!any) misses_ = -kPauseMisses;  // older daemons do not know the call
}

void FilePrefetch::drop(uint64_t ino) {
  auto found = pieces_.find(ino);
  if (found == pieces_.end()) return;
  bytes_ -= found->second->file.bytes;
  pieces_.erase(found);
}

}  // namespace dfs
