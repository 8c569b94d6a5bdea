#pragma once
// Turns a block into fragments and back: systematic Reed-Solomon over GF(2^8) with ISA-L's Cauchy
// matrix, or plain copies if there is one data fragment. Persisted; the test has the golden bytes.
//
// Thread: any; pure functions. A whole block takes a few milliseconds.

#include "storaged/block/manifest.h"

#include <map>

namespace dfs {

using FragmentData = kj::Array<kj::byte>;
using FragmentPieces = std::map<uint8_t, Bytes>;  // by position: the same range of each fragment

std::vector<FragmentData> encodeBlock(Manifest& manifest, Bytes block);
// Returns all fragments, and fills in the manifest's checksums. Throws if the parity does not decode.
// REQUIRES: the manifest has its code, and the block's length.

FragmentData decodePiece(ErasureCode code, const FragmentPieces& pieces, uint8_t position);
// That range of any fragment, unverified. REQUIRES: at least `code.data` pieces.

bool matchesChunks(const Manifest& manifest, uint8_t position, uint32_t offset, Bytes piece);
// REQUIRES: it is a data fragment's, and consists of whole chunks from that offset in the fragment.

}  // namespace dfs
