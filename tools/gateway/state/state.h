#pragma once
// The state that the gateways of a cluster share, in the directory /.dfs. ../README.md has the
// formats.
//
// Thread: the loop's. Owner: the gateway, or a command. The object outlives its promises.
// Invariant: nothing in /.dfs is trusted unless that directory belongs to uid 0 and is closed to
// all others.
// Errors: thrown as a Refusal.

#include "fuse-client/paths/directory_reader.h"
#include "tools/gateway/http/errors.h"
#include "tools/gateway/http/target.h"

namespace dfs::gateway {

inline constexpr const char* kStateName = ".dfs";

enum class Shelf { TOKENS, LOCKS, UPLOADS, TURNS, ACCOUNTS, LOGINS, MULTIPART, KEYS, PARTS };
// The subdirectories of /.dfs, except for TURNS, which is a file.

inline Caller rootOnBehalfOf(uint32_t uid) {  // The audit log names the user `uid`.
  Caller root;
  root.onBehalfOf = uid;
  return root;
}

struct Record {
  // A record is stored as the target of a symbolic link. So it appears atomically, needs no storage
  // daemon, and is served from a client's metadata cache until it changes (M1).
  std::string name;
  Query values;
};

class State {
 public:
  explicit State(TreeHost& host) : tree_(host, Caller()) { tree_.deferLimit(); }
  // REQUIRES: the host's Vfs begins at the cluster's root.

  Tree& tree() { return tree_; }  // The tree has root's rights.
  int64_t nowSec() { return tree_.host().env().clock.wallTime().sec; }

  Task<HeldInode> shelf(Shelf which);  // Creates the shelf if it is missing.
  Task<bool> has(Shelf which);
  Task<Spot> spot(Shelf which, std::string name);
  Task<void> prepare();
  // Creates the shelves that every gateway needs now, since a full disk would prevent that later,
  // and turns off history for /.dfs.

  Task<std::optional<Query>> read(Shelf which, std::string name);
  Task<std::vector<Record>> readAll(Shelf which, std::string namePrefix = "");
  Task<void> write(Shelf which, Record record, uint32_t byUid = 0);
  // Replaces a record of the same name. Refuses (413) a record longer than 4095 bytes. Here and in
  // erase(), `byUid` is the user whom the audit log names.

  Task<void> erase(Shelf which, std::string name, uint32_t byUid = 0);
  // The record need not exist.

  Task<void> sync();  // Makes the earlier writes and erasures durable.

 private:
  Task<HeldInode> own(HeldInode parent, std::string name, schema::Kind kind);
  Task<HeldInode> top();

  Tree tree_;
};

}  // namespace dfs::gateway
