#pragma once
// A Kv that forwards every call to another one. It is the base of classes that override a few
// calls.
//
// Thread, owner: as for any Kv.

#include "common/base/kv.h"

namespace dfs {

class ForwardingKv : public Kv {
 public:
  explicit ForwardingKv(kj::Own<Kv> inner) : inner_(kj::mv(inner)) {}

  kj::Maybe<Bytes> get(KvTable table, Bytes key) override { return inner_->get(table, key); }
  kj::Own<KvCursor> from(KvTable table, Bytes key) override { return inner_->from(table, key); }
  void put(KvTable table, Bytes key, Bytes value) override { inner_->put(table, key, value); }
  bool erase(KvTable table, Bytes key) override { return inner_->erase(table, key); }
  kj::Promise<Errno> commit() override { return inner_->commit(); }
  kj::Promise<Errno> retryCommit() override { return inner_->retryCommit(); }
  size_t uncommittedBytes() override { return inner_->uncommittedBytes(); }

 private:
  kj::Own<Kv> inner_;
};

}  // namespace dfs
