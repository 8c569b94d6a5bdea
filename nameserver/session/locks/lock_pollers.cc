#include "nameserver/session/locks/lock_pollers.h"

namespace dfs {
namespace {

constexpr uint64_t kPollMsMax = 200;  // between two refusals of one poller
constexpr size_t kFilesMax = 4096;

}  // namespace

void LockPollers::refused(InodeId ino, SessionId poller, const std::vector<SessionId>& holders,
                          uint64_t nowMs) {
  if (holders.empty() || (files_.size() >= kFilesMax && !files_.contains(ino))) return;
  auto [place, isNew] = files_[ino].pollers.try_emplace(poller);
  auto& one = place->second;
  if (isNew || nowMs > one.lastMs + kPollMsMax) one.sinceMs = nowMs;
  one.lastMs = nowMs;
  one.holder = holders.size() == 1 ? holders.front() : SessionId();
}

void LockPollers::served(InodeId ino, SessionId session) {
  unlocked(ino, session);
  auto file = files_.find(ino);
  if (file != files_.end()) file->second.pollers.erase(session);
}

void LockPollers::unlocked(InodeId ino, SessionId session) {
  auto file = files_.find(ino);
  if (file == files_.end() || !file->second.yielding || file->second.yielding == session) return;
  files_.erase(file);
  yieldEnded_.wake();
}

uint64_t LockPollers::yieldMs(InodeId ino, SessionId session, uint64_t nowMs) {
  auto found = files_.find(ino);
  if (found == files_.end()) return 0;
  auto& file = found->second;
  if (file.yielding && nowMs >= file.yieldUntilMs) {
    files_.erase(found);
    return 0;
  }
  for (auto& [id, poller] : file.pollers) {
    bool starves =
        poller.lastMs >= poller.sinceMs + kStarvedMs && nowMs <= poller.lastMs + kPollMsMax;
    if (file.yielding || !starves || poller.holder != session) continue;
    file.yielding = session;
    file.yieldUntilMs = nowMs + kYieldMs;
  }
  return file.yielding == session ? file.yieldUntilMs - nowMs : 0;
}

void LockPollers::tick(uint64_t nowMs) {
  for (auto& [ino, file] : files_) {
    std::erase_if(file.pollers,
                  [nowMs](auto& one) { return nowMs > one.second.lastMs + kPollMsMax; });
  }
  std::erase_if(files_, [nowMs](auto& one) {
    return one.second.pollers.empty() && nowMs >= one.second.yieldUntilMs;
  });
}

}  // namespace dfs
