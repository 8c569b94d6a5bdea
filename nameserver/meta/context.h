#pragma once
// What an operation is given, and the rules that several operations share: who may do what, what a
// name may be. How an inode changes stands in common/posix/inode_rules.h.
//
// Thread: the loop's. Owner: a local of apply(). Every operation refuses first and writes after:
// once it has written it does not refuse any more.

#include "common/base/outcome.h"
#include "common/posix/inode_rules.h"
#include "nameserver/meta/changes/change_recorder.h"
#include "nameserver/meta/store.h"

#include <rpc-schema/command.capnp.h>

namespace dfs::meta {

inline constexpr uint32_t kMayRead = 4;
inline constexpr uint32_t kMayWrite = 2;
inline constexpr uint32_t kMaySearch = 1;

struct Caller : Rights {
  Store& store;  // where lists of access rights are

  bool may(const Inode& inode, uint32_t want) const;
  // By the inode's list of access rights, if it has one, else by its mode. Root may all (that needs a
  // permission here: execution is the kernel's).
};

struct Context {
  Store& store;
  Caller caller;
  Time now;
  SessionId client;
  uint32_t process = 0;   // of that client; 0: unknown
  bool acknowledged = false;  // as in schema::Credentials
  uint64_t pastTime = 0;  // of this command, once it has needed one (past.h)
  ChangeRecorder changes = {};

  uint64_t nowMs() const { return static_cast<uint64_t>(now.sec) * 1000 + now.nsec / 1'000'000; }
};

constexpr uint32_t kDirectoryLinksMax = 0x7fffffff;
// One for each directory in it, and two. No kLinksMax binds it: a local disk has none, either.

Outcome<Inode> searchDirectory(Context& c, InodeId ino);
// STALE: gone; NOT_DIR; ACCESS: no search permission; NO_ENT: a removed directory.

enum class LastName { NORMAL, DOT, DOT_DOT };
LastName lastName(Bytes name);
Errno checkName(Bytes name);
// NO_ENT: empty; NAME_TOO_LONG; INVAL: '/' or NUL within. Dots are the operation's matter.
Errno mayAddName(Context& c, const Inode& directory, Bytes name);  // those, then EXIST and ACCESS

// A change of two inodes that may be one and the same: both names for one object.
class InodePair {
 public:
  InodePair(Inode first, Inode second)
      : first_(kj::mv(first)), second_(kj::mv(second)), same_(first_.ino == second_.ino) {}
  KJ_DISALLOW_COPY(InodePair);
  bool same() const { return same_; }
  Inode& first() { return first_; }
  Inode& second() { return same_ ? first_ : second_; }
  void put(Store& store) {
    store.putInode(first_);
    if (!same_) store.putInode(second_);
  }

 private:
  Inode first_;
  Inode second_;
  const bool same_;
};

}  // namespace dfs::meta
