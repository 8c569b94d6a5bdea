#pragma once
// Makes a consistent copy of a key-value store that is being written to.
//
// It holds no snapshot, since LMDB could reuse none of its freed pages meanwhile. Instead a scan
// walks all keys in order, and is also told of every change to a key that it has passed. The
// records that it yields, applied in order, give the store as of the moment at which the walk
// reached its end.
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
  std::optional<std::string> value;  // Unset if the key is erased.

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
  // The observer is called before each write until the result is dropped, and may only read. There
  // may be only one observer at a time.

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
  // Passes the next records to `take`; call it until ended(). It passes about `bytes` bytes, or
  // fewer once `isLate` returns true, which is checked every few records. Throws if more than
  // kChangeBytesMax of changes have been queued.
  // REQUIRES: the store's owner is not in the middle of a change.
  bool ended() const { return table_ == kKvTablesMax; }
  bool behind() const { return !changes_.empty(); }

 private:
  friend class ScannedKv;
  void changed(KvTable table, Bytes key, kj::Maybe<Bytes> value);

  ScannedKv& kv_;
  uint8_t table_ = 0;
  std::string key_;  // The walk continues at this key.
  std::deque<KvRecord> changes_;
  size_t changeBytes_ = 0;
};

}  // namespace dfs
