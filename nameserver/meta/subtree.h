#pragma once
// The part of the file system that a restricted machine may see, and what its fixed user may do
// there (A14, A16, A17).
//
// Thread: the loop's. Owner: a local variable. This object caches directories, so it must not
// outlive a change of the store.
// PERSISTED: ORPHAN_HOME, see README.md.

#include "common/base/identity.h"
#include "nameserver/meta/store.h"

#include <map>
#include <optional>

namespace dfs {

struct BlockRight {
  uint32_t readableBytes = 0;
  bool writable = false;
};

class Subtree {
 public:
  Subtree(Kv& kv, Restrictions restrictions);

  const Restrictions& restrictions() const { return restrictions_; }
  std::optional<Rights> fixedUser() const;
  InodeId top() const { return top_; }

  Errno reach(InodeId ino);
  // Fails with STALE if the inode is outside the subtree or gone, and with ACCESS if the fixed user
  // cannot search the directories above it.

  bool contains(InodeId ino) { return reach(ino) != Errno::STALE; }
  bool hides(InodeId directory, Bytes name) const;
  // Returns whether that name would lead outside the subtree.

  std::string path(InodeId ino);
  // Returns a path from top(), such as "/a/b". It is empty if the inode has no name inside.

  // These three check only the inode's own permissions. They return true if there is no fixed user,
  // or if that user owns the inode.
  bool maySearch(InodeId ino);
  bool mayRead(InodeId ino);  // For a file, the right to execute suffices too.
  bool mayWrite(InodeId ino);

  bool isDirectory(InodeId ino);
  bool isPrivileged(InodeId ino);
  // Returns whether the inode is a device, or a file with set-id bits or capabilities.

  BlockRight blockRight(BlockId block, SessionId session,
                        kj::FunctionParam<bool(InodeId)> holdsLease);

 private:
  enum class Place { OUTSIDE, UNREACHABLE, REACHABLE };
  struct Parent {
    InodeId directory;
    bool isAncestor = false;
    // `directory` is a higher ancestor, because the directories in between are gone.
  };

  Place locate(const meta::Inode& inode);
  Place placeBelow(InodeId directory);  // Returns the place of the directory's entries.
  Place placeIn(Place below, Parent parent, const meta::Inode& inode) const;
  Parent lastParent(const meta::Inode& inode);  // The inode is a directory, or has been removed.
  bool permits(meta::Inode inode, uint32_t want);
  bool permits(InodeId ino, uint32_t want);

  meta::Store store_;
  Restrictions restrictions_;
  InodeId top_;
  std::map<InodeId, Place> below_;
};

namespace meta {

inline constexpr std::string_view kGatewayStateName = ".dfs";
// The name of the directory in the root that holds the gateway's tokens.

struct HomeRecord {
  // Records where an inode lost its last name. The record stays until the inode is freed or gets a
  // name.
  InodeId directory;
  InodeId subtree;
  // The nearest subtree around `directory`, which may be freed before this inode is.

  RecordBytes encode() const;
  static HomeRecord decode(Bytes value);
};

void noteHome(Store& store, InodeId orphan, InodeId directory);
// Does nothing in a cluster without restricted machines.

}  // namespace meta
}  // namespace dfs
