#pragma once
// Encodes and decodes the fields of a record. A record is a version byte, followed by little-endian
// numbers and by texts with a length prefix.
//
// Thread: any. A Reader throws if the bytes are malformed.

#include "common/base/little_endian.h"
#include "nameserver/meta/records.h"

namespace dfs::meta {

inline constexpr uint8_t kVersion = 1;

class Writer {
 public:
  explicit Writer(uint8_t version = kVersion) {
    bytes_.reserve(160);
    u8(version);
  }
  Writer& u8(uint8_t v) { return number(v, 1); }
  Writer& u16(uint16_t v) { return number(v, 2); }
  Writer& u32(uint32_t v) { return number(v, 4); }
  Writer& u64(uint64_t v) { return number(v, 8); }
  Writer& time(const Time& t) { return u64(static_cast<uint64_t>(t.sec)).u32(t.nsec); }
  Writer& text(const std::string& s) {
    KJ_REQUIRE(s.size() <= 0xffff, "a text is too long for a record", s.size());
    u16(static_cast<uint16_t>(s.size()));
    bytes_.insert(bytes_.end(), s.begin(), s.end());
    return *this;
  }
  Writer& longText(const std::string& s) {
    u32(static_cast<uint32_t>(s.size()));
    bytes_.insert(bytes_.end(), s.begin(), s.end());
    return *this;
  }
  RecordBytes done() { return kj::mv(bytes_); }

 private:
  Writer& number(uint64_t v, size_t size) {
    bytes_.resize(bytes_.size() + size);
    storeLittleEndian({&bytes_[bytes_.size() - size], size}, v);
    return *this;
  }
  RecordBytes bytes_;
};

class Reader {
 public:
  explicit Reader(Bytes bytes, uint8_t newest = kVersion) : left_(bytes) {
    auto version = u8();
    KJ_REQUIRE(version >= kVersion && version <= newest, "a record of an unknown version", version);
  }
  uint8_t u8() { return static_cast<uint8_t>(number(1)); }
  uint16_t u16() { return static_cast<uint16_t>(number(2)); }
  uint32_t u32() { return static_cast<uint32_t>(number(4)); }
  uint64_t u64() { return number(8); }
  Time time() {
    auto sec = static_cast<int64_t>(u64());
    return Time{sec, u32()};
  }
  std::string text() { return textOf(u16()); }
  std::string longText() { return textOf(u32()); }
  Kind kind() {
    auto v = u8();
    KJ_REQUIRE(v <= static_cast<uint8_t>(Kind::BLOCK_DEVICE), "a record with an unknown kind", v);
    return static_cast<Kind>(v);
  }
  bool atEnd() const { return left_.size() == 0; }
  void end() { KJ_REQUIRE(left_.size() == 0, "a record is too long", left_.size()); }
  template <typename Record> Record endWith(Record record) {
    // The record's fields may be read within the argument, because a braced list is evaluated from
    // left to right.
    end();
    return record;
  }

 private:
  std::string textOf(size_t size) {
    auto bytes = take(size);
    return std::string(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
  }
  Bytes take(size_t size) {
    KJ_REQUIRE(left_.size() >= size, "a record is too short", left_.size(), size);
    auto bytes = left_.slice(0, size);
    left_ = left_.slice(size, left_.size());
    return bytes;
  }
  uint64_t number(size_t size) { return loadLittleEndian(take(size)); }
  Bytes left_;
};

}  // namespace dfs::meta
