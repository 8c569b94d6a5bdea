#include "storaged/coding/block_coder.h"

#include "common/base/checksum.h"
#include "common/base/shared_bytes.h"

#include <isa-l/erasure_code.h>
#include <kj/debug.h>
#include <algorithm>

namespace dfs {
namespace {

using Matrix = std::vector<kj::byte>;  // row by row
constexpr size_t kTableBytesPerFactor = 32;

Matrix generatorOf(ErasureCode code) {
  Matrix rows(size_t{code.width()} * code.data, 1);
  if (code.data > 1) gf_gen_cauchy1_matrix(rows.data(), code.width(), code.data);
  return rows;
}

Matrix factorsFor(ErasureCode code, const FragmentPieces& pieces, uint8_t position) {
  // By which the first `code.data` pieces are multiplied, so that their sum is that fragment's.
  size_t k = code.data;
  auto generator = generatorOf(code);
  Matrix known(k * k), inverse(k * k), factors(k);
  auto piece = pieces.begin();
  for (size_t row = 0; row < k; ++row, ++piece)
    std::copy_n(&generator.at(piece->first * k), k, &known[row * k]);
  KJ_ASSERT(gf_invert_matrix(known.data(), inverse.data(), code.data) == 0);
  for (size_t column = 0; column < k; ++column) {
    for (size_t i = 0; i < k; ++i)
      factors[column] ^= gf_mul(generator.at(position * k + i), inverse[i * k + column]);
  }
  return factors;
}

FragmentPieces piecesFrom(const std::vector<FragmentData>& fragments, uint8_t first) {
  FragmentPieces pieces;
  for (size_t position = first; position < fragments.size(); ++position)
    pieces[position] = fragments[position];
  return pieces;
}

}  // namespace

FragmentData decodePiece(ErasureCode code, const FragmentPieces& pieces, uint8_t position) {
  KJ_REQUIRE(pieces.size() >= code.data);
  auto result = sharedBytes(pieces.begin()->second.size());
  std::vector<kj::byte*> sources;
  for (const auto& entry : pieces) {
    KJ_REQUIRE(entry.second.size() == result.size());
    sources.push_back(const_cast<kj::byte*>(entry.second.begin()));
  }
  auto factors = factorsFor(code, pieces, position);
  Matrix tables(kTableBytesPerFactor * code.data);
  ec_init_tables(code.data, 1, factors.data(), tables.data());
  auto* into = result.begin();
  ec_encode_data(static_cast<int>(result.size()), code.data, 1, tables.data(), sources.data(),
                 &into);
  return result;
}

std::vector<FragmentData> encodeBlock(Manifest& manifest, Bytes block) {
  KJ_REQUIRE(block.size() == manifest.length && manifest.code.isValid());
  auto code = manifest.code;
  size_t size = manifest.fragmentBytes(), chunk = manifest.chunkBytes();
  std::vector<FragmentData> fragments;
  manifest.chunkSums.clear();
  for (size_t from = 0; from < code.data * size; from += size) {
    auto part = block.slice(std::min(from, block.size()), std::min(from + size, block.size()));
    auto& fragment = fragments.emplace_back(sharedBytes(size));
    std::fill(std::copy(part.begin(), part.end(), fragment.begin()), fragment.end(), 0);
    for (size_t at = 0; at < part.size(); at += chunk)
      manifest.chunkSums.push_back(checksum(fragment.slice(at, at + chunk)));
  }
  auto data = piecesFrom(fragments, 0);
  for (auto position = code.data; position < code.width(); ++position)
    fragments.push_back(decodePiece(code, data, position));
  manifest.fragmentSums.clear();
  for (auto& fragment : fragments) manifest.fragmentSums.push_back(checksum(fragment));

  for (uint8_t first = 1; first <= code.parity; ++first) {
    auto decoded = decodePiece(code, piecesFrom(fragments, first), 0);
    KJ_ASSERT(checksum(decoded) == manifest.fragmentSums[0], "new parity does not decode");
  }
  return fragments;
}

bool matchesChunks(const Manifest& manifest, uint8_t position, uint32_t offset, Bytes piece) {
  size_t chunk = manifest.chunkBytes();
  size_t number = (position * manifest.fragmentBytes() + offset) / chunk;
  // The rest is padding.
  for (size_t at = 0; at < piece.size() && number < manifest.chunks(); at += chunk) {
    if (checksum(piece.slice(at, at + chunk)) != manifest.chunkSums[number++]) return false;
  }
  return true;
}

}  // namespace dfs
