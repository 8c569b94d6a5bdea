#pragma once
// What the gateways of a cluster share: the directory /.dfs (formats: ../README.md).
//
// Thread: the loop's. Owner: the gateway, or a command; it outlives its promises.
// Invariant: nothing is believed unless /.dfs belongs to uid 0 and is closed to all others.
// Errors: refusals.

#include "fuse-client/paths/directory_reader.h"
#include "tools/gateway/http/errors.h"
#include "tools/gateway/http/target.h"

namespace dfs::gateway {

inline constexpr const char* kStateName = ".dfs";

enum class Shelf {
  TOKENS,
  LOCKS,
  UPLOADS,
  TURNS,
  ACCOUNTS,
  LOGINS,
  MULTIPART,
  KEYS,
  PARTS
};  // TURNS is a file

inline Caller rootOnBehalfOf(uint32_t uid) {  // the audit log names that user
  Caller root;
  root.onBehalfOf = uid;
  return root;
}

struct Record {
  // Stored as the target of a symbolic link: it appears whole, needs no storage daemon, and is
  // answered from a client's memory until it changes (M1).
  std::string name;
  Query values;
};

class State {
 public:
  explicit State(TreeHost& host) : tree_(host, Caller()) { tree_.deferLimit(); }
  // Its Vfs begins at the cluster's root.
  Tree& tree() { return tree_; }                             // with root's rights
  int64_t nowSec() { return tree_.host().env().clock.wallTime().sec; }

  Task<HeldInode> shelf(Shelf which);  // made if it is missing
  Task<bool> has(Shelf which);
  Task<Spot> spot(Shelf which, std::string name);
  Task<void> prepare();  // makes all now, for a full disk would not; and has no past kept of it

  Task<std::optional<Query>> read(Shelf which, std::string name);
  Task<std::vector<Record>> readAll(Shelf which, std::string namePrefix = "");
  // byUid: the user whom the audit log names.
  Task<void> write(Shelf which, Record record, uint32_t byUid = 0);
  // Replaces. 413: longer than 4095 bytes.
  Task<void> erase(Shelf which, std::string name, uint32_t byUid = 0);  // it need not be there
  Task<void> sync();  // puts these changes on disk

 private:
  Task<HeldInode> own(HeldInode parent, std::string name, schema::Kind kind);
  Task<HeldInode> top();

  Tree tree_;
};

}  // namespace dfs::gateway
