#pragma once
// As whom a request acts, and how far it reaches.
//
// Thread: any, but the loop's for treeOf(); identityOf() may block on the machine's user database.

#include "fuse-client/paths/tree.h"
#include "tools/gateway/http/target.h"

#include <optional>

namespace dfs::gateway {

struct Identity {
  std::string user;    // a name, or UID:GID[,GID...]
  Caller caller;       // never uid 0
  Names subtree = {};  // what it sees as "/"
  bool readOnly = false;
  bool history = true;  // it may see and restore old versions and deleted files
  bool admin = false;  // it sees the load and, unless read-only, edits quotas, schedules and limits

  bool isNamed() const { return user.find(':') == user.npos; }
};

Identity identityOf(const std::string& user);
// A user of this machine with its groups, or "UID:GID[,GID...]". Refuses others, and root (400).
Names subtreeOf(const std::string& path);  // refuses dots (400)

Task<Tree> treeOf(TreeHost& host, const Identity& identity);
// Refuses a symbolic link on the way to the subtree (403): whoever put it there would choose what
// the identity sees.

Query valuesOf(const Identity& identity, bool hasParent);  // of its token
std::optional<Identity> identityIn(Query values);  // nothing: damaged, or of a later version

}  // namespace dfs::gateway
