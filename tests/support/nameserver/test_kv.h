#pragma once
// For tests: a Kv that is a map, and a digest of all that is in it.
//
// Thread: the test's. commit() resolves at once.

#include "common/base/checksum.h"
#include "common/base/kv.h"
#include "nameserver/meta/keys.h"

#include <functional>
#include <map>
#include <string>

namespace dfs {

class TestKv final : public Kv {
 public:
  using Map = std::map<std::string, std::string>;

  kj::Maybe<Bytes> get(KvTable table, Bytes key) override {
    gets += 1;
    auto& map = maps_[static_cast<uint8_t>(table)];
    auto found = map.find(text(key));
    if (found == map.end()) return nullptr;
    return bytes(found->second);
  }
  kj::Own<KvCursor> from(KvTable table, Bytes key) override {
    cursors += 1;
    auto& map = maps_[static_cast<uint8_t>(table)];
    return kj::heap<Cursor>(*this, map, map.lower_bound(text(key)));
  }
  void put(KvTable table, Bytes key, Bytes value) override {
    KJ_REQUIRE(key.size() >= 1 && key.size() <= kKvKeyBytesMax);
    if (beforeWrite) beforeWrite(static_cast<meta::Table>(table), key, value);
    writes += 1;
    maps_[static_cast<uint8_t>(table)][text(key)] = text(value);
  }
  bool erase(KvTable table, Bytes key) override {
    if (beforeWrite) beforeWrite(static_cast<meta::Table>(table), key, nullptr);
    writes += 1;
    return maps_[static_cast<uint8_t>(table)].erase(text(key)) != 0;
  }
  kj::Promise<Errno> commit() override { return Errno::OK; }
  kj::Promise<Errno> retryCommit() override { return Errno::OK; }
  size_t uncommittedBytes() override { return 0; }

  uint64_t digest(bool answersToo = true) {
    // Of everything but the applied index; perhaps without answers, sessions and the time.
    uint64_t sum = 0;
    for (uint8_t t = 0; t < kKvTablesMax; ++t) {
      if (!answersToo && (t == static_cast<uint8_t>(meta::Table::ANSWER) ||
                          t == static_cast<uint8_t>(meta::Table::SESSION))) {
        continue;
      }
      for (auto& [k, v] : maps_[t]) {
        bool applied =
            t == static_cast<uint8_t>(meta::Table::META) &&
            meta::keyNumber(bytes(k), 0) == static_cast<uint64_t>(meta::MetaKey::APPLIED);
        bool time = t == static_cast<uint8_t>(meta::Table::META) &&
                    meta::keyNumber(bytes(k), 0) == static_cast<uint64_t>(meta::MetaKey::TIME);
        if (applied || (time && !answersToo)) continue;
        sum = checksum(bytes(k), sum * 31 + t);
        sum = checksum(bytes(v), sum);
      }
    }
    return sum;
  }
  size_t size(meta::Table table) { return maps_[static_cast<uint8_t>(table)].size(); }

  uint64_t accesses() const { return writes + gets + cursors + cursorSteps; }
  template <typename Work> uint64_t accessesOf(Work work) {
    auto before = accesses();
    work();
    return accesses() - before;
  }

  uint64_t writes = 0, gets = 0, cursors = 0, cursorSteps = 0;
  std::function<void(meta::Table, Bytes key, const kj::Maybe<Bytes>& next)> beforeWrite;

 private:
  class Cursor final : public KvCursor {
   public:
    Cursor(TestKv& kv, Map& map, Map::iterator at)
        : kv_(kv), map_(map), at_(at), writes_(kv.writes) {}
    bool valid() override {
      KJ_REQUIRE(kv_.writes == writes_, "a cursor was used after a write");
      return at_ != map_.end();
    }
    Bytes key() override { return valid() ? bytes(at_->first) : Bytes(); }
    Bytes value() override { return valid() ? bytes(at_->second) : Bytes(); }
    void next() override {
      kv_.cursorSteps += 1;
      if (valid()) ++at_;
    }

   private:
    TestKv& kv_;
    Map& map_;
    Map::iterator at_;
    uint64_t writes_;
  };

  static std::string text(Bytes b) {
    return std::string(reinterpret_cast<const char*>(b.begin()), b.size());
  }
  static Bytes bytes(const std::string& s) {
    return Bytes(reinterpret_cast<const kj::byte*>(s.data()), s.size());
  }

  Map maps_[kKvTablesMax];
};

}  // namespace dfs
