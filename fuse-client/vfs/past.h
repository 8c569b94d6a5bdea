#pragma once
// What was deleted and overwritten, beyond what POSIX can ask. To read it, look up `.snap` in a directory and a time there
// (common/text/time_text.h): that is the directory as it was, read-only. NO_ENT: its past does not reach that time.
//
// Thread: the loop's. Owner: the Vfs.
// Calls wait and may be given up as the Vfs's own. The name server checks the caller's rights from `directory` down; how he got there is
// not its matter.

#include "fuse-client/vfs/vfs.h"

namespace dfs {

struct PastScope {
  InodeId directory;  // one that is there
  std::string
      path;  // from it, "a/b" or empty, without dots and symbolic links; it need not be there any more
  Caller caller;
  Time before = {};   // only what ended earlier; zero: all
  InodeId root = {};  // to which the caller is confined (P6); none: that of the Vfs
};

struct PastEntry {
  std::string path;   // from the scope's directory
  InodeId directory;  // in which its last name stood
  Attr attr;          // does not count
  Time since, until;  // until: zero while it stands
  Time at;            // when to read it: a whole second where one lies between these
  schema::Ending ending = schema::Ending::NONE;  // NONE: it stands
  uint32_t by = 0;                               // uid of who ended it
  uint32_t process = 0;      // that ended it; compare for equality only. 0: unknown
  bool temporary = false;    // that process had created the name less than a minute before
  InodeId root = {};         // of the scope
  std::string movedTo = {};  // "/a/b" from that root; empty: unknown, or hidden from the caller
};

struct KeepRule {
  uint32_t days = 0;                  // 0: nothing is kept; at most kKeepDaysMax
  uint32_t minAgeSec = 0;             // what existed for less is kept only for the grace period
  bool inherited = false;             // from a directory above
  Time since = {};                    // how far the past reaches back
  std::optional<bool> enforced = {};  // by an administrator (P9); when setting, none: unchanged
  bool enforcedAbove = false;         // in answers: the rule of a directory above is
};

class UserView {
  // `.snap` and its contents as one user sees them. The Vfs's own calls show what is stored, and
  // check no more than a mode can say.
 public:
  virtual ~UserView() noexcept(false) = default;

  virtual kj::Promise<Errno> mayEnter(InodeId directory, Caller caller) = 0;
  virtual kj::Promise<Errno> mayList(InodeId directory, Caller caller) = 0;
  // ACCESS: the user could not at the time that it shows (P5). Its mode must be checked as well.

  virtual kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name, bool saved,
                                            Caller caller) = 0;
  virtual kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId directory, uint64_t cookie,
                                                             uint32_t entriesMax, bool attrs,
                                                             Caller caller) = 0;
  // As the Vfs's, but nothing that is stored in or as `.snap` hides a snapshot.
  virtual void listedSnap(InodeId parent, const Caller& caller) = 0;
  // The caller's process has found a stored `.snap` by listing that directory.
};

class Past {
 public:
  virtual ~Past() noexcept(false) = default;

  virtual kj::Promise<Outcome<std::vector<PastEntry>>> versions(PastScope scope) = 0;
  // All that the path has stood for, newest first, what stands included. NO_ENT: nothing.

  struct Page {
    std::vector<PastEntry> entries;  // in no order
    std::string next;                // the cursor of the next page; empty: this is the last
  };
  virtual kj::Promise<Outcome<Page>> deleted(PastScope scope, bool recursive,
                                             std::string cursor) = 0;
  // The trash: names at and below the path that are gone, each with what it stood for last. Not recursive: those in the directory itself.

  struct Purged {
    uint64_t purged = 0;
    uint64_t denied = 0;  // belong to others
  };
  virtual kj::Promise<Outcome<Purged>> purge(PastScope scope) = 0;
  // Forgets the caller's deleted files and old versions at and below the path; root's: everybody's.

  virtual uint32_t generation() = 0;  // grows with each restore of the metadata (N6)

  virtual kj::Promise<Outcome<KeepRule>> keeping(InodeId directory) = 0;
  virtual kj::Promise<Outcome<KeepRule>> keep(InodeId directory, KeepRule rule, Caller caller) = 0;
  // Answers what holds then. rule.inherited: its own rule goes (INVAL at the cluster's root). PERM: not its owner; or the cluster has no
  // past yet, and only the owner of its root may begin one. NO_SPACE: kKeepRulesMax.
  // PERM too: it keeps more than an enforced rule above it; or it is enforced, and the caller is no administrator.

  virtual kj::Promise<Outcome<Attr>> reach(PastEntry entry) = 0;
  // As a lookup below `.snap`: counts.
  virtual kj::Promise<Outcome<Attr>> directoryAt(InodeId directory, std::string time) = 0;
  // As a lookup of `.snap/TIME` or `.snap/SNAPSHOT`, whatever is stored under these names: counts.
  virtual UserView& userView() = 0;
  virtual bool isPlaceholder(InodeId ino) = 0;
  // It is a `.snap` whose name is free.
  virtual InodeId origin(InodeId ino) = 0;
  // Of what was looked up in the past: the inode that has its contents now. Hard links have one, and what has not changed has itself.
};

}  // namespace dfs
