#include "fuse-client/file/read_ahead.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kStreamsPerFile = 64;
constexpr uint64_t kStreamIdleMs = 5'000;
constexpr uint64_t kCongestedPieceMs = 750;  // well below the timeout of a read
constexpr uint64_t kWindowGrowth = 4;        // times what was read from the start of a file
constexpr uint32_t kSmallestPieceShare = 8;

}  // namespace

ReadAhead::ReadAhead(Clock& clock, BlockSource& storage, RecentWrites& recentWrites,
                     uint32_t pieceBytes)
    : clock_(clock),
      storage_(storage),
      recentWrites_(recentWrites),
      pieceBytes_(pieceBytes),
      congestionWindow_(pieceBytes) {}

// --- serving reads ---

kj::Promise<ReadResult> ReadAhead::read(const Request& request, const BlockMap& map) {
  auto slices = map.slices(request.offset, request.bytes);
  bool isWholeFile = request.offset == 0 && request.bytes >= map.size();
  if (!request.ino || isWholeFile || slices.empty())
    return readSlices(storage_, slices, request.viewMin);
  auto& stream = streamOf(request);
  stream.lastUsedMs = clock_.bootMs();
  ReadParts parts;
  for (auto& slice : slices) {
    addParts(parts, stream, stream.next, slice, request.viewMin);
    stream.next += slice.bytes;
  }
  ++stream.reads;
  if (stream.start == 0 && stream.next == map.size()) credit_ = map.size();
  dropPieces(stream, stream.next);
  fillWindow(stream, request, map);
  return kj::mv(parts).join();
}

ReadAhead::Stream& ReadAhead::streamOf(const Request& request) {
  auto& streams = files_[request.ino];
  if (streams.version != request.version) dropStreams(streams);
  streams.version = request.version;
  auto& list = streams.list;
  auto offset = request.offset;
  auto found = std::ranges::find(list, offset, &Stream::next);
  auto isInWindow = [offset](auto& one) { return one.next < offset && offset < one.fetchedTo(); };
  if (found == list.end() && activeStreams_ > 0) found = std::ranges::find_if(list, isInWindow);
  if (found != list.end()) {
    // After a gap it may use what is fetched, but has to earn more.
    if (found->next != offset) *found = {offset, offset, 0, 0, kj::mv(found->pieces)};
    list.splice(list.begin(), list, found);
    return *found;
  }
  if (list.size() == kStreamsPerFile) {
    dropPieces(list.back());
    list.pop_back();
  }
  list.push_front({offset, offset});
  // Who has read one file whole will probably read the next one too. Headers take smaller reads.
  if (offset == 0 && request.bytes >= pieceBytes_ / kSmallestPieceShare)
    list.front().firstWindow =
        std::min(kWindowGrowth * std::exchange(credit_, 0), windowBytesMax() / 2);
  return list.front();
}

void ReadAhead::addParts(ReadParts& parts, Stream& stream, uint64_t offset, const ReadSlice& slice,
                         uint64_t viewMin) {
  uint32_t done = 0;
  for (auto& piece : stream.pieces) {
    auto at = offset + done;
    if (done == slice.stored || piece->offset > at) break;
    if (piece->end <= at || piece->block != slice.block) continue;
    auto bytes = static_cast<uint32_t>(std::min<uint64_t>(slice.stored - done, piece->end - at));
    parts.addStored(bytes, take(kj::addRef(*piece), at, bytes, viewMin));
    done += bytes;
  }
  if (auto left = slice.stored - done; left > 0)
    parts.addStored(left, storage_.read(slice.block, slice.from + done, left, viewMin));
  parts.addZeros(slice.bytes - slice.stored);
}

Task<ReadResult> ReadAhead::take(kj::Own<Piece> piece, uint64_t offset, uint32_t bytes,
                                 uint64_t viewMin) {
  while (!piece->isDone) co_await piece->done.next();
  auto skipped = static_cast<uint32_t>(offset - piece->offset);
  if (piece->data.size() < skipped + bytes)
    co_return co_await storage_.read(piece->block, piece->from + skipped, bytes, viewMin);
  auto part = piece->data.slice(skipped, skipped + bytes);
  co_return part.attach(kj::mv(piece));
}

// --- fetching ---

uint64_t ReadAhead::windowOf(const Stream& stream) const {
  // The kernel splits and extends a large random read, so it takes more evidence inside a file.
  auto run = stream.next - stream.start;
  auto window = stream.firstWindow;
  if (stream.start == 0 && stream.reads >= 2 && run >= pieceBytes_ / 2) {
    window = std::max(window, kWindowGrowth * run);
  } else if (stream.reads >= 4 && run >= uint64_t{2} * pieceBytes_) {
    window = run;
  }
  auto share = recentWrites_.bytesMax() / (activeStreams_ + (stream.pieces.empty() ? 1 : 0));
  return std::min({window, share, congestionWindow_});
}

void ReadAhead::fillWindow(Stream& stream, const Request& request, const BlockMap& map) {
  auto window = windowOf(stream);
  if (window < request.bytes) return;
  auto pieceBytes = std::max<uint64_t>(request.bytes, std::min<uint64_t>(pieceBytes_, window / 2));
  for (auto at = stream.fetchedTo(); at < map.size();) {
    // A piece ends where a read is expected to end, so that reads need no copy.
    auto end = at + pieceBytes;
    end = std::min(end - (end - stream.next) % request.bytes, map.size());
    if (end > stream.next + window || bytes_ + (end - at) > recentWrites_.bytesMax()) return;
    for (auto& slice : map.slices(at, static_cast<uint32_t>(end - at))) {
      if (slice.stored > 0) addPiece(stream, at, slice, request.viewMin);
      at += slice.bytes;
    }
  }
}

void ReadAhead::addPiece(Stream& stream, uint64_t offset, const ReadSlice& slice,
                         uint64_t viewMin) {
  auto piece = kj::refcounted<Piece>();
  piece->offset = offset;
  piece->end = offset + slice.stored;
  piece->block = slice.block;
  piece->from = slice.from;
  piece->fetching = fetch(*piece, viewMin);
  if (stream.pieces.empty()) ++activeStreams_;
  stream.pieces.push_back(kj::mv(piece));
  bytes_ += slice.stored;
  recentWrites_.leaveRoom(bytes_);
}

Task<void> ReadAhead::fetch(Piece& piece, uint64_t viewMin) {
  auto beganMs = clock_.bootMs();
  auto bytes = static_cast<uint32_t>(piece.end - piece.offset);
  auto tried = co_await attempt(storage_.read(piece.block, piece.from, bytes, viewMin));
  KJ_IF_MAYBE(result, tried.value) {
    if (result->ok()) piece.data = kj::mv(**result);
  }
  // On a slow link, a long queue would make reads time out and be repeated.
  auto window = clock_.bootMs() - beganMs < kCongestedPieceMs
                    ? congestionWindow_ + bytes
                    : congestionWindow_ - std::min<uint64_t>(congestionWindow_, bytes);
  congestionWindow_ = std::clamp<uint64_t>(window, pieceBytes_, windowBytesMax());
  piece.isDone = true;
  piece.done.wake();
}

// --- freeing memory ---

bool ReadAhead::reserve(uint64_t bytes) {
  if (bytes_ + bytes > recentWrites_.bytesMax()) return false;
  bytes_ += bytes;
  recentWrites_.leaveRoom(bytes_);
  return true;
}

void ReadAhead::unreserve(uint64_t bytes) {
  bytes_ -= bytes;
  recentWrites_.leaveRoom(bytes_);
}

void ReadAhead::dropPieces(Stream& stream, uint64_t upTo) {
  auto& pieces = stream.pieces;
  while (!pieces.empty() && pieces.front()->end <= upTo) {
    bytes_ -= pieces.front()->end - pieces.front()->offset;
    pieces.pop_front();
    if (pieces.empty()) --activeStreams_;
  }
  recentWrites_.leaveRoom(bytes_);
}

void ReadAhead::dropStreams(Streams& streams) {
  for (auto& stream : streams.list) dropPieces(stream);
  streams.list.clear();
}

void ReadAhead::release(InodeId ino) {
  auto entry = files_.extract(ino);
  if (!entry.empty()) dropStreams(entry.mapped());
}

void ReadAhead::dropIdle() {
  auto nowMs = clock_.bootMs();
  if (nowMs < nextSweepMs_) return;
  nextSweepMs_ = nowMs + kStreamIdleMs;
  for (auto next = files_.begin(); next != files_.end();) {
    auto& [ino, streams] = *next++;
    auto& list = streams.list;
    for (; !list.empty() && nowMs >= list.back().lastUsedMs + kStreamIdleMs; list.pop_back())
      dropPieces(list.back());
    if (list.empty()) release(ino);
  }
}

}  // namespace dfs
