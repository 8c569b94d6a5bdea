#pragma once
// Reads cold blocks from their fragments, and decodes around those that are late, missing or bad
// (Z5).
//
// Thread: the loop's. Owner: ColdData. It takes no block's lock.
// Errors: AGAIN if a store that did not answer may have what is needed; IO if fragments that match
// their own checksums do not match the manifest.

#include "storaged/cold/fragment_client.h"

namespace dfs {

struct BlockBytes {
  uint32_t offset = 0;  // Within the block.
  kj::Array<kj::byte> data = {};
  UnitSet lost = {};  // The units that no store has. They are zeros in `data`.
};

class StripeReader {
 public:
  StripeReader(ViewKeeper& keeper, FragmentClient& client) : keeper_(keeper), client_(client) {}
  KJ_DISALLOW_COPY(StripeReader);

  Task<Outcome<BlockPiece>> read(Manifest manifest, BlockSpan span);
  // Like BlockStore::read(). CORRUPT means that a part is lost, unless the block has another
  // manifest by now.
  Task<Outcome<BlockBytes>> readUpTo(Manifest manifest, uint32_t length);

  uint64_t decodedBytes() const { return decodedBytes_; }

 private:
  struct Source;
  struct Gathered;

  // The reference arguments live in read() or readUpTo(). Each span here is within a fragment.
  Source sourceOf(Manifest manifest);
  Task<Outcome<BlockPiece>> readFragment(Source& source, uint8_t position, BlockSpan span);
  Task<Errno> assemble(Source& source, BlockSpan chunks, BlockBytes& into);
  Errno fillIn(const Source& source, const Gathered& found, uint8_t position, BlockSpan chunks,
               BlockBytes& into);
  Task<Gathered> gather(const Source& source, std::vector<StripeMember> members, BlockSpan span,
                        size_t wanted);
  bool mayBeElsewhere(const Source& source);

  ViewKeeper& keeper_;
  FragmentClient& client_;
  uint64_t decodedBytes_ = 0;
};

}  // namespace dfs
