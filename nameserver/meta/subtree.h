#pragma once
// The part of the file system that a restricted machine may see, and what its fixed user may do
// there (A14, A16, A17).
//
// Thread: the loop's. Owner: a local. It caches directories, so it must not outlive a change of
// the store.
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
  // STALE: it is outside, or gone. ACCESS: the fixed user cannot search the directories above it.
  bool contains(InodeId ino) { return reach(ino) != Errno::STALE; }
  bool hides(InodeId directory, Bytes name) const;  // that name would lead outside
  std::string path(InodeId ino);  // "/a/b" from top(); empty: it has no name inside

  // By the inode's own permissions; true without a fixed user. Its owner always may.
  bool maySearch(InodeId ino);
  bool mayRead(InodeId ino);  // or execute, if it is a file
  bool mayWrite(InodeId ino);

  bool isDirectory(InodeId ino);
  bool isPrivileged(InodeId ino);  // a device, or a file with set-id bits or capabilities

  BlockRight blockRight(BlockId block, SessionId session,
                        kj::FunctionParam<bool(InodeId)> holdsLease);

 private:
  enum class Place { OUTSIDE, UNREACHABLE, REACHABLE };
  struct Parent {
    InodeId directory;
    bool isAncestor = false;  // the directories in between are gone
  };

  Place locate(const meta::Inode& inode);
  Place placeBelow(InodeId directory);  // of its entries
  Place placeIn(Place below, Parent parent, const meta::Inode& inode) const;
  Parent lastParent(const meta::Inode& inode);  // of a directory, or of a removed inode
  bool permits(meta::Inode inode, uint32_t want);
  bool permits(InodeId ino, uint32_t want);

  meta::Store store_;
  Restrictions restrictions_;
  InodeId top_;
  std::map<InodeId, Place> below_;
};

namespace meta {

inline constexpr std::string_view kGatewayStateName = ".dfs";  // in the root; it holds the tokens

struct HomeRecord {
  // Where an inode lost its last name. It stays until the inode is freed or gets a name.
  InodeId directory;
  InodeId subtree;  // the nearest one around that directory, which may be freed first

  RecordBytes encode() const;
  static HomeRecord decode(Bytes value);
};

void noteHome(Store& store, InodeId orphan, InodeId directory);
// Does nothing in a cluster without restricted machines.

}  // namespace meta
}  // namespace dfs
