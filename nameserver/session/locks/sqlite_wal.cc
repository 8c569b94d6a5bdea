#include "nameserver/session/locks/sqlite_wal.h"

#include "common/text/split.h"

namespace dfs {
namespace {

// In the database. Refusing the pending byte gives "database is locked", which honours the program's busy timeout.
constexpr LockSpan kSqlitePending{0x40000000, 0x40000000};
constexpr LockSpan kSqliteShared{0x40000002, 0x400001ff};
// In the -shm file, held for as long as that is mapped. It decides between mounts that open a database at the same moment.
constexpr LockSpan kSqliteMapped{128, 128};
constexpr char kShmSuffix[] = "-shm";

std::vector<SessionId> otherHolders(const LockTable& locks, SessionId session, InodeId ino,
                                    LockSpan span) {
  return locks.inTheWay(session, {ino, 0, LockSpace::POSIX, LockKind::WRITE, span});
}

InodeId inodeAtPath(Queries& queries, const std::string& path) {
  auto ino = kRootInode;
  for (auto& name : split(path, '/')) {
    auto found = queries.lookup(ino, kj::StringPtr(name.c_str()).asBytes());
    if (!found.ok()) return InodeId();
    ino = found->ino;
  }
  return ino;
}

}  // namespace

std::vector<SessionId> otherWalUsers(Queries& queries, const LockTable& locks, SessionId session,
                                     const FileLock& lock) {
  if (lock.space != LockSpace::POSIX || lock.kind != LockKind::READ) return {};
  bool maps = lock.span == kSqliteMapped;
  if (!maps && lock.span != kSqlitePending) return {};
  auto others = otherHolders(locks, session, lock.ino, maps ? kSqliteMapped : kSqliteShared);
  if (others.empty()) return {};
  auto paths = queries.paths(lock.ino);
  if (!paths.ok()) return {};
  for (auto& path : *paths) {
    if (maps && !path.ends_with(kShmSuffix)) continue;
    auto shm = maps ? lock.ino : inodeAtPath(queries, path + kShmSuffix);
    others = otherHolders(locks, session, shm, kSqliteMapped);
    if (!others.empty()) return others;
  }
  return {};
}

}  // namespace dfs
