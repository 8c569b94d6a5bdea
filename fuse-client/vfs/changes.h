#pragma once
// The change feed: what all clients do to files and directories, in the order in which it was
// committed (docs/design/changes.md).
//
// Thread: the loop's. Owner: the Vfs. The feed has one subscription, so only one call may be in
// progress. A call waits for servers without a limit, even on a `soft` client, and may be
// cancelled.

#include "common/cluster/change.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct ChangeQuery {
  ChangeCursor cursor = {};  // If unset, the feed starts at the present.
  uint32_t waitMs = 0;       // How long to wait for a first change.

  // These four lists may have at most kSubscribedMax entries in all.
  std::vector<InodeId> trees = {};        // Directories with everything below them.
  std::vector<InodeId> directories = {};  // Directories with their entries.
  std::vector<InodeId> files = {};
  std::vector<InodeId> ancestors = {};  // Directories of which only moves are wanted.

  std::vector<SessionId> ownSessions = {};
  // The sessions whose changes are left out: at most kOwnSessionsMax, with session() last.

  std::optional<Caller> user = {};
  // If set, the query must name one tree and nothing else. Changes then have paths from the tree's
  // top ("a/b" or empty), and show only what that user could list. If the tree is removed or its
  // path changes, it is reported as REMOVED, and the page ends.
};

struct ChangePage {
  std::vector<Change> changes;
  ChangeCursor next;
  bool isGap = false;    // The changes after the cursor are not known, and `next` is the present.
  bool isAtEnd = false;  // Nothing is left to read at the moment.
};

class ChangeFeed {
 public:
  virtual ~ChangeFeed() noexcept(false) = default;

  virtual kj::Promise<Outcome<ChangePage>> read(ChangeQuery query) = 0;
  // If the query has a user, fails with ACCESS if that user cannot list the tree, and with NO_ENT
  // if the tree is gone.
  struct NewerEntries {
    std::vector<Change> changes;  // WRITTEN for files, and CHANGED for other entries.
    uint64_t next = 0;            // The cookie for the next call, or 0 if no call is needed.
  };
  virtual kj::Promise<Outcome<NewerEntries>> newerEntries(InodeId directory, uint64_t cookie,
                                                          Time since) = 0;
  // Guesses from change times which changes a gap has hidden. It checks no permissions.
  virtual SessionId session() = 0;
  // Returns the session that sends this client's changes at the moment.
  virtual Time now() = 0;  // By the cluster's clock.
};

class KernelEntries {
  // What `-o notify` must know and do to raise events on the kernel's own inodes (I6 to I9).
 public:
  virtual ~KernelEntries() noexcept(false) = default;

  virtual bool isInUse(InodeId ino) = 0;
  virtual InodeId inodeAt(const EntryName& name) = 0;
  // Returns the inode that the kernel may have cached under that name, even if the name is
  // outdated, or 0 if there is none.
  virtual bool mayHaveUnknownNames(InodeId ino) = 0;
  // Returns true if the kernel may have more names for the inode than inodeAt() remembers.
  virtual void moved(InodeId ino, const EntryName& from, const EntryName& to) = 0;
  // Records a move that happens only in the kernel's cache.

  virtual kj::Promise<Outcome<bool>> isNameOf(EntryName name, InodeId ino) = 0;
  // Returns whether the name belongs to that inode in the cluster.

  // Both work for removed inodes too. REQUIRES for both: isInUse().
  virtual kj::Promise<Outcome<Attr>> lookup(InodeId ino) = 0;  // Counts one lookup.
  virtual kj::Promise<Outcome<Attr>> setNothing(InodeId ino, int32_t tid) = 0;
  // Changes nothing, and returns the attributes for the reply to a SETATTR.
};

}  // namespace dfs
