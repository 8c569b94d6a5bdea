#pragma once
// Decides whether a new store may be created in a data directory that holds none.
//
// The directory may be the mount point of a disk that is mounted later or not at all. So the name
// server is asked first. If it knows a store by this name on this host, an administrator must
// confirm that this store is lost. The confirmation is a file in the directory itself, so that it
// counts only for this disk, and only once.
//
// Thread: the loop's. Owner: main().

#include "common/async/task.h"
#include "common/base/env.h"

#include <string>
#include <vector>

namespace dfs {

enum class NewStore { MAY_BEGIN, IS_KNOWN, NO_ANSWER };

struct NewStoreQuestion {
  std::string name;
  std::string host;
  std::string word;  // The command that creates the confirmation file, to show to administrators.
  std::vector<std::string> nameservers;
  bool mayBeRenamed = false;
  // `host` is the host name, which may have changed, so a store with this machine's key or address
  // counts too.
  std::vector<std::string> addresses = {};
};

Task<NewStore> mayBeginStore(Env& env, NewStoreQuestion question);
// Also returns MAY_BEGIN if the directory holds a store. After any other result nothing was
// written, and the caller should open the directory anew and ask again. Throws with a message for
// the administrator if a store has lost its identity. `env` outlives the call.

}  // namespace dfs
