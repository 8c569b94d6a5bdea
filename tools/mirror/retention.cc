#include "tools/mirror/retention.h"

namespace dfs {

std::vector<SnapshotInfo> surplusCopies(std::vector<SnapshotInfo> copies, uint32_t keep,
                                        int64_t reachSec) {
  auto secondsBetween = [&copies](size_t newer, size_t older) {
    return std::abs(copies[newer].created.sec - copies[older].created.sec);
  };
  std::vector<SnapshotInfo> surplus;
  while (copies.size() > std::max(keep, 1U)) {
    auto oldest = copies.size() - 1, chosen = oldest;
    if (secondsBetween(0, oldest) < reachSec) {
      chosen = 1;
      for (size_t i = 2; i < oldest; ++i) {
        if (secondsBetween(i, i + 1) < secondsBetween(chosen, chosen + 1)) chosen = i;
      }
    }
    surplus.push_back(kj::mv(copies[chosen]));
    copies.erase(copies.begin() + static_cast<ptrdiff_t>(chosen));
  }
  return surplus;
}

}  // namespace dfs
