#pragma once
// Encodes and decodes the fields of stored records. Numbers are little-endian. A set of units is
// stored as a count of runs followed by their bounds, or as 255 followed by a bitmap.
//
// Thread: any. A Decoder throws if its bytes end early.

#include "common/base/kv.h"
#include "common/base/little_endian.h"
#include "common/base/unit_set.h"

#include <kj/debug.h>

#include <string>

namespace dfs::block {

inline Bytes bytesOf(const std::string& text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}
inline std::string stringOf(Bytes bytes) {
  return {bytes.asChars().begin(), bytes.size()};
}

inline constexpr uint8_t kBitmapFollows = 255;

class Encoder {
 public:
  template <typename T> Encoder& put(T value) {
    kj::byte bytes[sizeof(T)];
    storeLittleEndian({bytes, sizeof(T)}, static_cast<uint64_t>(value));
    return putBytes({bytes, sizeof(T)});
  }
  Encoder& putBytes(Bytes bytes) {
    text_.append(bytes.asChars().begin(), bytes.size());
    return *this;
  }
  Encoder& putUnits(const UnitSet& units) {
    auto runs = runsOf(units);
    if (runs.size() * 4 > kUnitsPerBlock / 8) return put(kBitmapFollows).putBytes(toBitmap(units));
    put<uint8_t>(runs.size());
    for (auto run : runs) put<uint16_t>(run.first).put<uint16_t>(run.end);
    return *this;
  }
  std::string finish() { return std::move(text_); }

 private:
  std::string text_;
};

class Decoder {
 public:
  explicit Decoder(Bytes bytes) : left_(bytes) {}
  template <typename T> T get() { return static_cast<T>(loadLittleEndian(getBytes(sizeof(T)))); }
  Bytes getBytes(size_t count) {
    if (count > left_.size()) tooShort();
    Bytes bytes(left_.begin(), count);
    left_ = Bytes(bytes.end(), left_.end());
    return bytes;
  }
  UnitSet getUnits() {
    auto runs = get<uint8_t>();
    if (runs == kBitmapFollows) return fromBitmap(getBytes(kUnitsPerBlock / 8));
    UnitSet units;
    for (; runs > 0; --runs) {
      auto first = get<uint16_t>();
      units |= unitRange(first, get<uint16_t>());
    }
    return units;
  }
  Bytes rest() { return getBytes(left_.size()); }
  bool atEnd() const { return left_.size() == 0; }

 private:
  static void tooShort() { KJ_FAIL_REQUIRE("a record of the block store is too short"); }

  Bytes left_;
};

}  // namespace dfs::block
