#pragma once
// The change feed: what all clients do to files and directories, in the order in which it was committed (docs/design/changes.md).
//
// Thread: the loop's. Owner: the Vfs. It has one subscription, so only one call may be in progress. A call waits for servers
// without a limit, also on a `soft` client, and may be given up.

#include "common/cluster/change.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct ChangeQuery {
  ChangeCursor cursor = {};  // not set: from now on
  uint32_t waitMs = 0;       // for a first change

  // At most kSubscribedMax in all:
  std::vector<InodeId> trees = {};        // directories with everything below
  std::vector<InodeId> directories = {};  // with their entries
  std::vector<InodeId> files = {};
  std::vector<InodeId> ancestors = {};  // directories of which only moves are wanted

  std::vector<SessionId> ownSessions =
      {};  // whose changes are left out: at most kOwnSessionsMax, session() last

  std::optional<Caller> user = {};
  // If set, there is one tree and nothing else. Changes then have paths from its top, "a/b" or empty, and show only what that user could
  // list. If the tree is removed or its path changes, it is reported as REMOVED, and the page ends.
};

struct ChangePage {
  std::vector<Change> changes;
  ChangeCursor next;
  bool isGap = false;    // what happened after the cursor is not known; `next` is the present
  bool isAtEnd = false;  // nothing is left to read at the moment
};

class ChangeFeed {
 public:
  virtual ~ChangeFeed() noexcept(false) = default;

  virtual kj::Promise<Outcome<ChangePage>> read(ChangeQuery query) = 0;
  // With a user, ACCESS: the tree cannot be listed; NO_ENT: it is gone.
  struct NewerEntries {
    std::vector<Change> changes;  // WRITTEN for files, else CHANGED
    uint64_t next = 0;            // the following call's cookie; 0: none is needed
  };
  virtual kj::Promise<Outcome<NewerEntries>> newerEntries(InodeId directory, uint64_t cookie,
                                                          Time since) = 0;
  // A guess at what a gap has hidden, from change times. It checks no permissions.
  virtual SessionId session() = 0;  // that sends this client's changes at the moment
  virtual Time now() = 0;           // by the cluster's clock
};

class KernelEntries {
  // What `-o notify` must know and do to raise events on the kernel's own inodes (I6 to I9).
 public:
  virtual ~KernelEntries() noexcept(false) = default;

  virtual bool isInUse(InodeId ino) = 0;
  virtual InodeId inodeAt(const EntryName& name) = 0;
  // That the kernel may have under that name, whether or not that is still true. 0: none.
  virtual bool mayHaveUnknownNames(InodeId ino) = 0;  // it has more than inodeAt() remembers
  virtual void moved(InodeId ino, const EntryName& from,
                     const EntryName& to) = 0;  // in the kernel alone

  virtual kj::Promise<Outcome<bool>> isNameOf(EntryName name, InodeId ino) = 0;  // in the cluster

  // REQUIRES for both: isInUse(). They work for removed inodes too.
  virtual kj::Promise<Outcome<Attr>> lookup(InodeId ino) = 0;  // counts
  virtual kj::Promise<Outcome<Attr>> setNothing(InodeId ino,
                                                int32_t tid) = 0;  // for the reply to a SETATTR
};

}  // namespace dfs
