#include "fuse-client/file/rows.h"

namespace dfs {

void putRows(BlockMap& map, capnp::List<schema::Row>::Reader rows, uint64_t first, uint64_t end) {
  for (auto row : rows) {
    if (row.getIndex() < first || row.getIndex() >= end) continue;
    map.put(row.getIndex(), {BlockId(row.getBlock()), row.getEnd(), row.getShared(),
                             HoleMap::decode(row.getHoles())});
  }
}

void toWire(uint64_t index, const FileRow& row, schema::Row::Builder to) {
  to.setIndex(index);
  to.setBlock(row.block.value);
  to.setEnd(row.end);
  to.setShared(row.shared);
  if (!row.holes.empty()) to.setHoles(row.holes.bytes());
}

Task<Errno> ensureRows(MetadataClient& metadata, kj::Own<File> file, uint64_t first,
                       uint64_t last) {
  for (auto group = BlockMap::groupOf(first); group <= BlockMap::groupOf(last); ++group) {
    auto from = group * kRowsPerAnswerMax;
    if (file->map().groupKnown(group)) continue;
    if (!file->held()) co_return Errno::IO;
    auto sequence = file->leaseSequence();
    auto cuts = file->map().cuts();
    auto answer = co_await metadata.rows(file->ino(), from, kRowsPerAnswerMax);
    if (answer.getErr() != Errno::OK) co_return answer.getErr();
    if (file->leaseSequence() != sequence) co_return Errno::IO;
    if (file->map().groupKnown(group)) continue;
    if (file->map().cuts() != cuts) {
      --group;  // asked before a truncation: once more
      continue;
    }
    file->loadRowGroup(group, answer.getRows());
  }
  co_return Errno::OK;
}

}  // namespace dfs
