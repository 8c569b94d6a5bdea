#include "tools/gateway/s3/digest.h"

#include "common/crypto/gnutls_handles.h"
#include "tools/gateway/http/fields.h"

#include <endian.h>
#include <isa-l/crc.h>
#include <kj/encoding.h>
#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

namespace dfs::gateway::s3 {
namespace {

constexpr std::array kAlgorithmNames{"md5", "sha1", "sha256", "crc32", "crc32c", "crc64nvme"};

// Debian 12's ISA-L lacks this polynomial. Eight tables, for eight bytes in a step.
constexpr auto kCrc64Tables = []() {
  constexpr uint64_t kReflectedPolynomial = 0x9a6c9329ac4bc9b5;
  std::array<std::array<uint64_t, 256>, 8> tables{};
  for (uint64_t byte = 0; byte < 256; ++byte) {
    auto crc = byte;
    for (auto& table : tables) {
      for (int bit = 0; bit < 8; ++bit)
        crc = crc >> 1 ^ ((crc & 1) != 0 ? kReflectedPolynomial : 0);
      table[byte] = crc;
    }
  }
  return tables;
}();

uint64_t crc64Nvme(uint64_t crc, kj::ArrayPtr<const kj::byte> bytes) {
  crc = ~crc;
  size_t at = 0;
  for (; at + 8 <= bytes.size(); at += 8) {
    uint64_t word = 0;
    memcpy(&word, bytes.begin() + at, sizeof word);
    word = le64toh(word) ^ std::exchange(crc, 0);
    for (size_t i = 0; i < 8; ++i) crc ^= kCrc64Tables[7 - i][word >> 8 * i & 0xff];
  }
  for (; at < bytes.size(); ++at) crc = crc >> 8 ^ kCrc64Tables[0][(crc ^ bytes[at]) & 0xff];
  return ~crc;
}

gnutls_digest_algorithm_t hashOf(Algorithm algorithm) {
  if (algorithm == Algorithm::MD5) return GNUTLS_DIG_MD5;
  if (algorithm == Algorithm::SHA1) return GNUTLS_DIG_SHA1;
  return algorithm == Algorithm::SHA256 ? GNUTLS_DIG_SHA256 : GNUTLS_DIG_UNKNOWN;
}

}  // namespace

std::optional<Algorithm> checksumAlgorithm(std::string_view name) {
  const auto* found = std::ranges::find(kAlgorithmNames, lowered(name));
  if (found == kAlgorithmNames.end()) return {};
  return static_cast<Algorithm>(found - kAlgorithmNames.begin());
}

std::string nameOf(Algorithm algorithm) {
  return kAlgorithmNames.at(static_cast<size_t>(algorithm));
}

Digest::Digest(Algorithm algorithm)
    : algorithm_(algorithm),
      hash_(nullptr, [](hash_hd_st* hash) { gnutls_hash_deinit(hash, nullptr); }) {
  if (hashOf(algorithm) == GNUTLS_DIG_UNKNOWN) return;
  gnutls_hash_hd_t hash = nullptr;
  gnutls::check(gnutls_hash_init(&hash, hashOf(algorithm)));
  hash_.reset(hash);
}

void Digest::add(kj::ArrayPtr<const kj::byte> bytes) {
  if (bytes.size() == 0) return;
  if (hash_) {
    gnutls::check(gnutls_hash(hash_.get(), bytes.begin(), bytes.size()));
  } else if (algorithm_ == Algorithm::CRC32) {
    crc_ = crc32_gzip_refl(crc_, bytes.begin(), bytes.size());
  } else if (algorithm_ == Algorithm::CRC32C) {
    crc_ = ~crc32_iscsi(const_cast<kj::byte*>(bytes.begin()), static_cast<int>(bytes.size()),
                        ~static_cast<uint32_t>(crc_));
  } else {
    crc_ = crc64Nvme(crc_, bytes);
  }
}

std::string Digest::finish() {
  std::string result;
  if (hash_) {
    result.resize(gnutls_hash_get_len(hashOf(algorithm_)));
    gnutls_hash_output(hash_.get(), result.data());
    return result;
  }
  for (int shift = algorithm_ == Algorithm::CRC64NVME ? 56 : 24; shift >= 0; shift -= 8)
    result += static_cast<char>(crc_ >> shift);
  crc_ = 0;
  return result;
}

std::string hmacSha256(std::string_view key, std::string_view text) {
  std::string mac(gnutls_hmac_get_len(GNUTLS_MAC_SHA256), '\0');
  gnutls::check(gnutls_hmac_fast(GNUTLS_MAC_SHA256, key.data(), key.size(), text.data(),
                                 text.size(), mac.data()));
  return mac;
}

bool areEqualSecrets(std::string_view a, std::string_view b) {
  return a.size() == b.size() && gnutls_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string base64Of(std::string_view bytes) {
  return kj::encodeBase64(asBytes(bytes)).cStr();
}

}  // namespace dfs::gateway::s3
