#pragma once
// Which files an SQLite lock protects (V11). SQLite locks DATABASE and DATABASE-shm, but writes DATABASE-journal and DATABASE-wal too.
// A program that has lost its lock must not touch these: the next one to open the database would apply its stale pages.
//
// Thread: the loop's. Owner: Client. It keeps no state, and goes by the names that this mount knows.

#include "fuse-client/file/locks.h"
#include "fuse-client/kernel/inode_map.h"

namespace dfs {

class SqliteFence {
 public:
  SqliteFence(const Locks& locks, const InodeMap& inodes) : locks_(locks), inodes_(inodes) {}

  bool refuses(uint32_t process, InodeId directory, const std::string& name) const;
  bool refuses(uint32_t process, InodeId ino) const;
  // That is the journal of a database on which the process has lost a lock. Process 0: any.

  bool isJournalOf(InodeId ino, InodeId database) const;  // or its write-ahead log
  std::vector<InodeId> locksProtecting(const std::string& name, uint64_t fromMs,
                                       uint64_t toMs) const;
  // LockHolders::heldBetween(), without the databases that a file of that name is no part of.

 private:
  const Locks& locks_;
  const InodeMap& inodes_;
};

}  // namespace dfs
