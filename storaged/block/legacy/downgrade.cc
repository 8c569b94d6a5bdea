#include "storaged/block/legacy/downgrade.h"

namespace dfs::block {

Task<Errno> downgradeUnlessFinalized(StoreParts& parts, uint64_t lastSequence) {
  if (parts.index.isFinalized()) co_return Errno::OK;
  auto err = co_await parts.log.wipe();
  if (err != Errno::OK || parts.index.isFinalized()) co_return err;
  Meta meta{parts.log.number(), lastSequence, kSingleSlotFormat};
  co_return co_await parts.index.commit(kj::mv(meta));
}

}  // namespace dfs::block
