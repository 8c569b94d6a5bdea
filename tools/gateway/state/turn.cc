#include "tools/gateway/state/turn.h"

#include "common/base/checksum.h"

#include <fcntl.h>

#include <set>

namespace dfs::gateway {

Task<Turn> takeTurn(State& state, std::vector<std::string> subjects, uint64_t patienceMs) {
  std::set<uint64_t> bytes;
  for (auto& subject : subjects)
    bytes.insert(checksum(kj::StringPtr(subject.c_str()).asBytes()) % kLockEnd);
  auto& tree = state.tree();
  auto& timer = tree.host().env().clock.timer();
  auto deadline = timer.now() + patienceMs * kj::MILLISECONDS;
  auto file = co_await state.shelf(Shelf::TURNS);
  auto turn = co_await must(tree.open(file, O_RDWR));
  for (auto byte : bytes) {
    FileLock lock{file->ino, turn.handle(), LockSpace::POSIX, LockKind::WRITE, {byte, byte}};
    auto err = co_await tree.vfs().lock(turn.handle(), lock, true, timer.atTime(deadline));
    if (err == Errno::INTR)
      refuse(503,
             "another request is still working on this, or the cluster is unreachable; try again");
    must(err);
  }
  co_return kj::mv(turn);
}

std::string subjectOf(InodeId directory, const std::string& name) {
  return std::to_string(directory.value) + "/" + name;
}

std::string subjectOf(const Spot& spot) {
  return subjectOf(spot.directory->ino, spot.name);
}

}  // namespace dfs::gateway
