// Cutting off a block's unreferenced tail (R7).
//
// A trim is an ordinary update that rewrites the last unit with its own bytes and clears the rest,
// so members of any version replicate it, and a crash cannot tear it. It keeps the block's epoch
// and request, which go on describing the last write by a client (C6, H7).

#include "storaged/chain/update.h"

namespace dfs {

Task<Errno> Updates::trim(At at, BlockId block, BlockVersion expected, uint32_t length) {
  if (length == 0 || length % kUnitBytes != 0) co_return Errno::INVAL;
  auto turn = co_await turns_.exclusive(block);
  auto err = keeper_.admitsHead(at, block.chain());
  if (err != Errno::OK) co_return err;
  auto stored = store_.find(block).orDefault(StoredBlock());
  if (!stored.committed || stored.at != expected) co_return Errno::STALE;
  if (stored.length <= length) co_return Errno::OK;

  auto last = co_await store_.read(block, length - kUnitBytes, kUnitBytes);
  if (last.err() == Errno::CORRUPT) bad_.found(block);
  if (!last.ok()) co_return last.err();
  auto payload =
      kj::refcounted<Payload>(UpdateShape{block, {{length - kUnitBytes, kUnitBytes}}, length});
  payload->data = last->data;
  payload->sums = kj::mv(last->sums);
  payload->request = stored.request;
  payload->kept = keep(kj::mv(last->data));
  err = co_await space_.makeRoom(at.epoch, payload->shape());
  if (err == Errno::OK) err = keeper_.admitsHead(at, block.chain());
  if (err != Errno::OK) co_return err;

  BlockVersion next{expected.epoch, expected.version + 1};
  Pending pending(*this, block, stored.request);
  err = co_await store_.apply(payload->writeAt(next));
  space_.release(block);
  if (err != Errno::OK) co_return err;
  co_await finish(block, kj::mv(payload), next, expected.epoch, stored.request, nullptr);
  co_return Errno::OK;
}

}  // namespace dfs
