#pragma once
// Queries and settings for history (deleted and overwritten files), beyond what POSIX can ask. To
// read history, look up `.snap` in a directory, and a time in that (common/text/time_text.h). The
// result is the directory as it was then, read-only. The lookup fails with NO_ENT if the
// directory's history does not reach back to that time.
//
// Thread: the loop's. Owner: the Vfs.
// Calls wait, and may be cancelled, like those of the Vfs. The name server checks the caller's
// rights from `directory` down, but not how the caller reached that directory.

#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct PastScope {
  InodeId directory;  // An existing directory.
  std::string path;
  // Relative to `directory`: "a/b" or empty, without dots and symbolic links. It need not exist any
  // more.

  Caller caller;
  Time before = {};  // Selects only entries that ended before this time. Zero selects all.
  InodeId root = {};
  // The directory to which the caller is confined (P6). Zero means the root of the Vfs.
};

struct PastEntry {
  std::string path;   // Relative to the scope's directory.
  InodeId directory;  // The directory that held the path's last name.
  Attr attr;          // No lookup is counted.
  Time since, until;  // `until` is zero while the entry is current.
  Time at;
  // The time at which to read the entry: a whole second, if one lies between `since` and `until`.

  schema::Ending ending = schema::Ending::NONE;  // NONE while the entry is current.
  uint32_t by = 0;                               // The uid of the user who ended the entry.
  uint32_t process = 0;
  // The process that ended it, or 0 if unknown. Compare it only for equality.

  bool temporary = false;  // That process had created the name less than a minute before.
  InodeId root = {};       // The scope's root.
  std::string movedTo = {};
  // Such as "/a/b", from that root. Empty if it is unknown, or hidden from the caller.
};

struct KeepRule {
  uint32_t days = 0;  // At most kKeepDaysMax. With 0, nothing is kept.
  uint32_t minAgeSec = 0;
  // Entries that existed for less than this are kept only for the grace period.

  bool inherited = false;  // The rule comes from a directory above.
  Time since = {};         // How far history reaches back.
  std::optional<bool> enforced = {};
  // Whether an administrator enforces the rule (P9). In keep(), leave it unset for no change.

  bool enforcedAbove = false;  // In replies, says that the rule of a directory above is enforced.
};

class UserView {
  // `.snap` and its contents as one user sees them. In contrast, the Vfs's own calls show what is
  // stored, and check no more than a mode can express.
 public:
  virtual ~UserView() noexcept(false) = default;

  virtual kj::Promise<Errno> mayEnter(InodeId directory, Caller caller) = 0;
  virtual kj::Promise<Errno> mayList(InodeId directory, Caller caller) = 0;
  // Both fail with ACCESS if the user lacked that right at the time that the directory shows (P5).
  // The caller must check the directory's mode as well.

  virtual kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved,
                                            Caller caller) = 0;
  virtual kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId directory, uint64_t cookie,
                                                             uint32_t entriesMax, bool attrs,
                                                             Caller caller) = 0;
  // Both work like the Vfs's, except that nothing that is stored in or as `.snap` hides a snapshot.
  virtual void listedSnap(InodeId parent, const Caller& caller) = 0;
  // Notes that the caller's process has found a stored `.snap` by listing `parent`.
};

class Past {
 public:
  virtual ~Past() noexcept(false) = default;

  virtual kj::Promise<Outcome<std::vector<PastEntry>>> versions(PastScope scope) = 0;
  // Returns everything that the path has named, newest first, including the current file. Fails
  // with NO_ENT if there is nothing.

  struct Page {
    std::vector<PastEntry> entries;  // In no order.
    std::string next;                // The cursor of the next page. Empty on the last page.
  };
  virtual kj::Promise<Outcome<Page>> deleted(PastScope scope, bool recursive,
                                             std::string cursor) = 0;
  // Lists the trash: the names at and below the path that are gone, each with the inode that it
  // named last. Without `recursive`, lists only those in the directory itself.

  struct Purged {
    uint64_t purged = 0;
    uint64_t denied = 0;  // Entries that belong to other users.
  };
  virtual kj::Promise<Outcome<Purged>> purge(PastScope scope) = 0;
  // Discards the caller's deleted files and old versions at and below the path. For root, it
  // discards everybody's.

  virtual uint32_t generation() = 0;  // Grows with each restore of the metadata (N6).

  virtual kj::Promise<Outcome<KeepRule>> keeping(InodeId directory) = 0;
  virtual kj::Promise<Outcome<KeepRule>> keep(InodeId directory, KeepRule rule, Caller caller) = 0;
  // Sets the directory's retention rule, and returns the rule that applies afterwards. With
  // rule.inherited it removes the directory's own rule, which fails with INVAL at the cluster's
  // root. Fails with NO_SPACE beyond kKeepRulesMax rules. Fails with PERM if
  // - the caller does not own the directory;
  // - the cluster has no history yet, which only the owner of its root may turn on;
  // - the rule keeps more than an enforced rule above it; or
  // - the rule is enforced, and the caller is no administrator.

  virtual kj::Promise<Outcome<Attr>> reach(PastEntry entry) = 0;
  // Looks up the entry's inode as a lookup below `.snap` would, and counts one lookup.
  virtual kj::Promise<Outcome<Attr>> directoryAt(InodeId directory, std::string time) = 0;
  // Works like a lookup of `.snap/TIME` or `.snap/SNAPSHOT`, whatever is stored under these names,
  // and counts one lookup.
  virtual UserView& userView() = 0;
  virtual bool isPlaceholder(InodeId ino) = 0;
  // Returns true for a virtual `.snap` whose name is free, since nothing is stored under it.
  virtual InodeId origin(InodeId ino) = 0;
  // For an inode that was looked up in history, returns the inode that has its contents at present.
  // Hard links have the same origin, and an unchanged file's origin is the live file.
};

}  // namespace dfs
