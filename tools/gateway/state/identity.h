#pragma once
// The user as whom a request acts, and what it may reach.
//
// Thread: any, but the loop's for treeOf(); identityOf() may block on the machine's user database.

#include "fuse-client/paths/tree.h"
#include "tools/gateway/http/target.h"

#include <optional>

namespace dfs::gateway {

struct Identity {
  std::string user;    // A user name, or UID:GID[,GID...].
  Caller caller;       // Never uid 0.
  Names subtree = {};  // The directory that it sees as "/".
  bool readOnly = false;
  bool history = true;  // It may see and restore old versions and deleted files.
  bool admin = false;
  // It sees the load and, unless read-only, edits quotas, schedules and limits.

  bool isNamed() const { return user.find(':') == user.npos; }
};

Identity identityOf(const std::string& user);
// Takes the name of a user of this machine, whose groups it looks up, or "UID:GID[,GID...]".
// Refuses (400) anything else, and root.

Names subtreeOf(const std::string& path);  // Refuses (400) a path with "." or "..".

Task<Tree> treeOf(TreeHost& host, const Identity& identity);
// Refuses (403) a symbolic link on the way to the subtree, because whoever put it there would
// choose what the identity sees.

Query valuesOf(const Identity& identity, bool hasParent);
// Returns the identity's fields for the record of its token.

std::optional<Identity> identityIn(Query values);
// Returns nothing if the record is damaged, or has a later format version.

}  // namespace dfs::gateway
