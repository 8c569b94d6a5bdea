#include "fuse-client/file/sqlite_fence.h"

#include "fuse-client/vfs/sqlite_files.h"

namespace dfs {

bool SqliteFence::refuses(uint32_t process, InodeId directory, const std::string& name) const {
  if (!name.ends_with("-journal") && !name.ends_with("-wal")) return false;
  auto database = name.substr(0, name.rfind('-'));
  for (auto ino : locks_.holders().lostBy(process)) {
    KJ_IF_MAYBE(locked, inodes_.nameOf(ino)) {
      if (locked->directory == directory && locked->name == database) return true;
    }
  }
  return false;
}

bool SqliteFence::refuses(uint32_t process, InodeId ino) const {
  KJ_IF_MAYBE(known, inodes_.nameOf(ino)) return refuses(process, known->directory, known->name);
  return false;
}

bool SqliteFence::isJournalOf(InodeId ino, InodeId database) const {
  KJ_IF_MAYBE(file, inodes_.nameOf(ino)) {
    KJ_IF_MAYBE(locked, inodes_.nameOf(database)) {
      return file->directory == locked->directory &&
             (file->name == locked->name + "-journal" || file->name == locked->name + "-wal");
    }
  }
  return false;
}

std::vector<InodeId> SqliteFence::locksProtecting(const std::string& name, uint64_t fromMs,
                                                  uint64_t toMs) const {
  std::vector<InodeId> inos;
  for (auto& [ino, span] : locks_.holders().heldBetween(fromMs, toMs)) {
    KJ_IF_MAYBE(locked, inodes_.nameOf(ino)) {
      auto database = sqliteDatabaseOf(locked->name, span);
      if (database && !mayBePartOf(name, *database)) continue;
    }
    inos.push_back(ino);
  }
  return inos;
}

}  // namespace dfs
