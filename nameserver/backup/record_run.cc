#include "nameserver/backup/record_run.h"

#include "common/base/limits.h"
#include "common/base/little_endian.h"
#include "common/storage/backup_format.h"
#include "nameserver/meta/keys.h"

#include <kj/debug.h>

#include <cstring>

namespace dfs {
namespace {

constexpr size_t kWordBytes = 8, kWordsPerMask = 8;
constexpr const char* kMalformedRun = "this backup has a malformed record; use another one";

size_t wordsOf(size_t keyBytes, size_t valueBytes) {
  return 1 + (keyBytes + valueBytes + kWordBytes - 1) / kWordBytes;
}

}  // namespace

void RecordRunWriter::add(KvTable table, Bytes key, const kj::Maybe<Bytes>& value) {
  Bytes data;
  KJ_IF_MAYBE(some, value) data = *some;
  auto words = wordsOf(key.size(), data.size());
  current_.resize(words);
  current_.back() = 0;
  previous_.resize(words);
  auto now = reinterpret_cast<kj::byte*>(current_.data());
  auto before = reinterpret_cast<const kj::byte*>(previous_.data());
  auto header = uint64_t(table) | uint64_t(value == nullptr) << 8 | uint64_t(key.size()) << 16 |
                uint64_t(data.size()) << 32;
  storeLittleEndian({now, kWordBytes}, header);
  memcpy(now + kWordBytes, key.begin(), key.size());
  if (data.size() != 0) memcpy(now + kWordBytes + key.size(), data.begin(), data.size());

  auto sizeMax = size_ + words * (kWordBytes + 2);
  if (out_.size() < sizeMax) out_.resize(2 * sizeMax);
  kj::byte *out = out_.data() + size_, *wordMask = nullptr;
  for (size_t word = 0; word < words; ++word, now += kWordBytes, before += kWordBytes) {
    if (word % kWordsPerMask == 0) *(wordMask = out++) = 0;
    if (memcmp(now, before, kWordBytes) == 0) continue;
    *wordMask |= 1U << word % kWordsPerMask;
    auto byteMask = out++;
    unsigned differing = 0;
    for (size_t i = 0; i < kWordBytes; ++i) {
      unsigned differs = now[i] != before[i];
      *out = now[i];
      out += differs;
      differing |= differs << i;
    }
    *byteMask = static_cast<kj::byte>(differing);
  }
  size_ = out - out_.data();
  std::swap(previous_, current_);
}

void readRecordRun(Bytes run, RecordSink take) {
  auto in = run.begin();
  auto next = [&]() {
    if (in == run.end()) KJ_FAIL_REQUIRE(kj::str(kMalformedRun));
    return *in++;
  };
  std::vector<kj::byte> record(kWordBytes);
  for (size_t decoded = 0; in != run.end();) {
    size_t keyBytes = 0, valueBytes = 0;
    unsigned wordMask = 0;
    for (size_t word = 0; word * kWordBytes < record.size(); ++word, wordMask >>= 1) {
      if (word % kWordsPerMask == 0) wordMask = next();
      unsigned byteMask = (wordMask & 1) != 0 ? next() : 0;
      for (auto at = &record[word * kWordBytes]; byteMask != 0; byteMask >>= 1, ++at) {
        if ((byteMask & 1) != 0) *at = next();
      }
      if (word != 0) continue;
      keyBytes = loadLittleEndian({&record[2], 2});
      valueBytes = loadLittleEndian({&record[4], 4});
      decoded += keyBytes + valueBytes;  // one byte of a run can stand for 64
      if (record[0] >= meta::kTables || record[1] > 1 || keyBytes == 0 ||
          keyBytes > kKvKeyBytesMax || decoded > kFrameBytesMax)
        KJ_FAIL_REQUIRE(kj::str(kMalformedRun));
      record.resize(wordsOf(keyBytes, valueBytes) * kWordBytes);
    }
    Bytes key(&record[kWordBytes], keyBytes);
    kj::Maybe<Bytes> value;
    if (record[1] == 0) value = Bytes(key.end(), valueBytes);
    take(KvTable(record[0]), key, value);
  }
}

}  // namespace dfs
