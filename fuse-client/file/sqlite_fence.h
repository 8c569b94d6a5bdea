#pragma once
// Determines which files an SQLite lock protects (V11). SQLite locks DATABASE and DATABASE-shm, but
// also writes DATABASE-journal and DATABASE-wal. A program that has lost its lock must not touch
// the latter two, or the next program to open the database would apply its stale pages.
//
// Thread: the loop's. Owner: Client. It keeps no state, and uses the names that this mount knows.

#include "fuse-client/file/locks.h"
#include "fuse-client/kernel/inode_map.h"

namespace dfs {

class SqliteFence {
 public:
  SqliteFence(const Locks& locks, const InodeMap& inodes) : locks_(locks), inodes_(inodes) {}

  bool refuses(uint32_t process, InodeId directory, const std::string& name) const;
  bool refuses(uint32_t process, InodeId ino) const;
  // Both return whether the file is the journal or write-ahead log of a database on which the
  // process has lost a lock. Process 0 stands for any process.

  bool isJournalOf(InodeId ino, InodeId database) const;  // A write-ahead log counts too.
  std::vector<InodeId> locksProtecting(const std::string& name, uint64_t fromMs,
                                       uint64_t toMs) const;
  // Returns the files of LockHolders::heldBetween(), except for the databases to which a file named
  // `name` cannot belong.

 private:
  const Locks& locks_;
  const InodeMap& inodes_;
};

}  // namespace dfs
