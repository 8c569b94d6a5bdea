#pragma once
// The compact encoding of a backup's records. PERSISTED, from format 2 of rpc-schema/dump.capnp.
//
// Neighbouring records of a table differ in few bytes, so each is stored as its difference to the
// one before. A record is laid out in words of 8 bytes: a header (table: 1 byte; 1 if it is erased:
// 1; length of the key: 2, of the value: 4; little-endian), then key and value, padded with zeros.
// For each 8 words there is a byte with a bit for each word that differs from the previous record,
// lowest bit first. For each such word follows a byte with a bit for each byte that differs, and
// then these bytes. What the previous record did not reach counts as zeros. Runs are independent.
//
// Thread: any; values only.

#include "common/base/kv.h"

#include <kj/function.h>

#include <vector>

namespace dfs {

using RecordSink = kj::FunctionParam<void(KvTable table, Bytes key, kj::Maybe<Bytes> value)>;
// A null value means that the key is erased. The bytes are valid only during the call.

class RecordRunWriter {
 public:
  void add(KvTable table, Bytes key, const kj::Maybe<Bytes>& value);
  Bytes bytes() const { return {out_.data(), size_}; }

 private:
  std::vector<uint64_t> previous_, current_;
  std::vector<kj::byte> out_;
  size_t size_ = 0;  // The used part of out_.
};

void readRecordRun(Bytes run, RecordSink take);  // Throws an error message if the run is malformed.

}  // namespace dfs
