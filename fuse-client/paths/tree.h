#pragma once
// One user's view of a Vfs, by paths from a root. No kernel is involved, and the name server checks
// no rights on reads, so modes and ACLs are checked here.
//
// Thread: the loop's. Owner: a request or a command. A Tree is cheap to create and to copy. It
// outlives its promises and whatever takes a `Tree&`. Any promise may be dropped.
// Invariants:
//   1. The user can see and change what they could through a mount.
//   2. Nothing above the root is reached. In a path, ".." of the root is the root. A symbolic link
//      that leads out of the root, or is absolute, fails with X_DEV.
//   3. Other users cannot redirect the user root: a link that link_trust.h rejects fails with
//      kRedirected.
// Errors are Errnos. IO after a long wait means that servers are unreachable
// (VfsOptions::softTimeoutMs).

#include "common/posix/acl.h"
#include "fuse-client/paths/held.h"
#include "fuse-client/paths/link_trust.h"

#include <optional>
#include <string>

namespace dfs {

inline constexpr uint32_t kToRead = 4, kToWrite = 2, kToSearch = 1;

enum class LastLink { FOLLOW, KEEP };  // What to do with a symbolic link at the end of a path.

bool namesSnapshot(const std::string& at);
// Returns true if this name in `.snap` is a snapshot's, that is, neither empty nor a time.

inline bool leadsNowhere(Errno err) {
  // Returns true if a walk's error means that only history may have something at the path.
  return err == Errno::NO_ENT || err == Errno::NOT_DIR || err == kRedirected;
}

enum class Expecting { ANYTHING, SAME_INODE, SAME_VERSION };

struct Spot {
  // A path entry: a name in a directory that the user may search, and the inode that the name had
  // when it was looked up.
  HeldInode directory;
  std::string name;                // Empty if the path ended in the root, "." or "..".
  std::optional<HeldInode> inode;  // Unset if the name is free.
  Expecting expecting = Expecting::ANYTHING;
  // Removing, moving or replacing the entry fails with CHANGED unless it is still as expected (X2).
  // For a directory only the inode is compared, and an empty directory is removed in any case.

  Precondition::Expected expected() const;
};

class Tree {
 public:
  Tree(TreeHost& host, Caller caller) : host_(&host), caller_(kj::mv(caller)) {}
  // The tree's root is that of the Vfs, which must be attached.
  Task<Outcome<Tree>> below(std::string path);
  // Returns a tree for the same user whose root is that directory.
  void hideHistory() { hidesHistory_ = true; }
  // After this call no name leads from the live tree into history or snapshots. This does not
  // restrict history.h.
  void followOnlyTrustedLinks() { links_ = LinkPolicy::TRUSTED; }
  void prepareForChanges() {  // Stops root from following the links that are safe only for reading.
    if (caller_.uid == 0) followOnlyTrustedLinks();
  }

  TreeHost& host() const { return *host_; }
  Vfs& vfs() const { return host_->vfs(); }
  const Caller& caller() const { return caller_; }
  void countOperation() const { host_->count(caller_.uid, {.operations = 1}); }
  bool isOverLimit() const { return !defersLimit_ && host_->isOverLimit(caller_.uid, {1}); }
  Task<void> awaitLimit() const { return host_->awaitLimit(caller_.uid, {1}); }
  void deferLimit() { defersLimit_ = true; }
  // For work that others may wait for. This tree's operations still count towards the load limit,
  // but only the user's other trees wait for it.

  // --- paths: names separated by "/", from the root. A path that ends in "/" cannot name a file.
  bool hidesHistory() const { return hidesHistory_; }
  Task<Outcome<Spot>> locate(std::string path, LastLink last);
  // Every name but the last must exist. Fails with NO_ENT, NOT_DIR, ACCESS, LOOP, X_DEV or
  // NAME_TOO_LONG.
  Task<Outcome<HeldInode>> find(std::string path, LastLink last = LastLink::FOLLOW);
  // Like locate(), but the last name must exist too.
  Task<Outcome<HeldInode>> findAt(std::string path, std::string time,
                                  LastLink last = LastLink::FOLLOW);
  // Returns, read-only, what the path named at `time`, which is a name in `.snap`. Failing that, it
  // looks in the state at that time of a directory that has been moved to this path since. An empty
  // `time` means the present. A snapshot's name is looked up in the nearest directory on the path
  // that has such a snapshot, or else among the snapshots of removed directories that were on the
  // path. Fails with INVAL if `time` is neither a time nor such a name.
  Task<Outcome<Spot>> spotIn(HeldInode directory, std::string name);
  // Looks up one name, and does not follow a link. Fails with INVAL if the name is empty, "." or
  // "..", or contains "/" or NUL.
  Task<Outcome<HeldInode>> refreshed(HeldInode inode);  // Fetches its current attributes.
  Task<Outcome<bool>> isInside(HeldInode directory, HeldInode top);
  // Returns whether `directory` is `top` or lies below it. It compares inodes, because paths do not
  // tell where there are symbolic links.
  bool isPast(const Attr& attr) const;  // True for a virtual `.snap` and everything below one.

  // --- rights
  Task<Outcome<Acl>> accessList(Attr attr);  // Returns an empty ACL if the inode has none.
  Task<Errno> may(Attr attr, uint32_t want);
  // Fails with ACCESS unless the user has all rights in `want`, a mask of kToRead, kToWrite and
  // kToSearch.

  // --- files
  Task<Outcome<OpenFile>> open(HeldInode file, int flags);
  // `flags` is O_RDONLY, O_WRONLY or O_RDWR. Fails with ACCESS or IS_DIR, or with INVAL for a
  // symbolic link or a special file.
  kj::Promise<Outcome<OpenFile>> create(HeldInode directory, std::string name, uint32_t mode);
  // Creates an empty file, open for reading and writing. The file is unnamed if `name` is empty.
  // Fails with EXIST if the name is taken.

  // --- names. A Spot without a name fails with BUSY. Changes are on disk after sync().
  kj::Promise<Outcome<HeldInode>> makeDirectory(Spot spot, uint32_t mode = 0777);
  // Fails with EXIST if the name is taken.
  Task<Outcome<HeldInode>> makeDirectories(std::string path);  // Works like mkdir -p.
  kj::Promise<Errno> remove(Spot spot);  // Removes a directory only if it is empty.
  kj::Promise<Errno> move(Spot from, Spot to, bool replace);
  // Works like rename(2). Without `replace`, fails with EXIST if `to` is taken.
  kj::Promise<Errno> sync(HeldInode directory);

 private:
  struct Walk;
  Task<Outcome<Spot>> walkTo(Walk& walk, std::string path, LastLink last);
  Task<Outcome<HeldInode>> root();
  Task<Outcome<Tree>> belowAt(std::string path, std::string time);
  Task<Outcome<HeldInode>> findInSnapshot(std::string path, std::string name, LastLink last);
  Task<Outcome<HeldInode>> findInRemoved(std::string path, std::string name, LastLink last);
  bool mayHideSnapshots(const Spot& spot, bool isLast) const;
  // Returns true if the entry is stored in or as a real `.snap`, where it may hide snapshots.
  Task<Outcome<Spot>> asUserSees(Spot spot);
  Task<Errno> follow(Walk& walk, Spot link);

  TreeHost* host_;
  Caller caller_;
  LinkPolicy links_ = caller_.uid == 0 ? LinkPolicy::SAME_OWNER : LinkPolicy::ALL;
  std::optional<HeldInode> root_;  // Unset for the root of the Vfs.
  bool hidesHistory_ = false;
  bool defersLimit_ = false;
};

}  // namespace dfs
