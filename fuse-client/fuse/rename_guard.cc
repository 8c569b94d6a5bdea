#include "fuse-client/fuse/rename_guard.h"

namespace dfs {
namespace {

constexpr size_t kRecentAskersMax = 4096;
constexpr size_t kNamesVerifiedMax = 256;
constexpr kj::Duration kBetweenLookupsMax = 200 * kj::MILLISECONDS;  // of one unseen call
constexpr uint32_t kLookupsOfTarget = 2;  // a cached name is revalidated, and then looked up anew

}  // namespace

RenameGuard::LastLookup& RenameGuard::lastOf(Asker by) {
  auto key = by.tid != 0 ? static_cast<uint64_t>(by.tid) : uint64_t{1} << 32 | by.uid;
  if (auto known = recent_.find(key); known != recent_.end()) return known->second;
  if (recent_.size() >= kRecentAskersMax) older_ = std::exchange(recent_, {});
  auto older = older_.extract(key);
  return recent_[key] = older ? kj::mv(older.mapped()) : LastLookup();
}

void RenameGuard::callEnded(Asker by) {
  lastOf(by) = {};
}

uint64_t RenameGuard::newStandIn(InodeId ino) {
  return ino.value | (kFirstStandInNumber + ++standIns_) << kNodeInodeBits;
}

Task<bool> RenameGuard::isAnyGone(std::vector<EntryName> names, InodeId ino) {
  if (names.size() > kNamesVerifiedMax) co_return true;
  for (auto& one : names) {
    bool isLink = co_await vfs_.isNameOf(one, ino);
    if (!isLink) co_return true;
  }
  co_return false;
}

Task<RenameGuard::Reply> RenameGuard::found(Asker by, EntryName name, Attr attr,
                                            bool isMovedDirectory) {
  auto last = lastOf(by);
  bool isDirectory = attr.kind == schema::Kind::DIRECTORY;
  bool isSecondName = last.ino == attr.ino && last.name != name;
  std::vector<EntryName> others;
  if (!isDirectory) others = vfs_.otherKernelNames(attr.ino, name, kNamesVerifiedMax + 1);
  auto reply = Reply::ENTRY;
  if (isDirectory ? isMovedDirectory : isSecondName || !others.empty()) {
    auto call = callers_.systemCall(by.tid);
    // Where the call cannot be seen, only the lookup before this one suggests a rename. A wrong
    // guess must be correctable, but a special file is opened without a request.
    bool isSpecial = attr.kind != schema::Kind::FILE && attr.kind != schema::Kind::SYMLINK;
    bool mayRename = (call == SystemCall::UNSEEN || call == SystemCall::UNNUMBERED) &&
                     isSecondName && !isSpecial && last.standIns < kLookupsOfTarget &&
                     by.at - last.answered <= kBetweenLookupsMax;
    if (!isRename(call)) others.clear();
    if (isSecondName) others.push_back(last.name);
    bool hasMoved = isDirectory;
    if (!isDirectory && (isRename(call) || mayRename))
      hasMoved = co_await isAnyGone(kj::mv(others), attr.ino);
    if (hasMoved && !isDirectory) reply = Reply::STAND_IN;
    // It would fail with EEXIST, although its source is gone. The kernel retries only once.
    if (hasMoved && call == SystemCall::RENAMES_NO_REPLACE && !last.isRetried) reply = Reply::RETRY;
  }
  auto& next = lastOf(by);
  next.isRetried = last.isRetried || reply == Reply::RETRY;
  if (reply == Reply::STAND_IN && isSecondName) {
    ++next.standIns;
  } else if (reply != Reply::RETRY) {
    next = {kj::mv(name), attr.ino, 0, next.isRetried};
  }
  next.answered = timer_.now();
  co_return reply;
}

}  // namespace dfs
