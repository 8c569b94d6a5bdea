#pragma once
// What a copy of a block keeps besides its bytes: the units that it shares with other blocks, and
// those that have space (C14).
//
// Thread: the loop's.

#include "common/base/sparse.h"
#include "storaged/block/block_store.h"

#include <rpc-schema/storage.capnp.h>

namespace dfs {

struct BlockLayout {
  std::vector<SharedUnits> sharing;
  UnitSet allocated;
};

kj::Promise<BlockLayout> layoutOf(BlockStore& store, BlockId block);
BlockLayout layoutFromWire(BlockId block, uint32_t length,
                           capnp::List<schema::SharedUnits>::Reader sharing, Bytes allocated);
// Leaves out what cannot be true of a block with that id and length.
void toWire(const std::vector<SharedUnits>& sharing, capnp::List<schema::SharedUnits>::Builder to);

DataExtent nextPieceToCopy(const UnitSet& filled, const UnitSet& shared, uint32_t from,
                           uint32_t length);
// Like nextDataExtent(), but also leaves out the `shared` units, unless that takes too many pieces.

}  // namespace dfs
