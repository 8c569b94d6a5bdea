#pragma once
// Detects sequential readers and fetches their next bytes before they ask (M10). Streams belong to
// a file, not to a handle, because programs that read a file together share the kernel's pages and
// take turns in causing READs. A *piece* is the range that one RPC prefetches.
//
// Thread: the loop's. Owner: Reader. The constructor's arguments outlive it, and it outlives its
// promises.
// Invariants:
//   1. A piece serves only reads of the Version under which it was requested.
//   2. The pieces of all streams, fetched or in flight, fit into the budget, which is shared with
//      RecentWrites.
//   3. If a piece has failed, a read asks the stores for its own bytes.

#include "fuse-client/file/read_parts.h"
#include "fuse-client/file/recent_writes.h"

#include <list>
#include <map>

namespace dfs {

class ReadAhead {
 public:
  ReadAhead(Clock& clock, BlockSource& storage, RecentWrites& recentWrites, uint32_t pieceBytes);
  // `pieceBytes` is the size of one RPC, at most kReadBytesMax. All thresholds scale with it.
  KJ_DISALLOW_COPY(ReadAhead);

  struct Version {
    // If two reads of a file have equal Versions, no change of the file has begun between them.
    DataVersion data = {};
    uint64_t era = 0, restarts = 0, changes = 0, losses = 0;
    bool operator==(const Version&) const = default;
  };
  struct Request {
    InodeId ino;  // Zero disables read-ahead for this request.
    uint64_t offset;
    uint32_t bytes;
    uint64_t viewMin;
    Version version = {};
  };
  kj::Promise<ReadResult> read(const Request& request, const BlockMap& map);
  // Reads like readSlices(). `map` is used only during the call, and may lack the entries beyond
  // the request.
  uint64_t windowBytesMax() const { return uint64_t{kWindowPieces} * pieceBytes_; }
  void release(InodeId ino);
  void dropIdle();  // Call this periodically.
  bool reserve(uint64_t bytes);
  // Reserves part of the budget for another use. Returns false if there is no room.

  void unreserve(uint64_t bytes);

 private:
  static constexpr uint32_t kWindowPieces = 16;

  struct Piece : public kj::Refcounted {
    uint64_t offset = 0, end = 0;  // Offsets in the file.
    BlockId block;
    uint32_t from = 0;  // The offset in the block.
    bool isDone = false;
    kj::Array<kj::byte> data;  // Stays empty after a failure.
    Signal done;
    kj::Promise<void> fetching = nullptr;
  };
  struct Stream {
    uint64_t start, next;  // The range that has been read since the last gap.
    uint64_t reads = 0;
    uint64_t firstWindow = 0;
    std::list<kj::Own<Piece>> pieces = {};  // Sorted by offset.
    uint64_t lastUsedMs = 0;

    uint64_t fetchedTo() const { return pieces.empty() ? next : pieces.back()->end; }
  };
  struct Streams {
    Version version;
    std::list<Stream> list;  // The most recently used comes first.
  };

  Stream& streamOf(const Request& request);
  void addParts(ReadParts& parts, Stream& stream, uint64_t offset, const ReadSlice& slice,
                uint64_t viewMin);
  Task<ReadResult> take(kj::Own<Piece> piece, uint64_t offset, uint32_t bytes, uint64_t viewMin);
  uint64_t windowOf(const Stream& stream) const;
  void fillWindow(Stream& stream, const Request& request, const BlockMap& map);
  void addPiece(Stream& stream, uint64_t offset, const ReadSlice& slice, uint64_t viewMin);
  Task<void> fetch(Piece& piece, uint64_t viewMin);  // The piece owns the promise.
  void dropPieces(Stream& stream, uint64_t upTo = UINT64_MAX);
  void dropStreams(Streams& streams);

  Clock& clock_;
  BlockSource& storage_;
  RecentWrites& recentWrites_;
  const uint32_t pieceBytes_;
  uint64_t bytes_ = 0;          // The bytes in pieces plus the reserved bytes.
  uint64_t activeStreams_ = 0;  // The number of streams that have pieces.
  uint64_t congestionWindow_;   // In bytes per stream.
  uint64_t credit_ = 0;
  // The size of the last file that was read whole, until a new stream uses it for its first window.

  uint64_t nextSweepMs_ = 0;
  std::map<InodeId, Streams> files_;
};

}  // namespace dfs
