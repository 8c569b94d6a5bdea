#pragma once
// A consistent copy of a store that is being written to.
//
// No snapshot is held: LMDB would use none of its freed pages meanwhile. A scan walks all keys in order, and is also told of every change
// behind it. What it has given, applied in order, is the store as of the moment at which the walk reached its end.
//
// Thread: the loop's. Owner: Server; it outlives its scans.

#include "common/storage/forwarding_kv.h"
#include "nameserver/backup/record_run.h"

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct KvRecord {
  uint8_t table;
  std::string key;
  std::optional<std::string> value;  // none: erased

  static KvRecord of(KvTable table, Bytes key, kj::Maybe<Bytes> value);
};

class KvScan;

class ScannedKv final : public ForwardingKv {
 public:
  using ForwardingKv::ForwardingKv;
  void put(KvTable table, Bytes key, Bytes value) override;
  bool erase(KvTable table, Bytes key) override;

  using Observer = std::function<void(KvTable table, Bytes key, const kj::Maybe<Bytes>& next)>;
  kj::Own<void> observe(Observer observer);
  // It is called before each write until the result is dropped, and may only read. One at a time.

 private:
  friend class KvScan;
  std::vector<KvScan*> scans_;
  Observer observer_;
};

class KvScan {
 public:
  static constexpr size_t kChangeBytesMax = size_t(64) << 20;

  explicit KvScan(ScannedKv& kv);
  ~KvScan();
  KJ_DISALLOW_COPY(KvScan);

  void visit(size_t bytes, RecordSink take, kj::FunctionParam<bool()> isLate);
  // The next records, until ended(): about so many bytes, or fewer once `isLate`, which is asked every few records. Throws if more than
  // kChangeBytesMax of changes have waited for it. REQUIRES: the store is between two of its owner's steps.
  bool ended() const { return table_ == kKvTablesMax; }
  bool behind() const { return !changes_.empty(); }

 private:
  friend class ScannedKv;
  void changed(KvTable table, Bytes key, kj::Maybe<Bytes> value);

  ScannedKv& kv_;
  uint8_t table_ = 0;
  std::string key_;  // the walk goes on here
  std::deque<KvRecord> changes_;
  size_t changeBytes_ = 0;
};

}  // namespace dfs
