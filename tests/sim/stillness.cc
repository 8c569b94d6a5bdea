#include "tests/sim/stillness.h"

namespace dfs {
namespace {

constexpr uint64_t kBookkeepingBytes = 512U << 10;  // of a store
constexpr uint64_t kWritesPerMove = 12;             // of the block's size

uint64_t bytesWritten(SimCluster& cluster) {
  uint64_t bytes = 0;
  for (uint32_t i = 0; i < cluster.stores(); ++i)
    bytes += cluster.machineOf(cluster.storeName(i)).disk.bytesWritten();
  return bytes;
}

}  // namespace

std::string restlessness(SimCluster& cluster, uint64_t forMs) {
  if (!cluster.leader()) return "no name server leads";
  auto before = storedForms(cluster);
  auto writtenBefore = bytesWritten(cluster);
  cluster.pass(forMs);
  if (!cluster.leader()) return "no name server leads";
  auto written = bytesWritten(cluster) - writtenBefore;
  uint64_t moves = 0;
  for (const auto& [id, form] : storedForms(cluster))
    moves += !before.contains(id) || before.at(id) != form ? 1 : 0;
  auto allowed =
      cluster.stores() * kBookkeepingBytes + moves * kWritesPerMove * cluster.shape().blockBytes;
  if (written <= allowed) return "";
  return kj::str("idle stores wrote ", written, " bytes in ", forMs, " ms, and ", moves,
                 " blocks have changed")
      .cStr();
}

}  // namespace dfs
