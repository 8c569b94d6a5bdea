#include "storaged/replica/whole_block.h"

#include "common/base/checksum.h"

namespace dfs {
namespace {

Task<Errno> writeContents(BlockInstall& install, Bytes data, UnitSet lost, BlockLayout layout) {
  (void)co_await install.share(layout.sharing);
  for (uint32_t offset = 0; offset < data.size(); offset += kWriteBytesMax) {
    auto piece = data.slice(offset, std::min<size_t>(data.size(), offset + kWriteBytesMax));
    auto sums = unitSums(offset, piece);
    for (uint32_t i = 0; i < sums.size(); ++i) {
      if (lost[offset / kUnitBytes + i]) sums[i] = kLostSum;
    }
    auto err = co_await install.write(offset, piece, sums);
    if (err != Errno::OK) co_return err;
  }
  co_return co_await install.allocate(layout.allocated & ~lost);
}

}  // namespace

Task<Errno> installWhole(BlockStore& store, BlockId block, StoredBlock state, Bytes data,
                         UnitSet lost, BlockLayout layout) {
  InstallOptions options{state.label};
  auto opened = co_await store.install(block, state.length, options);
  auto err = opened.err();
  if (err == Errno::OK && !isCold(block, state))
    err = co_await writeContents(**opened, data.slice(0, state.length), lost, kj::mv(layout));
  if (err != Errno::OK) co_return err;
  co_return co_await (*opened)->finish(state.at, state.committed, state.length, state.request);
}

}  // namespace dfs
