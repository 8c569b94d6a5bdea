#pragma once
// One user's view of a Vfs, by paths from a root. No kernel stands between, and the name server
// checks no rights on reads: so modes and access lists are checked here.
//
// Thread: the loop's. Owner: a request or a command; cheap to make and to copy. It outlives its
// promises and whatever takes a `Tree&`. Any promise may be dropped.
// Invariants:
//   1. The user sees and changes what he could through a mount.
//   2. Nothing above the root is reached. In a path, ".." of the root is the root. A symbolic link
//      that leads out of the root, or is absolute, is X_DEV.
//   3. Other users cannot redirect root: a link that link_trust.h rejects is kRedirected.
// Errors are Errnos. IO after a long wait: servers are away (VfsOptions::softTimeoutMs).

#include "common/posix/acl.h"
#include "fuse-client/paths/held.h"
#include "fuse-client/paths/link_trust.h"

#include <optional>
#include <string>

namespace dfs {

inline constexpr uint32_t kToRead = 4, kToWrite = 2, kToSearch = 1;

enum class LastLink { FOLLOW, KEEP };  // a symbolic link at the end of a path

bool namesSnapshot(const std::string& at);  // a name in `.snap`: it is neither empty nor a time

inline bool leadsNowhere(Errno err) {  // of a walk: only the past may have something at that path
  return err == Errno::NO_ENT || err == Errno::NOT_DIR || err == kRedirected;
}

enum class Expecting { ANYTHING, SAME_INODE, SAME_VERSION };

struct Spot {
  // A name in a directory that the user may search, and what it stood for when it was looked up.
  HeldInode directory;
  std::string name;                // empty: the path ended in the root, "." or ".."
  std::optional<HeldInode> inode;  // none: the name is free
  Expecting expecting = Expecting::ANYTHING;
  // Otherwise removing, moving or replacing what is there is CHANGED (X2). A directory is expected
  // to be the same inode at most, and an empty one is removed in any case.

  Precondition::Expected expected() const;
};

class Tree {
 public:
  Tree(TreeHost& host, Caller caller) : host_(&host), caller_(kj::mv(caller)) {}
  // Its root is that of the Vfs, which is attached.
  Task<Outcome<Tree>> below(std::string path);
  // The same user's tree whose root is that directory.
  void hideHistory() { hidesHistory_ = true; }
  // From now on no name leads from the present into the past. This does not restrict history.h.
  void followOnlyTrustedLinks() { links_ = LinkPolicy::TRUSTED; }
  void prepareForChanges() {  // root then no longer follows the links that are safe for reading
    if (caller_.uid == 0) followOnlyTrustedLinks();
  }

  TreeHost& host() const { return *host_; }
  Vfs& vfs() const { return host_->vfs(); }
  const Caller& caller() const { return caller_; }
  void countOperation() const { host_->count(caller_.uid, {.operations = 1}); }
  bool isOverLimit() const { return !defersLimit_ && host_->isOverLimit(caller_.uid, {1}); }
  Task<void> awaitLimit() const { return host_->awaitLimit(caller_.uid, {1}); }
  void deferLimit() { defersLimit_ = true; }
  // For work that others may wait for: its operations count, but only the user's other trees wait.

  // --- paths: names with "/" between them, from the root. One that ends in "/" names no file.
  bool hidesHistory() const { return hidesHistory_; }
  Task<Outcome<Spot>> locate(std::string path, LastLink last);
  // All but the last name must be there: NO_ENT, NOT_DIR, ACCESS, LOOP, X_DEV, NAME_TOO_LONG.
  Task<Outcome<HeldInode>> find(std::string path, LastLink last = LastLink::FOLLOW);
  // The last one too.
  Task<Outcome<HeldInode>> findAt(std::string path, std::string time,
                                  LastLink last = LastLink::FOLLOW);
  // What the path named at that time (a name in `.snap`), read-only; failing that, what lay there
  // in a directory that has been moved to this path since. An empty time: the present.
  // The name of a snapshot is looked up in the nearest directory on the path that has one so named,
  // or else among those of removed directories that were on it.
  // INVAL: it is neither a time nor such a name.
  Task<Outcome<Spot>> spotIn(HeldInode directory, std::string name);
  // One step; a link is not followed. INVAL: empty, "." or "..", or with "/" or NUL.
  Task<Outcome<HeldInode>> refreshed(HeldInode inode);  // with its current attributes
  Task<Outcome<bool>> isInside(HeldInode directory, HeldInode top);
  // Whether it is `top` or lies below it. By inodes: with symbolic links, paths do not tell.
  bool isPast(const Attr& attr) const;  // a virtual `.snap`, or below one

  // --- rights
  Task<Outcome<Acl>> accessList(Attr attr);   // empty: it has none
  Task<Errno> may(Attr attr, uint32_t want);  // all of kToRead | kToWrite | kToSearch, or ACCESS

  // --- files
  Task<Outcome<OpenFile>> open(HeldInode file, int flags);
  // O_RDONLY, O_WRONLY or O_RDWR. ACCESS, IS_DIR; INVAL: a link or a special file.
  kj::Promise<Outcome<OpenFile>> create(HeldInode directory, std::string name, uint32_t mode);
  // An empty file, open to read and write; without a name if that is empty. EXIST.

  // --- names. A spot without a name is BUSY. Changes are on disk after sync().
  kj::Promise<Outcome<HeldInode>> makeDirectory(Spot spot, uint32_t mode = 0777);  // EXIST
  Task<Outcome<HeldInode>> makeDirectories(std::string path);                      // as mkdir -p
  kj::Promise<Errno> remove(Spot spot);                       // a directory only if it is empty
  kj::Promise<Errno> move(Spot from, Spot to, bool replace);  // as rename(2); EXIST
  kj::Promise<Errno> sync(HeldInode directory);

 private:
  struct Walk;
  Task<Outcome<Spot>> walkTo(Walk& walk, std::string path, LastLink last);
  Task<Outcome<HeldInode>> root();
  Task<Outcome<Tree>> belowAt(std::string path, std::string time);
  Task<Outcome<HeldInode>> findInSnapshot(std::string path, std::string name, LastLink last);
  Task<Outcome<HeldInode>> findInRemoved(std::string path, std::string name, LastLink last);
  bool mayHideSnapshots(const Spot& spot, bool isLast) const;  // it is stored in or as `.snap`
  Task<Outcome<Spot>> asUserSees(Spot spot);
  Task<Errno> follow(Walk& walk, Spot link);

  TreeHost* host_;
  Caller caller_;
  LinkPolicy links_ = caller_.uid == 0 ? LinkPolicy::SAME_OWNER : LinkPolicy::ALL;
  std::optional<HeldInode> root_;  // none: that of the Vfs
  bool hidesHistory_ = false;
  bool defersLimit_ = false;
};

}  // namespace dfs
