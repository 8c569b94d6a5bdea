#pragma once
// Turns a block into fragments and back: systematic Reed-Solomon over GF(2^8) with ISA-L's Cauchy
// matrix, or plain copies if there is one data fragment. Persisted; the test has the golden bytes.
//
// Thread: any; pure functions. A whole block takes a few milliseconds.

#include "storaged/block/manifest.h"

#include <map>

namespace dfs {

using FragmentData = kj::Array<kj::byte>;
using FragmentPieces = std::map<uint8_t, Bytes>;
// The same byte range of several fragments, by position.

std::vector<FragmentData> encodeBlock(Manifest& manifest, Bytes block);
// Returns all fragments, and fills in the manifest's checksums. Throws if the parity does not
// decode.
// REQUIRES: the manifest has its code and the block's length filled in.

FragmentData decodePiece(ErasureCode code, const FragmentPieces& pieces, uint8_t position);
// Computes the same range of the fragment at `position`, without verifying it.
// REQUIRES: at least `code.data` pieces.

bool matchesChunks(const Manifest& manifest, uint8_t position, uint32_t offset, Bytes piece);
// REQUIRES: `piece` is part of a data fragment, and consists of whole chunks from `offset` in that
// fragment.

}  // namespace dfs
