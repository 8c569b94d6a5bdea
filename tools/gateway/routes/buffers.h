#pragma once
// Accounts for the memory of bodies in transit. No transfer waits for memory: each may have one
// small piece, and large pieces are granted while there is room. Slow clients can take only half of
// that room.
//
// Thread: the loop's. Owner: the gateway. Buffers outlives every Share, and therefore the Vfs.

#include "common/base/env.h"
#include "common/base/limits.h"

namespace dfs::gateway {

inline constexpr size_t kSmallPieceBytes = 64u << 10;
inline constexpr size_t kLargePieceBytes = kWriteBytesMax;
inline constexpr size_t kPiecesUnderWay = 4;  // The most pieces that one transfer has in flight.
inline constexpr size_t kLargePiecesBytesMax = 96u << 20;
inline constexpr size_t kBufferBytesMax = 256u << 20;  // Above this, new transfers are refused.
inline constexpr size_t kRequestsAlwaysServed = 8;
// A user with no more requests than this is served even above kBufferBytesMax.

static_assert(kLargePieceBytes <= kReadBytesMax);

struct Buffers {
  size_t inSmall = 0;
  size_t inLarge = 0;
  size_t used() const { return inSmall + inLarge; }
  void checkLoad(size_t requestsOfUser) const;  // Refuses (503) above kBufferBytesMax.
};

class Share {
  // Counts `size` bytes as used while it lives.
 public:
  Share(size_t& used, size_t size) : bytes(size), used_(used) { used_ += bytes; }
  ~Share() { used_ -= bytes; }
  KJ_DISALLOW_COPY(Share);
  const size_t bytes;

 private:
  size_t& used_;
};

class Pace {
  // Chooses the size of the pieces of one transfer.
 public:
  Pace(Buffers& buffers, Clock& clock);

  bool roomy() const;  // Returns true if the transfer may have large pieces, and several at once.
  kj::Own<Share> take(uint64_t offset, uint64_t bytesLeft);
  // Reserves the next piece of a file. The piece ends at a multiple of its usual size, unless
  // `bytesLeft` ends it earlier.

  void moved(size_t bytes);  // Records bytes that went to or came from the client.

 private:
  Buffers& buffers_;
  Clock& clock_;
  uint64_t sinceMs_;
  uint64_t moved_ = 0;
  bool fast_ = false;
};

}  // namespace dfs::gateway
