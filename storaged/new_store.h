#pragma once
// Whether a store may begin in a data directory that holds none.
//
// The directory may be the mount point of a disk that comes later or not at all. So the name server is asked first: of a store
// that it knows by this name on this host, it wants to hear from a person that it is lost. The word is a file in the directory
// itself, so that it counts for this disk and this once.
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
  std::string word;  // the command that makes the file, for people
  std::vector<std::string> nameservers;
  bool mayBeRenamed =
      false;  // `host` is the host name, so a store with this machine's key or address counts too
  std::vector<std::string> addresses = {};
};

Task<NewStore> mayBeginStore(Env& env, NewStoreQuestion question);  // `env` outlives it
// MAY_BEGIN also if there is a store. Otherwise nothing was written: ask again, of the directory opened anew. Throws with a
// sentence if a store has lost its identity.

}  // namespace dfs
